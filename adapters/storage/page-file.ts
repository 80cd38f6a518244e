/**
 * The contract for a file of numbered pages, in which a store keeps its records. All methods fail
 * with a StoreError. After one with the reason 'damaged', a fresh file may work.
 */
export interface PageFile {
  /** The pages that earlier runs have retired, but not freed. */
  readonly retired: readonly number[];
  /** The caller owns the bytes, and verifies them. Null: there is no such page. */
  read(id: number): Uint8Array | null;
  /** Reads pages at the same time. It may leave out any, which `read` then gets. */
  readTogether?(ids: readonly number[]): ReadonlyMap<number, Uint8Array>;
  /**
   * Stores all of the batch or nothing, and takes its buffers. One write runs at a time. It
   * resolves when it is durable, because a snapshot may then replace the log that could repeat it.
   */
  write(batch: PageBatch): Promise<void>;
  close(): Promise<void>;
}

/** Its parts take effect in this order. */
export interface PageBatch {
  readonly pages: ReadonlyMap<number, Uint8Array>;
  /** Only a running snapshot still reads these. */
  readonly retired: readonly number[];
  readonly freed: readonly number[];
}

/** `isFresh`: deletes the old file first. A missing file is created. */
export type OpenPageFile = (isFresh: boolean) => Promise<PageFile>;
