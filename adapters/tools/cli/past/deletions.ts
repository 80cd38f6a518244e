/**
 * `export --deleted`: writes each deleted record or key as it was just before its deletion. The
 * lines wait in a spool, so a damaged file or a migration stops the export before its first line.
 */
import { keyOfText, ownKeys, timersTable } from '../../../data/app/internal.js';
import type { ChangeReader, Point, Write } from '../../../data/archive/internal.js';
import { describeChanges, withChanges, withPast } from '../../../data/archive/internal.js';
import { counted, printable, toJson } from '../../../codec/internal.js';
import type { Key, Store, StoredRecord } from '../../../data/store/internal.js';
import {
  areKeysOfApp,
  keyBytesOf,
  toBytes,
  toKey,
  valueOf,
  withPrefix,
} from '../../../data/store/internal.js';
import { deletedLineOf } from '../app/text.js';
import { writeExport } from '../export/export-output.js';
import { InputError, keyOf, UsageError } from '../shell/input.js';
import { jsonBytes } from '../../../data/key-value/server/internal.js';
import { SecretFilter } from '../export/secret-tables.js';
import type { SelectionFlags } from '../export/selection.js';
import { noTables, prefixesOf, selectionOf } from '../export/selection.js';
import type { PastFlags } from './flags.js';
import { printNote, whileReading } from './flags.js';
import { isFileName, requireOutside } from './output-path.js';
import { newestSecretTables, rowOf } from './records.js';
import { DeletedShapes } from './shapes.js';
import type { Spool } from './spool.js';
import { withSpool } from './spool.js';

interface DeletedFlags extends PastFlags, SelectionFlags {
  readonly raw?: true;
  readonly hex?: true;
}

export async function exportDeleted(
  from: string,
  words: readonly [string, string | undefined],
  flags: DeletedFlags,
): Promise<void> {
  const { since, at, prefix, hex } = flags;
  const { selection, file } = await selectionOf(words, flags, (word) => !isFileName(word));
  await requireOutside(file, from);
  const prefixes = prefixesOf(selection).map((text) =>
    hex && prefix !== undefined ? toKey(keyOf(text, true)) : keyOfText(text),
  );
  const namesTables = selection !== (prefix ?? '');
  const isRaw = flags.raw ?? hex ?? false;
  await whileReading((options, endProgress) =>
    withSpool(prefixes.length, async (spool) => {
      const filterOf = (): Promise<SecretFilter> =>
        SecretFilter.of(prefixes, flags, () => newestSecretTables(from, options.signal));
      const deletions = new Deletions({ prefixes, namesTables, isRaw, filterOf }, spool);
      const read = await withChanges(from, { ...options, since, at }, deletions, async (span) => {
        deletions.requireTables(span.store);
        const isNewest = at === undefined || !areKeysOfApp(span.store.keys);
        if (isNewest) deletions.checkWith(span.store);
        return { span, isNewest };
      });
      if (!read.isNewest) {
        await withPast(from, { signal: options.signal }, async ({ store }) =>
          deletions.checkWith(store),
        );
      }
      await endProgress();
      printNote(`Read ${from} ${describeChanges(read.span)}.`);
      const summary = counted(deletions.count, 'deletion');
      await writeExport(spool.read(options.signal), file, () => summary);
      printNote(`Exported ${summary}.`);
      deletions.secrets?.report();
    }),
  );
}

interface Wanted {
  /** In the order of the export. */
  readonly prefixes: readonly Key[];
  readonly namesTables: boolean;
  readonly isRaw: boolean;
  readonly filterOf: () => Promise<SecretFilter>;
}

class Deletions implements ChangeReader {
  count = 0;
  /** Undefined until the data is that of an app. */
  secrets: SecretFilter | undefined;
  private readonly shapes = new DeletedShapes();
  /** Of an app: the tables in which a wanted record has changed. */
  private readonly changed = new Set<string>();

  constructor(
    private readonly wanted: Wanted,
    private readonly spool: Spool,
  ) {}

  begin({ keys }: Store): void {
    if (areKeysOfApp(keys)) this.shapes.begin(keys);
  }

  isWanted(key: Key): boolean {
    return key.startsWith(ownKeys.migrations) || this.groupOf(key) >= 0;
  }

  async onWrites(writes: readonly Write[], store: Store): Promise<void> {
    const isApp = areKeysOfApp(store.keys);
    if (isApp) this.secrets ??= await this.wanted.filterOf();
    for (const { point, changes } of writes) {
      for (const { key, old, value } of changes) {
        const group = this.groupOf(key);
        if (isApp) this.changed.add(tableOf(key));
        if (group < 0 || old === null || value !== null) continue;
        const isRecord = isApp && !this.wanted.isRaw;
        if (isRecord && !this.isRecord(key)) continue;
        if (this.secrets?.allowsKey(key) === false) continue;
        const line = isRecord ? this.recordLine(old, point) : keyLine(old, point, store);
        this.count += 1;
        this.spool.add(group, line);
      }
      if (isApp) for (const change of changes) this.shapes.follow(change);
    }
    await this.spool.makeRoom();
  }

  /** A misspelt table must not look like one without deletions. */
  requireTables({ keys }: Store): void {
    const { prefixes, namesTables, isRaw } = this.wanted;
    if (isRaw || !areKeysOfApp(keys)) {
      if (namesTables) throw new UsageError(`${noTables}, and write a file as ./NAME`);
      return;
    }
    for (const table of prefixes.filter((prefix) => prefix.includes('/')).map(tableOf)) {
      const hasRecords = this.changed.has(table) || keys.count(withPrefix(`${table}/`)) > 0;
      if (table === timersTable || (hasRecords && !table.startsWith('$'))) continue;
      throw new InputError(
        `there is no table ${printable(toBytes(table))} with records between these moments: ` +
          'check the name with rxraft tables',
      );
    }
  }

  /** Takes the newest data, because a table can be migrated after `--at`. */
  checkWith({ keys }: Store): void {
    this.shapes.requireCurrent(keys);
  }

  private groupOf(key: Key): number {
    return this.wanted.prefixes.findIndex((prefix) => key.startsWith(prefix));
  }

  /** False: it is a key of rxraft. As in any export, timers count only if they are named. */
  private isRecord(key: Key): boolean {
    const prefix = this.wanted.prefixes[this.groupOf(key)] ?? '';
    return !key.startsWith('$') || prefix.startsWith(`${timersTable}/`);
  }

  private recordLine(old: StoredRecord, { revision }: Point): string {
    const row = rowOf(old, this.shapes);
    this.shapes.add(row, revision);
    return deletedLineOf(row, revision);
  }
}

function tableOf(key: Key): string {
  return key.slice(0, Math.max(key.indexOf('/'), 0));
}

/** A key whose lease has ended expires with it, so that an import does not bring it back. */
function keyLine(old: StoredRecord, { revision, time }: Point, { keyspace }: Store): string {
  const deadline = keyspace.deadlineOf(old);
  const entry = {
    key: jsonBytes.decode(keyBytesOf(old)),
    value: jsonBytes.decode(valueOf(old)),
    expiresAt: deadline < 0 ? (time ?? Date.now()) : deadline || undefined,
    deletedAt: revision,
  };
  return `${toJson(entry)}\n`;
}
