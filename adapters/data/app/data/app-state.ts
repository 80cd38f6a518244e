/**
 * The store of an app, with what each node derives from it. No code of the user runs here.
 *
 * The data is gone while the node loads a snapshot or rebuilds its file. Only this class asks the
 * store about that: duties and live queries run in `whileLoaded`, and single requests in `read`.
 */
import type { Observable, SchedulerLike } from 'rxjs';
import { EMPTY, subscribeOn, switchMap } from 'rxjs';
import type { Key, Records, Store, StoredRecord } from '../../store/internal.js';
import type { OpenPageFile } from '../../../storage/internal.js';
import { createStore, valueOf } from '../../store/internal.js';
import type { App } from '../model/define.js';
import { AppError, codes } from '../wire/errors.js';
import { TriggerRegistry } from './triggers.js';
import { plainValues } from '../model/users.js';
import type { MigrationProgress } from './indexes.js';
import { Indexes } from './indexes.js';
import type { IndexLayout, TableLayout } from './layout.js';
import { isIndexKey, layoutOf, ownKeys } from './layout.js';
import { CursorSecrets } from './cursors.js';
import { Secrets } from './secrets.js';

const notMigrated: MigrationProgress = { names: [], next: null };

/** Any other write would bypass the schemas, the unique indexes and the chain of transactions. */
export const onlyCommands =
  'this node runs an app: only its commands and rxraft set change its data';

export class NotLoaded extends AppError {
  constructor() {
    super(codes.unavailable, 'the node is loading its data');
  }
}

export class AppState {
  readonly tables: ReadonlyMap<string, TableLayout>;
  readonly store: Store;
  readonly indexes: Indexes;
  readonly secrets: Secrets;
  readonly cursors: CursorSecrets = new CursorSecrets();
  readonly triggers: TriggerRegistry;
  readonly now: () => number;

  /** Throws a ConfigError. */
  constructor(app: App, maxStateBytes: number, now: () => number, openFile?: OpenPageFile) {
    this.tables = layoutOf(app.tables);
    this.indexes = new Indexes(this.tables);
    this.store = createStore({
      openFile,
      maxStateBytes,
      now,
      hasTransactions: true,
      derivation: this.indexes,
    });
    this.secrets = new Secrets(app.tables, this.store, () =>
      this.tryRead((keys) => keys.get(ownKeys.secrets)),
    );
    this.triggers = new TriggerRegistry(app, this);
    this.now = now;
  }

  /** The map that has this key. */
  mapOf(key: Key): Records {
    return isIndexKey(key) ? this.store.derived : this.store.keys;
  }

  /** Subscribes to `work$` whenever the data is loaded, and unsubscribes at once when it is not. */
  whileLoaded<T>(work$: Observable<T>, scheduler: SchedulerLike): Observable<T> {
    return this.store.isLoaded$.pipe(
      switchMap((isLoaded, at) => {
        if (!isLoaded) return EMPTY;
        // The node learns the position of loaded data later in the same turn.
        return at === 0 ? work$ : work$.pipe(subscribeOn(scheduler));
      }),
    );
  }

  /**
   * For a request, which can come at any time. Throws a NotLoaded unless the data is loaded before
   * and after the work: a failed read of the file voids work that has caught its exception.
   */
  read<T>(work: (keys: Records) => T): T {
    const keys = this.loadedKeys();
    try {
      return work(keys);
    } finally {
      this.loadedKeys();
    }
  }

  /** Like `read`, but returns undefined instead of throwing a NotLoaded. */
  tryRead<T>(work: (keys: Records) => T): T | undefined {
    try {
      return this.store.loaded === null ? undefined : this.read(work);
    } catch (error) {
      if (error instanceof NotLoaded) return undefined;
      throw error;
    }
  }

  progressOf({ name, ignoresMigrations }: TableLayout): MigrationProgress {
    if (ignoresMigrations) return notMigrated;
    return this.indexes.progress.get(name) ?? notMigrated;
  }

  /** The first migration of the data that this program lacks. */
  missingMigration(table: TableLayout): string | undefined {
    return this.progressOf(table).names.find((name, at) => table.migrations[at]?.[0] !== name);
  }

  /** The first migration of this program that is not complete. */
  openMigration(table: TableLayout): string | undefined {
    const { names, next } = this.progressOf(table);
    return next === null ? table.migrations[names.length]?.[0] : names.at(-1);
  }

  /** Why the records of a table may have another shape than this program expects, or null. */
  obstacleOf(table: TableLayout): string | null {
    const missing = this.missingMigration(table);
    if (missing !== undefined) {
      return `lacks the migration ${missing} of ${table.name}: run the program that has it`;
    }
    const open = this.openMigration(table);
    return open === undefined ? null : `waits for the migration ${open} of ${table.name}`;
  }

  /** One for each table and each index that can't be used now. */
  obstacles(): string[] {
    if (this.store.loaded === null) return ['is loading its data'];
    return [...this.tables.values()].flatMap((table) => [
      ...[this.obstacleOf(table) ?? []].flat(),
      ...this.fillingOf(table).map((index) => fillText(table, index)),
    ]);
  }

  /** The indexes of the table that are not complete. */
  fillingOf({ indexes }: TableLayout): IndexLayout[] {
    return indexes.filter((index) => this.indexes.filling.has(index));
  }

  private loadedKeys(): Records {
    const keys = this.store.loaded;
    if (keys === null) throw new NotLoaded();
    return keys;
  }
}

export function fillText(table: TableLayout, index: IndexLayout): string {
  return `fills the index ${table.name}.${index.name}`;
}

export function decodeRecord(record: StoredRecord | null): unknown {
  return record === null ? undefined : plainValues.decode(valueOf(record));
}
