/** Runs the code of a command, and keeps the timers that it sets. */
import { isDate } from '../../../../codec/internal.js';
import type { Calendar } from '../../model/calendar.js';
import { calendarOf, nextFiring } from '../../model/calendar.js';
import { databaseOf, Table } from '../../data/database.js';
import type { TableLayout } from '../../data/layout.js';
import { timersTable } from '../../data/layout.js';
import type { Reader } from '../../data/reader.js';
import type { App, Procedure, When } from '../../model/define.js';
import { namesOf, procedureOf } from '../../model/procedures.js';
import { AppError, codes } from '../../wire/errors.js';
import { randomId } from '../../wire/frames.js';
import { parse, parseInput, synchronous } from '../../model/schema.js';
import type { TableReader, TableWriter } from '../../model/table.js';
import { cronTimes } from '../../wire/time-limits.js';
import { plainValues } from '../../model/users.js';
import type { Draft } from '../draft.js';
import type { NewId } from '../background/timer-ids.js';

/** A record, at `NAME/KEY`. The transaction that runs its command deletes it. */
export interface Timer {
  readonly id: string;
  readonly name: string;
  readonly input: unknown;
  readonly user: unknown;
  readonly queue: 'command' | 'task' | 'failed' | 'cron';
  /** The next attempt. For a failed one: its removal. */
  readonly at: number;
  /** Among the timers that were set for the same time. */
  readonly order: number;
  readonly attempts: number;
  /** Of the last attempt. */
  readonly error?: string;
  /** The attempts that have ended with `codes.aborted`. Default 0. */
  readonly aborts?: number;
  /** Of a task that runs, valid while `until` is `at`. `lost`: attempts in a row without an end. */
  readonly claim?: { readonly until: number; readonly lost: number; readonly term?: number };
  /** The attempts that an orderly stop or hand-over has interrupted. Default 0. */
  readonly excused?: number;
  /** How often it has set its `onFailed`. An operator may retry it after each. Default 0. */
  readonly failures?: number;
  /** In the queue `cron`, which leaders without crons ignore. Each firing sets another timer. */
  readonly cron?: Repetition;
  /** The firing that has set this timer. */
  readonly cronTime?: number;
}

export interface Repetition extends Calendar {
  /** By the program, and not by a command. */
  readonly isDeclared: boolean;
  /** The times of firings. `at` differs from `next` while the cron has an error. */
  readonly last: number;
  readonly next: number;
}

type Call = Pick<Timer, 'name' | 'input' | 'user' | 'queue' | 'cronTime'>;

const maxTimerBytes = 256 << 10;

type Timers = TableReader<Timer, { byTime: ['queue', 'at', 'order'] }> & TableWriter<Timer>;

export function timersOf(reader: Reader): Timers {
  const table: unknown = new Table(reader, reader.state.tables.get(timersTable) as TableLayout);
  return table as Timers;
}

/** Call it within `draft.run`. */
export function runCommand(
  app: App,
  draft: Draft,
  command: Procedure,
  { user, input, cronTime }: Pick<Timer, 'user' | 'input' | 'cronTime'>,
  newId: NewId = randomId,
): unknown {
  draft.newId = newId;
  draft.user = user;
  const { schedule, cancel } = schedulingOf(app, draft, user);
  const context = { db: databaseOf(draft), user, now: draft.now, cronTime, schedule, cancel };
  return synchronous(command.run(context, parseInput(command.input, input)), 'a command');
}

export interface Scheduling {
  readonly schedule: (when: When, target: Procedure | string, input?: unknown) => void;
  readonly cancel: (target: Procedure | string, key: string) => boolean;
}

