/** `rehearse --app`: tries the migrations of an app on past data, and can export their result. */
import { Console } from 'node:console';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { noop } from 'rxjs';
import {
  AppRehearsal,
  noSuchTable,
  recordText,
  watchdogOf,
} from '../../../data/app/admin/internal.js';
import {
  AppState,
  decodeRecord,
  isAtOddsWithData,
  noticeOf,
  Reader,
  RunLimit,
  textOfKey,
  timersTable,
} from '../../../data/app/internal.js';
import type { TableLayout } from '../../../data/app/internal.js';
import type { App } from '../../../data/app/index.js';
import type { Moment } from '../../../data/archive/internal.js';
import { withPrivateStore } from '../../../data/archive/internal.js';
import { stripControlCharsInLines } from '../../../codec/internal.js';
import { keyAfter, keyOf, withPrefix } from '../../../data/store/internal.js';
import { lineOf, recordCount } from '../app/text.js';
import { writeExport } from '../export/export-output.js';
import { InputError } from '../shell/input.js';
import { exitCodes } from '../shell/output.js';
import { printNote, withPastOf } from '../past/flags.js';
import { withProgress } from '../shell/progress.js';
import { loadApp } from './load-app.js';
import { formatMigration, objectionsTo } from './report.js';

export interface AppFlags {
  readonly app: string;
  readonly from: string;
  readonly at?: Moment;
  readonly name?: string;
  readonly mayDelete?: readonly string[];
  readonly export?: string;
  readonly maxRunMs?: number;
}

const recordsPerPiece = 500;

export async function rehearseApp(flags: AppFlags): Promise<void> {
  const { stdout, stderr } = process;
  // What the app logs must not become a line of the export.
  if (flags.export !== undefined) globalThis.console = new Console(stderr);
  const app = await loadApp(flags.app, flags.name);
  const runLimit = new RunLimit(noop, watchdogOf(), flags.maxRunMs);
  requireTables(new AppState(app, Infinity, Date.now), flags);
  await withPastOf(flags.from, { at: flags.at }, (past, signal) => {
    if (!past.isApp) throw new InputError(`${flags.from} has no data of an app`);
    return withPrivateState(app, async (state) => {
      const loading = state.store.restore(interruptibly(past.store.snapshot(), signal));
      const show = await withProgress(loading, () => 'Building the indexes.', stderr.isTTY);
      show();
      const rehearsal = new AppRehearsal(state, runLimit, signal);
      await withProgress(rehearsal.run(), () => progressOf(rehearsal), stderr.isTTY);
      const { text, isSound } = summaryOf(state, rehearsal, flags.mayDelete ?? []);
      (flags.export === undefined ? stdout : stderr).write(stripControlCharsInLines(text));
      process.exitCode = isSound ? exitCodes.done : exitCodes.refused;
      if (flags.export !== undefined) await exportTable(state, flags.export, signal);
    });
  });
}

/** Unlike the store of the past data, this one keeps the indexes of the app. */
function withPrivateState(app: App, use: (state: AppState) => Promise<void>): Promise<void> {
  let state: AppState;
  return withPrivateStore(
    () => use(state),
    ({ openFile }) => (state = new AppState(app, Infinity, Date.now, openFile)).store,
  );
}

function requireTables(state: AppState, flags: AppFlags): void {
  for (const name of [flags.export ?? [], flags.mayDelete ?? []].flat()) {
    if (!state.tables.has(name) || name === timersTable) throw noSuchTable(state, name);
  }
}

async function* interruptibly<T>(items: Iterable<T>, signal: AbortSignal): AsyncGenerator<T> {
  for (const item of items) {
    yield item;
    await nextTurn();
    signal.throwIfAborted();
  }
}

function progressOf({ reports }: AppRehearsal): string {
  const report = reports.at(-1);
  if (report === undefined) return 'Rehearsing.';
  const { name, table, counts, total } = report;
  const done = Object.values(counts).reduce((sum, count) => sum + count);
  return `Rehearsing ${name} of ${table}: ${done.toLocaleString('en-US')} of ${recordCount(total)}`;
}

function summaryOf(
  state: AppState,
  { reports }: AppRehearsal,
  mayDelete: readonly string[],
): { text: string; isSound: boolean } {
  const lines = reports.map(formatMigration);
  const objections = [...state.tables.values()]
    .filter((table) => state.missingMigration(table))
    .map((table) => `The app ${state.obstacleOf(table)}.`);
  if (objections.length === 0 && isAtOddsWithData(state)) {
    lines.push(`Warning: a node would report that it ${noticeOf(state)}.`);
  }
  objections.push(...reports.flatMap((report) => objectionsTo(report, mayDelete)));
  const bytes = state.store.bytes.toLocaleString('en-US');
  if (objections.length > 0) lines.push(...objections);
  else if (reports.length === 0)
    lines.push('No migration would run: the data has passed them all.');
  else lines.push(`The migrations would succeed, and leave ${bytes} bytes of state.`);
  return { text: `${lines.join('\n')}\n`, isSound: objections.length === 0 };
}

async function exportTable(state: AppState, name: string, signal: AbortSignal): Promise<void> {
  const table = state.tables.get(name) as TableLayout;
  if (state.obstacleOf(table) !== null) {
    throw new InputError(`nothing is exported, because ${name} does not have the app's shape`);
  }
  const rest = { ...withPrefix(table.prefix) };
  const migrated = table.migrations.at(-1)?.[0];
  let count = 0;
  function* pieces(): Generator<string> {
    for (;;) {
      let piece = '';
      for (const stored of new Reader(state).listSome(rest, recordsPerPiece)) {
        const key = textOfKey(keyOf(stored).slice(table.prefix.length));
        piece += lineOf({ table: name, key, record: recordText(decodeRecord(stored)), migrated });
        rest.start = keyAfter(keyOf(stored));
        count += 1;
      }
      if (piece === '') return;
      yield piece;
    }
  }
  await writeExport(interruptibly(pieces(), signal), '-', () => recordCount(count));
  printNote(`Exported ${recordCount(count)} of ${name}.`);
}
