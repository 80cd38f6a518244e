/** The store of an app, with what each node derives from it. No code of the user runs here. */
import { BehaviorSubject, Subject } from 'rxjs';
import type { Receiver } from '../../clock/virtual-time.js';
import { CommandFailed, NotApplied } from '../../errors.js';
import { KeyValueApplication } from '../../store/store.js';
import type { Key, Range } from '../../store/keys.js';
import { allKeys, keyAfter, withPrefix } from '../../store/keys.js';
import { OrderedMap } from '../../store/engine/ordered-map.js';
import type { StoredRecord } from '../../store/record.js';
import { keyOf, valueOf } from '../../store/record.js';
import { Store } from '../../store/engine/keyspace.js';
import { revisionAt } from '../../store/transactions/transaction.js';
import type { Applied, Rank } from '../../reducer/machine.js';
import type { CommandPosition } from '../../state-machine/options.js';
import type { App } from '../define.js';
import { isCall } from '../leader/calls.js';
import { plainValues } from '../users.js';
import type { IndexLayout, TableLayout } from './layout.js';
import {
  collisionsOf,
  indexChanges,
  isIndexKey,
  keyOfText,
  keyOfValue,
  layoutOf,
  ownKeys,
  timersTable,
} from './layout.js';
import { decodeRow } from './rows.js';

export interface MigrationProgress {
  /** Those that have begun. */
  readonly names: readonly string[];
  /** The last of them continues at this key. Null: it is complete. */
  readonly next: string | null;
  /** Of the last batch. */
  readonly failure?: MigrationFailure;
}

export interface MigrationFailure {
  readonly kind: 'error' | 'loop' | 'crash' | 'full';
  readonly key: string;
  /** The digest of the source text of the migration, and how often that has failed in a row. */
  readonly code: number;
  readonly count: number;
}

const failureTexts: Record<MigrationFailure['kind'], string> = {
  error: 'it has failed: see onError of the leader',
  loop: 'it has run for too long: see onError of the leader',
  crash: 'it has crashed its leaders: see onError of the leader',
  full: 'the store has no room for it: raise maxStateBytes, or delete other records',
};

/** Its bytes are valid only during the emission. */
export interface KeyEvent {
  readonly key: Key;
  readonly old: StoredRecord | null;
  readonly value: Uint8Array | null;
}

/** A failed timer is due for its removal after this time. */
export const keepFailedMs = 7 * 86_400_000;

const maxNamedTables = 5;

const notMigrated: MigrationProgress = { names: [], next: null };

/** Any other write would bypass the schemas, the unique indexes and the chain of transactions. */
export const onlyCommands = 'this node runs an app: only its commands change its data';

export class AppState extends KeyValueApplication {
  readonly tables: ReadonlyMap<string, TableLayout>;
  /** Each change of a record or an index, just before it is applied. */
  readonly change$ = new Subject<KeyEvent>();
  /** Emits when a snapshot begins to replace the state. */
  readonly dropped$ = new Subject<void>();
  readonly rank$ = new BehaviorSubject<Rank>('usual');
  /** Of the transaction that is being applied, or was applied last. */
  revision = 0;
  /** Set when the node has its store. */
  onCall: (call: Uint8Array, receiver: Receiver<Uint8Array>) => void = (_, receiver) =>
    receiver.reject(new NotApplied('the node is still starting'));
  protected override readonly isApp = true;
  private indexes = new OrderedMap();
  /** Of unique indexes: records that a program without the index has written. */
  private readonly duplicates = new Map<IndexLayout, number>();
  private readonly progress = new Map<string, MigrationProgress>();

  /** Throws a ConfigError. */
  constructor(app: App, maxBytes: number, warn: (text: string) => void, now: () => number) {
    super(maxBytes, warn, now);
    this.tables = layoutOf(app.tables);
    this.upgrade.isDone = true;
    this.loaded = this.emptyStore();
  }

  override get bytes(): number {
    return super.bytes + (this.loaded === null ? 0 : this.indexes.bytes);
  }

  override get notice(): string | undefined {
    const [byTime] = this.tables.get(timersTable)?.indexes as [IndexLayout];
    const { start, end } = withPrefix(byTime.prefix + keyOfValue('failed'));
    const anHourAgo = keyOfValue(this.now() - 3_600_000 + keepFailedMs);
    const failed = this.indexes.count({ start: start + anHourAgo, end });
    const notices = this.migrationNotices();
    const unknown = this.unknownTables().join(', ');
    if (unknown !== '') {
      notices.push(
        `has records of tables that its program lacks (${unknown}): define or drop them`,
      );
    }
    if (failed > 0)
      notices.push(`has ${failed} failed among its timers and tasks in the last hour`);
    for (const { name, indexes } of this.tables.values()) {
      for (const index of indexes) {
        const count = this.duplicates.get(index);
        if (!count) continue;
        const where = `the unique index ${name}.${index.name}`;
        notices.push(`has ${count} duplicates in ${where}: change or delete them`);
      }
    }
    return [super.notice, ...notices].filter(Boolean).join('; ') || undefined;
  }

