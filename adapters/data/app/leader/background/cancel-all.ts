/** Removes the timers and tasks of one name, a batch for each call, so that no node stalls. */
import { keyAfter, keyOf, withPrefix } from '../../../store/internal.js';
import { decodeRecord } from '../../data/app-state.js';
import { keyOfText, textOfKey, timersTable } from '../../data/layout.js';
import { procedureOf } from '../../model/procedures.js';
import { AppError, codes } from '../../wire/errors.js';
import type { Timer } from '../commands/context.js';
import { timersOf } from '../commands/context.js';
import type { Draft } from '../draft.js';

export const cancelAllCall = '$cancelAll';

/** With the earlier calls of a batch, they still fit a transaction. */
const timersPerCall = 500;

export interface CancelAll {
  readonly name: string;
  /** The `next` of the call before. */
  readonly after?: string | undefined;
}

export interface Cancelled {
  readonly count: number;
  /** The crons of that name, which stay. */
  readonly crons: number;
  /** Undefined: the last key is reached. */
  readonly next?: string | undefined;
}

/** Throws an AppError if the name is rxraft's own, or unknown to both data and program. */
export function cancelSome(draft: Draft, { name, after }: CancelAll): Cancelled {
  const procedure = procedureOf(draft.state.triggers.app, name);
  if (procedure?.ignoresHold) {
    const text = `${name} is work of rxraft itself, which must not stay half done`;
    throw new AppError(codes.invalid, `${text}: cancel a single timer if you have to`);
  }
  const prefix = keyOfText(`${timersTable}/${name}/`);
  const start = after === undefined ? prefix : keyAfter(prefix + keyOfText(after));
  const records = draft.listSome({ ...withPrefix(prefix), start }, timersPerCall);
  const isKnown = procedure?.kind === 'command' || procedure?.kind === 'task';
  if (!isKnown && records.length === 0 && after === undefined) {
    const text = `no timer, command or task has the name ${JSON.stringify(name)}`;
    throw new AppError(codes.invalid, `${text}: rxraft status lists the pending work`);
  }
  const timers = timersOf(draft);
  let count = 0;
  let next: string | undefined;
  for (const record of records) {
    next = textOfKey(keyOf(record).slice(prefix.length));
    if ((decodeRecord(record) as Timer).queue === 'cron') continue;
    timers.delete(`${name}/${next}`);
    count += 1;
  }
  const isDeclared = after === undefined && procedure?.cron !== undefined;
  return { count, crons: records.length - count + Number(isDeclared), next };
}
