/** What a reader yields for each line of an export, and for each plain row. */

export interface KeyedRecord {
  /** Only the line of an export names it. */
  readonly table?: string;
  readonly key: string;
  readonly record: unknown;
  /** Only in a line of `export --deleted`: the revision of the deletion. */
  readonly deletedAt?: number | undefined;
}

/** A reader itself throws only if it can't find the next row, as after a quote that stays open. */
export interface FileRow {
  /** Throws if the row is invalid. Call it before the reader goes on. */
  read(): KeyedRecord;
  /** The row as the file has it, in UTF-8, with a line break at its end. */
  bytes(): Uint8Array;
}
