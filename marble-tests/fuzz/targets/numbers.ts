/** Decoded messages and snapshots with invalid numbers (H6, H8). */
import type { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import type { Input } from '../../../lib/input.js';
import { type Bytes, NodesUnderTest } from '../core.js';
import type { FuzzTarget } from '../target.js';
import { forValues } from '../target.js';
import { mutateNumber } from '../mutate.js';
import { messages, snapshots } from '../samples.js';

const inputs: readonly Input<Bytes, Bytes>[] = [
  ...messages.map((message) => ({ type: 'received' as const, message })),
  ...snapshots.map((snapshot) => ({
    type: 'snapshotReceived' as const,
    from: 'b',
    term: 5,
    snapshot,
  })),
];

/** A copy in which a few numbers are mutated. */
function mutated(random: Random, value: unknown): unknown {
  if (typeof value === 'number') return random.chance(0.15) ? mutateNumber(random, value) : value;
  if (Array.isArray(value)) return value.map((each) => mutated(random, each));
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [
      key,
      // The codec checks the number of commands.
      key === 'length' ? each : mutated(random, each),
    ]),
  );
}

const cores = new NodesUnderTest();

export const numbersTarget: FuzzTarget<Input<Bytes, Bytes>> = {
  ...forValues,
  name: 'numbers in the core',
  weight: 10,
  generate: (random) => mutated(random, random.pick(inputs)) as Input<Bytes, Bytes>,
  run: (input) => (cores.handle(input) ? 'accepted' : 'refused'),
};
