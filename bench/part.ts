/** The contract of the parts of the benchmark. */
import type { Effort } from './rounds.js';
import type { Row } from './row.js';

export interface Context {
  readonly effort: Effort;
  /** Whether to measure hashicorp/raft, noraft, etcd and Postgres, too. */
  readonly peers: boolean;
  /** The states of the parts `size`, `snapshots`, `restart`, `load` and `large`: `KEYSxBYTES`. */
  readonly states?: readonly string[] | undefined;
  /** Reports the progress. */
  readonly progress: (text: string) => void;
  /** Adds a note to the results, such as a peer that is not installed. */
  readonly note: (text: string) => void;
}

export interface Part {
  readonly name: string;
  readonly about: string;
  run(context: Context): Promise<Row[]>;
}
