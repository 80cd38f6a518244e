/** Follows how far the migrations of each table are, while past changes are read. */
import { decodeRecord, ownKeys, plainValues } from '../../../data/app/internal.js';
import type { MigrationProgress } from '../../../data/app/internal.js';
import type { Change, Key, Records } from '../../../data/store/internal.js';
import { keyOf, withPrefix } from '../../../data/store/internal.js';

export class PastProgress {
  readonly byTable = new Map<string, MigrationProgress>();

  begin(keys: Records): void {
    for (const record of keys.scan(withPrefix(ownKeys.migrations))) {
      this.byTable.set(tableOf(keyOf(record)), decodeRecord(record) as MigrationProgress);
    }
  }

  follow({ key, value }: Change): void {
    if (!key.startsWith(ownKeys.migrations) || value === null) return;
    this.byTable.set(tableOf(key), plainValues.decode(value) as MigrationProgress);
  }
}

function tableOf(progressKey: Key): string {
  return progressKey.slice(ownKeys.migrations.length);
}