/** For the context of a command or a trigger. */
export function schedulingOf(app: App, draft: Draft, user: unknown): Scheduling {
  return {
    schedule: (when: When, target: Procedure | string, next?: unknown): void => {
      const [name] = namesOf(app, target);
      const { kind, input: schema, isPublic } = schedulable(app, name);
      if (isPublic && user === null) throw new TypeError(`schedule: ${name} needs a user`);
      if (schema) parse(schema, next, (issue) => new TypeError(`schedule ${name}: ${issue}`));
      const call: Call = { name, input: next, user, queue: kind === 'task' ? kind : 'command' };
      if (when.cron === undefined) setTimer(draft, when, call, draft.newId);
      else scheduleCron(draft, when, call, draft.newId);
    },
    cancel: (target: Procedure | string, key: string): boolean => {
      const names = namesOf(app, target);
      schedulable(app, names[0]);
      return names.filter((name) => timersOf(draft).delete(timerKey(name, key))).length > 0;
    },
  };
}

export function setTimer(draft: Draft, when: When, timer: Call, newId: NewId = randomId): void {
  const { afterMs, at: time, key, ...rest } = when;
  const at = isDate(time) ? time.getTime() : (time ?? draft.now + (afterMs ?? 0));
  const isClear = (afterMs === undefined || time === undefined) && Object.keys(rest).length === 0;
  if (typeof when !== 'object' || isDate(when) || !isClear || !Number.isFinite(at)) {
    throw new TypeError('schedule takes { afterMs, key } or { at, key }, with a finite time');
  }
  const place = key === undefined ? null : timerKey(timer.name, key);
  const id = newId(timer.name, key, encodeCall(timer));
  const timers = timersOf(draft);
  const order = (timers.byTime(timer.queue, at).reverse().first()?.order ?? 0) + 1;
  timers.set(place ?? timerKey(timer.name, id), { ...timer, id, at, order, attempts: 0 });
}

function scheduleCron(draft: Draft, when: When, call: Call, newId: NewId): void {
  const { cron, timeZone, key, ...rest } = when;
  if (key === undefined || Object.keys(rest).length > 0) {
    throw new TypeError('schedule takes { cron, timeZone, key }: cancel needs the key to end it');
  }
  const calendar = calendarOf(cron, timeZone, (cause) => new TypeError(`schedule: ${cause}`));
  const place = timerKey(call.name, key);
  const id = newId(call.name, key, encodeCall(call));
  setCron(draft, place, { ...calendar, isDeclared: false }, call, id);
}

/** Continues where the cron that it replaces has stopped, so no firing is lost or repeated. */
export function setCron(
  draft: Draft,
  key: string,
  calendar: Calendar & Pick<Repetition, 'isDeclared'>,
  call: Call,
  idIfNew: string = randomId(),
): void {
  const timers = timersOf(draft);
  const old = timers.get(key);
  const { last = 0, next: planned = Infinity } = old?.cron ?? {};
  const isAhead = last > draft.now && last < draft.now + cronTimes.maxSkewMs;
  const next = nextFiring(calendar, isAhead ? last : Math.min(planned - 1, draft.now));
  if (next === null) return void timers.delete(key);
  const id = old?.cron ? old.id : idIfNew;
  const cron = { ...calendar, last, next };
  timers.set(key, { ...call, id, queue: 'cron', at: next, order: 0, attempts: 0, cron });
}

/** Throws an AppError if it is too large. */
function encodeCall({ input, user }: Call): Uint8Array {
  const bytes = plainValues.encode([input, user]);
  // A failure adds to the record, and may copy it.
  if (bytes.length > maxTimerBytes) {
    throw new AppError(
      codes.limit,
      `a timer has at most ${maxTimerBytes} bytes: give it the key of a record`,
    );
  }
  return bytes;
}

function timerKey(name: string, key: unknown): string {
  if (typeof key === 'string') return `${name}/${key}`;
  throw new TypeError(`the key of a timer must be a string, not ${typeof key}`);
}

function schedulable(app: App, name: string): Procedure {
  const found = procedureOf(app, name);
  if (found?.kind === 'command' || found?.kind === 'task') return found;
  throw new TypeError(`a timer needs the name of a command or task, not ${JSON.stringify(name)}`);
}
