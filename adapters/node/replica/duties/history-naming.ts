/**
 * Logs the identity of a history. Nodes refuse each other if their identities differ, so a log must
 * never get two.
 *
 * A leader whose log has no batch and no snapshot proposes the identity before any command. No
 * other one can be committed, because a leader has all committed entries (§5.4).
 *
 * A log may lack an identity because an older release began it, or changed its members. The leader
 * then waits until all members have caught up, and reuses the identity that any of them still has.
 */
import type { MonoTypeOperatorFunction, Observable } from 'rxjs';
import { exhaustMap, ignoreElements, interval, map, pipe, takeUntil, takeWhile, tap } from 'rxjs';
import type { Action, LogIndex, LogPosition, Recovered } from '../../../../lib/index.js';
import { origin, positionedEntries } from '../../../../lib/index.js';
import { foundedHistory } from '../../rpc/history.js';
import type { Ability } from '../formats.js';
import { lacking } from '../formats.js';
import type { Note } from '../state/notes.js';
import { historyNote } from '../state/notes.js';
import type { NodeView } from '../node-view.js';
import type { OwnView } from './own-view.js';

interface NamingOptions extends Pick<NodeView, 'askMembers' | 'tracker' | 'scheduler'> {
  readonly node: {
    notes(): ReadonlyMap<string, string>;
    logNote(note: Note): Promise<unknown>;
    confirm(): Promise<unknown>;
  };
}

const retryMs = 1000;

/** It must see each action before the status does, which releases the waiting commands. */
export function nameHistory<T extends Action>(
  view: OwnView,
  recovered: Recovered,
): MonoTypeOperatorFunction<T> {
  const { dispatch: logNote, read: confirm } = view.log;
  const node = { notes: () => view.replicated.notes, logNote, confirm };
  const naming = new HistoryNaming({ ...view, node });
  naming.onStored(recovered);
  return pipe(
    tap((action) => naming.onAction(action)),
    takeUntil(naming.run$),
  );
}

export class HistoryNaming {
  /** Names a log that an older version began. Emits nothing. */
  readonly run$: Observable<never>;
  /** The log has no batch before this index. 0 if it has a snapshot. */
  private firstBatch: LogIndex = Infinity;
  /** Members must have applied this much. It is fixed for a term, because they lag under load. */
  private awaited: LogPosition = origin;

  constructor(private readonly options: NamingOptions) {
    const { node, tracker, scheduler } = options;
    const due$ = interval(retryMs, scheduler).pipe(
      map(() => node.notes().has(historyNote)),
      takeWhile((isNamed) => !isNamed),
    );
    this.run$ = tracker.whileLeader(due$).pipe(
      exhaustMap(() => this.nameOlderLog().catch(() => undefined)),
      ignoreElements(),
    );
  }

  /** Call it before waiting commands learn of a new leader. */
  onAction(action: Action): void {
    if (action.type === 'persist') this.onStored(action);
    if (action.type === 'roleChanged' && action.role === 'leader' && this.firstBatch === Infinity) {
      this.log(foundedHistory()).catch(() => undefined);
    }
  }

  onStored({ snapshot, entries }: Pick<Recovered, 'snapshot' | 'entries'>): void {
    if (snapshot !== null) this.firstBatch = 0;
    if (entries === null || entries.prevPosition.index >= this.firstBatch) return;
    this.firstBatch = Infinity;
    for (const { position, entry } of positionedEntries(entries)) {
      if (entry.type !== 'command') continue;
      this.firstBatch = position.index;
      return;
    }
  }

  private async nameOlderLog(): Promise<void> {
    const { node, tracker } = this.options;
    const { id, term } = tracker.current;
    // Applies the entries of earlier terms, which may have an identity.
    await node.confirm();
    const { appliedIndex } = tracker.current;
    // The first batch may be this leader's own proposal of an identity.
    if (appliedIndex < this.firstBatch && this.firstBatch < Infinity) return;
    const members = await this.options.askMembers();
    if (this.awaited.term !== term) this.awaited = { term, index: appliedIndex };
    const isReady: Ability = (member) =>
      member.leader === id && member.term === term && (member.applied ?? 0) >= this.awaited.index;
    if (lacking(members, isReady).length > 0) return;
    if (tracker.current.term !== term || node.notes().has(historyNote)) return;
    const named = [...members.values()].find((member) => member?.history);
    await this.log(named?.history ?? foundedHistory());
  }

  private log(value: string): Promise<unknown> {
    return this.options.node.logNote({ note: historyNote, value });
  }
}
