/** Names the secret tables that an export contains. */
import { toKey } from '../store/index.js';
import type { JsonBytes } from './json.js';
import { jsonBytes } from './json.js';
import { printNote } from './past/flags.js';

export class ExportedSecrets {
  private readonly exported = new Set<string>();

  constructor(private readonly secretTables: readonly string[]) {}

  add(table: string): void {
    if (this.secretTables.includes(table)) this.exported.add(table);
  }

  /** For `--raw`, which exports the keys `TABLE/KEY`. */
  addKey(key: JsonBytes): void {
    const text = typeof key === 'string' ? key : toKey(jsonBytes.encode(key));
    this.add(text.split('/', 1)[0] ?? '');
  }

  warn(): void {
    if (this.exported.size === 0) return;
    const names = [...this.exported].join(', ');
    printNote(`Warning: keep this export private, because it has secret tables: ${names}.`);
  }
}
