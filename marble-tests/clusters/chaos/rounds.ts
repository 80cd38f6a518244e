/** The rounds of the chaos suites: their lengths and seeds. */
import { seed as firstSeed } from '../../search.js';

/** The time of all suites together. */
const allSeconds = numberOf('RXRAFT_CHAOS_SECONDS', 600);

/** The longest round. Every fault occurs in this time. */
const mostSeconds = 300;

/** For a round with its recovery and checks, on a busy machine. */
export const timeoutMs = (mostSeconds + 3000) * 1000;

export interface Round {
  readonly nodes: number;
  /** Whether nodes are added and removed. */
  readonly changes: boolean;
}

interface Timed {
  readonly seed: number;
  readonly seconds: number;
  /** The environment variables that repeat this round. */
  readonly repeated: string;
}

/** Equally long rounds of all kinds, which take this share of the whole time. */
export function roundsOf(kinds: readonly Round[], share: number): readonly (Round & Timed)[] {
  const times = Math.max(1, Math.ceil((allSeconds * share) / (kinds.length * mostSeconds)));
  const seconds = Math.ceil((allSeconds * share) / (kinds.length * times));
  const all = Math.round((kinds.length * seconds) / share);
  return Array.from({ length: times }, (_, at) => {
    const seed = firstSeed + at;
    const repeated = `RXRAFT_SEED=${seed} RXRAFT_CHAOS_SECONDS=${all}`;
    return kinds.map((kind) => ({ ...kind, seed, seconds, repeated }));
  }).flat();
}

function numberOf(name: string, fallback: number): number {
  const text = process.env[name] ?? '';
  if (text === '') return fallback;
  if (!/^\d{1,10}$/.test(text)) throw new Error(`${name}=${text} is no whole number`);
  return Number(text);
}
