/** Follows how far the migrations of each table are, while past changes are read. */
import { decodeRecord } from '../../app/data/app-state.js';
import type { MigrationProgress } from '../../app/data/indexes.js';
import { ownKeys } from '../../app/data/layout.js';
import { plainValues } from '../../app/model/users.js';
import type { Change, Key, Records } from '../../store/index.js';
import { keyOf, withPrefix } from '../../store/index.js';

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
