/**
 * Tells whether the command of a login would now answer something else, such as another role.
 *
 * A part that differs between any two calls, such as a time of last use or a counter, does not
 * count: two pages that touch one session would otherwise cause each other's runs. A command that
 * uses something up, such as a ticket, is also tried with that change undone.
 */
import type { Key } from '../../store/internal.js';
import { fieldOf, hasFields, isSameRow, nestedFields } from '../data/rows.js';
import type { Answer, RecordChange, Trial } from './command-trial.js';

/** Two answers that differ only by the command's own writes, by time and by chance. */
type Pair = readonly [Answer, Answer];

export interface Expectation {
  /** The answers to a repetition. */
  readonly repeated: Pair;
  /** Only if the first call has another answer. Its ticket is valid only at the time `at`. */
  readonly first?: { readonly at: number; readonly answers: Pair; readonly spent: RecordChange[] };
  /** The keys of the records that the command reads, and does not delete. */
  readonly records: readonly Key[];
}

/** Between the calls of a pair, so that a time in seconds differs, too. */
const stepMs = 1001;

/** Each record that the command creates costs a call. Further ones count as spent. */
const maxCreated = 8;

/** Takes the state before the command is sent. */
export function expectationOf(trial: Trial, now: number): Expectation {
  const initial = trial.call(now);
  const { changes } = trial;
  const second = trial.call(now + 1);
  const records = keptRecords(trial, initial, second);
  // The first call may store a random id or its time, so this answer has another first call.
  trial.reset();
  trial.call(now - stepMs);
  trial.call(now + stepMs);
  const repeated = [second, trial.call(now + 2 * stepMs)] as const;
  if (!isOther(repeated, initial)) return { repeated, records };

  // A new record may mark a ticket as used. If it is the user's instead, it must stay.
  const kept = changes
    .filter(({ before }) => before === undefined)
    .slice(0, maxCreated)
    .filter(({ key, after }) => {
      trial.reset();
      trial.put(key, after);
      return isOther(repeated, trial.call(now));
    });
  const spent = changes.filter((change) => !kept.includes(change));
  const callAgain = (firstAt: number): Answer => {
    trial.reset();
    trial.call(firstAt);
    return callWithout(trial, spent, now);
  };
  const answers = [callAgain(now), callAgain(now - stepMs)] as const;
  return { repeated, first: { at: now, answers, spent }, records };
}

/** The keys of the records that the command reads now. Null: it has another answer. */
export function recordsIfSame(
  trial: Trial,
  { repeated, first }: Expectation,
  now: number,
): readonly Key[] | null {
  const answer = trial.call(now);
  if (answer.kind !== repeated[0].kind || hidesChange(repeated, answer)) return null;
  const records = keptRecords(trial, answer);
  // The answer may have a field that another page has set, and that this call has set again.
  if (isOther(repeated, answer) && isOther(repeated, trial.call(now))) return null;
  if (first === undefined) return records;
  trial.reset();
  const unspent = callWithout(trial, first.spent, first.at);
  return isOther(first.answers, unspent) || hidesChange(first.answers, unspent) ? null : records;
}

function keptRecords(trial: Trial, ...answers: Answer[]): Key[] {
  const keys = answers.flatMap(({ records }) => [...records.keys()]);
  return keys.filter((key) => trial.get(key) !== undefined);
}

/** Undoes only the fields that the changes have set, because another one may have a new role. */
function callWithout(trial: Trial, changes: readonly RecordChange[], now: number): Answer {
  for (const { key, before, after } of changes) {
    const current = trial.get(key);
    if (hasFields(before) && hasFields(after) && hasFields(current)) {
      const fields = Object.keys({ ...before, ...after });
      const set = fields.filter((field) => !isSameRow(before[field], after[field]));
      trial.put(key, {
        ...current,
        ...Object.fromEntries(set.map((each) => [each, before[each]])),
      });
    } else {
      trial.put(key, before);
    }
  }
  return trial.call(now);
}

function isOther([a, b]: Pair, answer: Answer): boolean {
  return answer.kind !== a.kind || differs(a.value, b.value, answer.value);
}

/** A text that differs at each call, such as a signed token, may also contain a role. */
function hidesChange([a, b]: Pair, { records }: Answer): boolean {
  if (isSameRow(textsIn(a.value), textsIn(b.value))) return false;
  if (a.records.size === b.records.size && records.size > a.records.size) return true;
  return [...a.records].some(
    ([key, row]) => b.records.has(key) && differs(row, b.records.get(key), records.get(key)),
  );
}

function textsIn(value: unknown): unknown[] {
  const parts = [...nestedFields({ value })].flatMap(([, , part]) => part);
  return parts.filter((part) => typeof part === 'string');
}

/** Whether `value` differs from `a` at a place where `a` and `b` agree. */
function differs(a: unknown, b: unknown, value: unknown): boolean {
  const areLists = Array.isArray(a) && Array.isArray(b) && a.length === b.length;
  if (!areLists && !(hasFields(a) && hasFields(b))) {
    return isSameRow(a, b) ? !isSameRow(a, value) : Boolean(a) && Boolean(b) && !value;
  }
  if (areLists ? !Array.isArray(value) : !hasFields(value)) return true;
  // A map that gets a new key at each call may have further ones.
  const isGrowing = Object.keys(a).length !== Object.keys(b).length;
  const fields = new Set([...Object.keys(a), ...(isGrowing ? [] : Object.keys(value as object))]);
  return [...fields].some((field) =>
    differs(fieldOf(a, field), fieldOf(b, field), fieldOf(value, field)),
  );
}
