/**
 * Lets the tasks of one name and key take turns across leaders. A command may replace or cancel the
 * timer of a running task, so the attempt has a record of its own, which says when it is over.
 * The next leader compares that time with its own clock, so the clocks must be in sync.
 */
import type { Key } from '../../../store/internal.js';
import { keyOf, withPrefix } from '../../../store/internal.js';
import { decodeRecord } from '../../data/app-state.js';
import { keyOfText, ownKeys } from '../../data/layout.js';
import { plainValues } from '../../model/users.js';
import type { Draft } from '../draft.js';
import type { Entry } from './timer-queue.js';

interface Turn {
  readonly since: number;
  readonly until: number;
}

/** Twice as many as a lost leader leaves behind. */
const maxSwept = 256;

/** The turn lasts as long as the claim of this task. */
export function beginTurn(draft: Draft, [key, { name, id, at, cronTime }]: Entry): void {
  const hasUniqueKey = key === `${name}/${id}` || cronTime !== undefined;
  if (!hasUniqueKey) setTurn(draft, key, at);
}

export function endTurn(draft: Draft, [key, claimed]: Entry): void {
  if (turnOf(draft, key)?.until === claimed.at) draft.write(placeOf(key), null);
}

/** The time from which the next attempt with this key may begin. */
export function nextTurn(draft: Draft, key: string): number {
  const { since, until } = turnOf(draft, key) ?? { since: draft.now, until: draft.now };
  if (since <= draft.now) return until;
  // The last leader's clock was ahead, which must not hold up the key for longer than one turn.
  const corrected = draft.now + (until - since);
  setTurn(draft, key, corrected);
  return corrected;
}

/** A turn stays stored if its leader is lost and its task is cancelled. */
export function sweepTurns(draft: Draft): void {
  for (const record of draft.listSome(withPrefix(ownKeys.turns), maxSwept)) {
    if ((decodeRecord(record) as Turn).until <= draft.now) draft.write(keyOf(record), null);
  }
}

function turnOf(draft: Draft, key: string): Turn | undefined {
  return decodeRecord(draft.get(placeOf(key))) as Turn | undefined;
}

function setTurn(draft: Draft, key: string, until: number): void {
  draft.put(placeOf(key), plainValues.encode({ since: draft.now, until } satisfies Turn));
}

function placeOf(key: string): Key {
  return ownKeys.turns + keyOfText(key);
}
