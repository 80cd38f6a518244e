/** Where a row is in its file. A reader keeps it up to date, so that any error can name it. */
export interface Position {
  line: number;
  lastLine: number;
  /** Counts the rows of a JSON array, which may share a line. 0 in other files. */
  row: number;
}

export function firstPosition(): Position {
  return { line: 1, lastLine: 1, row: 0 };
}

export function describeLine(line: number, row: number): string {
  return row === 0 ? `line ${line}` : `line ${line}, row ${row}`;
}
