/** The columns of milliseconds that the user wants to see as times. The browser keeps them. */

const storageKey = 'rxraft.timeColumns';
const maxColumns = 200;

export class TimeColumns {
  /** As `TABLE/COLUMN`, the oldest first. */
  private chosen: string[] = [];

  constructor() {
    try {
      this.chosen = localStorage.getItem(storageKey)?.split('\n') ?? [];
    } catch {
      // The browser blocks its storage, so a choice lasts until the page is closed.
    }
  }

  has(table: string, column: string): boolean {
    return this.chosen.includes(`${table}/${column}`);
  }

  toggle(table: string, column: string): void {
    const name = `${table}/${column}`;
    const others = this.chosen.filter((each) => each !== name);
    this.chosen = this.has(table, column) ? others : [...others, name].slice(-maxColumns);
    try {
      localStorage.setItem(storageKey, this.chosen.join('\n'));
    } catch {
      // The storage is blocked or full.
    }
  }
}

/** In UTC, like the cell of a date. Null: the cell is no number within the range of dates. */
export function timeOfCell(cell: string): string | null {
  return /^-?\d+(\.\d+)?$/.test(cell) ? new Date(Number(cell)).toJSON() : null;
}
