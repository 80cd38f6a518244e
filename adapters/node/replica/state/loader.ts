/** Loads a snapshot and the entries after it as a whole, while the state stays hidden. */
export interface Loader {
  /** Runs `work`, which calls `Machine.restore`, and then derives what follows from the state. */
  load<T>(work: () => Promise<T>, pause: Pause): Promise<T>;
  /** Within `load`: lets `work` replace the state and apply commands. Throws a FileFault. */
  unseen(work: () => void): void;
  /** Shows what was loaded, or what a file has. */
  resume(): void;
}

/** Resolves in a later turn. Rejects when the node has ended. */
export type Pause = () => Promise<void>;
