/** The leader's writes to the entries at `$triggers`. See data/triggers.ts. */
import type { Key, StoredRecord } from '../../../store/internal.js';
import { withPrefix } from '../../../store/internal.js';
import { ownKeys } from '../../data/layout.js';
import { AppError, codes } from '../../wire/errors.js';
import type { Draft } from '../draft.js';
import { plainValues } from '../../model/users.js';
import type { StoredTrigger, TriggerId } from '../../data/triggers.js';
import { cursorKey, decodeCursor, decodeTriggers, findTrigger } from '../../data/triggers.js';

export const dismissCall = '$dismiss';

/** Its input is the name of the trigger, too. */
export const allowMissedCall = '$allowMissed';

/** `accepted`: the leader has the trigger, and its missed changes no longer count. */
export type Dismissal = 'accepted' | 'removed' | 'unchanged';

const pendingEntries = new WeakMap<StoredRecord, readonly StoredTrigger[]>();

/** Includes the writes that are not applied yet. */
export function triggersIn(draft: Draft): readonly StoredTrigger[] {
  if (!draft.isPending(ownKeys.triggers)) return draft.state.triggers.stored;
  const record = draft.current(ownKeys.triggers) as StoredRecord;
  if (!pendingEntries.has(record)) pendingEntries.set(record, decodeTriggers(record));
  return pendingEntries.get(record) as readonly StoredTrigger[];
}

/** Whether the trigger's pass has yet to reach the record. `cursor`: one that is not stored yet. */
export function isLeftToPass(draft: Draft, trigger: StoredTrigger, id: Key, cursor?: Key): boolean {
  if (trigger.pass !== 'open') return false;
  const next = cursor ?? decodeCursor(draft.current(cursorKey(trigger))).next;
  return id >= next;
}

/** Brings the names in line with this leader. It must come before the leader's other writes. */
export function updateTriggers(draft: Draft): void {
  const { triggers } = draft.state;
  const bypassed = triggers.hasOlderWrites ? triggers.stored : [];
  const all = triggersIn(draft).map((each): StoredTrigger => ({
    ...each,
    hasMissed: each.hasMissed || findTrigger(bypassed, each) !== undefined,
    isRemoved: each.isRemoved && !triggers.hasReturned(each),
    ...(each.seen === undefined && { seen: [], inherited: triggers.inheritedBy(each) }),
  }));
  for (const trigger of triggers.declared) {
    if (findTrigger(all, trigger) || triggers.obstacleOf(trigger) !== null) continue;
    const { name, table, existing } = trigger;
    const isEmpty = draft.list(withPrefix(`${table}/`), false, 1).length === 0;
    if (!isEmpty && existing === undefined) continue;
    const pass = isEmpty ? 'complete' : existing ? 'open' : 'none';
    const defaults = triggers.defaultsOf(table);
    const seen = [[table, triggers.fieldsOf(table)] as const];
    all.push({ name, table, pass, defaults, seen, hasMissed: false, isRemoved: false });
  }
  draft.put(ownKeys.triggers, plainValues.encode(all));
}

export function changeTrigger(draft: Draft, id: TriggerId, fields: Partial<StoredTrigger>): void {
  const all = triggersIn(draft);
  const found = findTrigger(all, id);
  const changed = all.map((each) => (each === found ? { ...each, ...fields } : each));
  draft.put(ownKeys.triggers, plainValues.encode(changed));
}

/** For `rxraft dismiss`. Throws an AppError. */
export function dismissTrigger(draft: Draft, name: unknown): Dismissal {
  const { triggers } = draft.state;
  let result: Dismissal = 'unchanged';
  for (const each of triggersNamed(draft, name)) {
    if (!findTrigger(triggers.declared, each)) {
      if (each.isRemoved && each.removedAt === undefined) continue;
      changeTrigger(draft, each, { isRemoved: true, removedAt: undefined });
      result = 'removed';
    } else if (each.hasMissed || each.isRemoved || triggers.hasDispute(each)) {
      const defaults = triggers.defaultsOf(each.table);
      const seen = each.seen?.map(([table]) => [table, triggers.fieldsOf(table)] as const);
      changeTrigger(draft, each, {
        hasMissed: false,
        isRemoved: false,
        defaults,
        seen,
        inherited: undefined,
      });
      result = 'accepted';
    }
  }
  return result;
}

/** For `rxraft dismiss --allow-missed`. A leader that has the trigger still runs it. */
export function allowMissed(draft: Draft, name: unknown): Dismissal {
  for (const each of triggersNamed(draft, name)) {
    changeTrigger(draft, each, { isRemoved: true, removedAt: draft.now });
  }
  return 'removed';
}

/** Throws an AppError if there is none. */
function triggersNamed(draft: Draft, name: unknown): StoredTrigger[] {
  const all = triggersIn(draft);
  const named = all.filter((each) => each.name === name);
  if (named.length > 0) return named;
  const names = all.map((each) => each.name).join(', ') || 'none';
  throw new AppError(codes.invalid, `there is no such trigger: the data has ${names}`);
}
