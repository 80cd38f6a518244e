/** The states and the writes of the parts `size` and `snapshots`. */
import type { RaftContender } from '../cluster/contender.js';
import type { Load, Measured } from '../cluster/load.js';

export type State = Pick<Load, 'keys' | 'valueBytes'>;

/** Options of a node that allow the largest state. */
export const flagsOf = (): string[] => ['--max-state', '4000'];

/** Reads the number of keys and the bytes of each value, as in `5000x1000`. */
export function parseState(text: string): State {
  const [keys = 0, valueBytes = 0] = text.split('x').map(Number);
  if (keys > 0 && valueBytes > 0) return { keys, valueBytes };
  throw new Error(`--states ${text}: write the keys and the bytes of a value, as in 5000x1000`);
}

export function describeState({ keys, valueBytes }: State): string {
  return `${(keys * valueBytes) / 1e6} MB in ${keys} keys`;
}

export function fill(cluster: RaftContender, state: State): Promise<Measured> {
  const clients = state.valueBytes > 10_000 ? 16 : 256;
  return cluster.load({ ...state, work: 'fill', clients, seconds: 0 });
}

/** The same writes for all states, so that only the state differs. They replace few values. */
export function write(cluster: RaftContender, state: State, seconds: number): Promise<Measured> {
  const keys = Math.ceil(state.keys / 100);
  return cluster.load({ work: 'paced', clients: 1, seconds, keys, valueBytes: 1000 });
}