  get unreadiness(): string | undefined {
    return this.migrationNotices().join('; ') || undefined;
  }

  /** The program lacks a migration or a table of the data, or the data breaks a unique index. */
  get isAtOddsWithData(): boolean {
    const lacksOne = [...this.tables.values()].some((table) => this.missingMigration(table));
    return (
      lacksOne || this.unknownTables().length > 0 || [...this.duplicates.values()].some(Boolean)
    );
  }

  override validate(bytes: Uint8Array): string | null {
    return isCall(bytes) ? null : onlyCommands;
  }

  propose(command: Uint8Array, receiver: Receiver<Uint8Array>): void {
    if (isCall(command)) this.onCall(command, receiver);
    else receiver.reject(new CommandFailed(onlyCommands));
  }

  override apply(bytes: Uint8Array, at: CommandPosition): Applied {
    this.revision = revisionAt(at.index, at.offset);
    return super.apply(bytes, at);
  }

  /** The map that has this key. */
  mapOf(key: Key): OrderedMap {
    return isIndexKey(key) ? this.indexes : this.store.keys;
  }

  progressOf({ name }: TableLayout): MigrationProgress {
    return this.progress.get(name) ?? notMigrated;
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

  /** How many records the open migration has passed. */
  private migratedOf(table: TableLayout): { done: number; total: number } {
    const all = withPrefix(table.prefix);
    const end = table.prefix + keyOfText(this.progressOf(table).next ?? '');
    const keys = this.loaded?.keys;
    return { done: keys?.count({ ...all, end }) ?? 0, total: keys?.count(all) ?? 0 };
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

  /** One for each table that can't be used now. */
  obstacles(): string[] {
    return [...this.tables.values()].flatMap((table) => this.obstacleOf(table) ?? []);
  }

  /** The indexes are built as the records arrive: piece by piece, and entry by entry. */
  protected override emptyStore(): Store {
    const store = new Store();
    this.indexes = new OrderedMap();
    this.progress.clear();
    this.duplicates.clear();
    store.keys.listeners.add((key, old, value) => this.onChange({ key, old, value }));
    this.dropped$.next();
    return store;
  }

  /** They name no key, because `/readyz` needs no certificate. */
  private migrationNotices(): string[] {
    return [...this.tables.values()].flatMap((table) => {
      const obstacle = this.obstacleOf(table);
      if (obstacle === null || this.missingMigration(table)) return obstacle ?? [];
      const { done, total } = this.migratedOf(table);
      const { next, failure } = this.progressOf(table);
      const text = `${obstacle}: ${done} of ${total} records are done`;
      if (failure !== undefined) return `${text}, and ${failureTexts[failure.kind]}`;
      return next === null ? `${text}, and it begins when a node with this program leads` : text;
    });
  }

  /** Reads one key of each table. */
  private unknownTables(): string[] {
    const found: string[] = [];
    for (let start = withPrefix('$').end; found.length < maxNamedTables;) {
      const record = this.loaded?.keys.scan({ ...allKeys, start }).next().value;
      if (record === undefined) break;
      const key = keyOf(record);
      const [name = ''] = key.split('/', 1);
      if (!this.tables.has(name)) found.push(name.slice(0, 64).replace(/\W/g, '?'));
      start = name === key ? keyAfter(key) : withPrefix(`${name}/`).end;
    }
    return found;
  }

  private onChange(event: KeyEvent): void {
    const { key, old, value } = event;
    if (key === ownKeys.chain || key.startsWith(ownKeys.requests)) return;
    if (key.startsWith(ownKeys.migrations) && value !== null) {
      const progress = plainValues.decode(value) as MigrationProgress;
      this.progress.set(key.slice(ownKeys.migrations.length), progress);
    }
    this.publish(event);
    const table = this.tables.get(key.slice(0, key.indexOf('/')));
    if (table === undefined || table.indexes.length === 0) return;
    const id = key.slice(table.prefix.length);
    const after = decodeRow(table, value);
    const before = decodeRow(table, old && valueOf(old));
    for (const { index, removed, added } of indexChanges(table, id, before, after)) {
      if (removed !== null) this.indexes.delete(removed.key);
      this.countDuplicate(index, removed && collisionsOf(index, removed, before), -1);
      this.countDuplicate(index, added && collisionsOf(index, added, after), 1);
      if (added !== null) this.indexes.set(added);
      for (const each of [removed, added]) {
        if (each !== null) this.publish({ key: each.key, old: null, value: null });
      }
    }
  }

  private countDuplicate(index: IndexLayout, collisions: Range | null, step: number): void {
    if (collisions === null || this.indexes.scan(collisions, false).next().done) return;
    this.duplicates.set(index, (this.duplicates.get(index) ?? 0) + step);
  }

  private publish(event: KeyEvent): void {
    if (this.loaded !== null) this.change$.next(event);
  }
}

export function decodeRecord(record: StoredRecord | null): unknown {
  return record === null ? undefined : plainValues.decode(valueOf(record));
}
