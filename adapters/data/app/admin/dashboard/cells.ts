/** Records and timers as rows of short texts. */
import { stripControlCharsInLines } from '../../../../codec/internal.js';
import type { Sheet, SheetRow } from '../../../../node/server/internal.js';
import type { StoredRecord } from '../../../store/internal.js';
import { valueOf } from '../../../store/internal.js';
import type { AppState } from '../../data/app-state.js';
import { decodeRecord } from '../../data/app-state.js';
import type { TableLayout } from '../../data/layout.js';
import { timersTable } from '../../data/layout.js';
import type { Fields } from '../../data/rows.js';
import { fieldOf, hasFields } from '../../data/rows.js';
import { rowOf } from '../../data/selection.js';
import { isHeld } from '../../data/work.js';
import type { Timer } from '../../leader/commands/context.js';
import { timerTimes } from '../../wire/time-limits.js';

export type Entry = readonly [key: string, stored: StoredRecord];
type Cells = Pick<Sheet, 'columns' | 'rows'>;

const maxColumns = 24;
const maxCellLength = 120;
const maxDecodedBytes = 64 << 10;

/** 0: the record is so large that its row has only its size. */
export function decodedBytes({ name }: TableLayout, { length }: StoredRecord): number {
  return name === timersTable || length <= maxDecodedBytes ? length : 0;
}

/** The columns are the fields that these records have. */
export function recordCells(table: TableLayout, entries: readonly Entry[]): Cells {
  const records = entries.map(([, stored]): Fields => {
    if (decodedBytes(table, stored) === 0) return { '(large record)': valueOf(stored) };
    const record = rowOf(table, stored);
    return hasFields(record) ? record : { value: record };
  });
  const all = new Set(records.flatMap((record) => Object.keys(record)));
  const fields = [...all].slice(0, maxColumns);
  const more = all.size > maxColumns ? [`(${all.size - maxColumns} more)`] : [];
  const rows = entries.map(([key], at) => ({
    key,
    cells: [...fields.map((field) => cellOf(fieldOf(records[at], field))), ...more.map(() => '…')],
  }));
  return { columns: [...fields.map(cellOf), ...more], rows };
}

export function timerCells(entries: readonly Entry[], state: AppState): Cells {
  const now = state.now();
  const isOnHold = isHeld(state);
  const rows = entries.map(([key, stored]): SheetRow => {
    const timer = decodeRecord(stored) as Timer;
    const { queue, at, attempts, error, input, cron, claim } = timer;
    const isRunning = !isOnHold && claim?.until === at && at > now;
    const time = isRunning
      ? undefined
      : new Date(queue === 'failed' ? at - timerTimes.keepFailedMs : at);
    const activity = isRunning ? 'running' : stateOf(timer);
    const label = isOnHold && queue !== 'failed' && at <= now ? dueOnHold(timer) : activity;
    const actions: ('retry' | 'cancel' | 'skip')[] = cron?.isDeclared ? [] : ['cancel'];
    if (error !== undefined && !cron && !isRunning && !isOnHold) actions.unshift('retry');
    if (isOnHold && cron && cron.next <= now) actions.unshift('skip');
    return { key, cells: [label, time, attempts, error, input].map(cellOf), actions };
  });
  return { columns: ['state', 'due or failed at', 'attempts', 'error', 'input'], rows };
}

function dueOnHold(timer: Timer): string {
  return timer.cron ? `due, on hold: ${stateOf(timer)}` : 'due, on hold';
}

function stateOf({ queue, cron, error }: Timer): string {
  if (cron) return `cron ${cron.expression} (${cron.timeZone})`;
  if (queue === 'failed') return queue;
  return error === undefined ? 'waiting' : 'will try again';
}

function cellOf(value: unknown): string {
  if (value === undefined) return '';
  let text = '';
  for (const piece of typeof value === 'string' ? [value] : piecesOf(value)) {
    text += stripControlCharsInLines(piece.slice(0, maxCellLength + 1));
    if (text.length > maxCellLength)
      return `${text.slice(0, maxCellLength).replace(/\p{Cs}$/u, '')}…`;
  }
  return text;
}

/** Lazily, because a cell has only the start of a large value. */
function* piecesOf(value: unknown): Generator<string> {
  if (typeof value === 'string') yield JSON.stringify(value.slice(0, maxCellLength));
  else if (value instanceof Date) yield value.toJSON() ?? 'out of range';
  else if (value instanceof Uint8Array) yield `${value.length.toLocaleString('en')} bytes`;
  else if (Array.isArray(value) || hasFields(value)) {
    const isList = Array.isArray(value);
    let separator = '';
    yield isList ? '[' : '{';
    for (const name of isList ? value.keys() : Object.keys(value)) {
      yield isList ? separator : `${separator}${name}: `;
      yield* piecesOf(fieldOf(value, String(name)));
      separator = ', ';
    }
    yield isList ? ']' : '}';
  } else yield String(value);
}
