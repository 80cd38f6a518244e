/**
 * Logs the identity of a history. Nodes refuse each other if their identities differ, so a log must
 * never get two.
 *
 * A leader whose log has no batch and no snapshot proposes the identity before any command. No
 * other one can be committed, because a leader has all committed entries (§5.4).
 *
 * Older versions log no identity, and remove it when they change the members. For such a log, the
 * leader waits until all members keep notes, and reuses the identity that any of them still has.
 */
import type { Observable } from 'rxjs';
import { exhaustMap, ignoreElements, interval, map, takeWhile } from 'rxjs';
import type { Action } from '../../../lib/action.js';
import { uniqueNodes } from '../../../lib/cluster-config.js';
import type { Recovered } from '../../../lib/config.js';
import { positionedEntries } from '../../../lib/entries.js';
import type { LogIndex, LogPosition } from '../../../lib/position.js';
import { origin } from '../../../lib/position.js';
import { foundedHistory } from '../../rpc/history.js';
import type { NodeStatus } from '../protocol.js';
import type { Note } from './notes.js';
import { historyNote } from './notes.js';
import type { StateChecksOptions } from './state-checks.js';
import { statusOf } from '../duties/version-switch.js';

interface NamingOptions extends Pick<StateChecksOptions, 'connect' | 'tracker' | 'scheduler'> {
  readonly node: {
    readonly notes: ReadonlyMap<string, string>;
    logNote(note: Note): Promise<unknown>;
    confirm(): Promise<unknown>;
  };
}

const retryMs = 1000;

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
      map(() => node.notes.has(historyNote)),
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
    const { node, tracker, connect } = this.options;
    const { id, term } = tracker.current;
    // Applies the entries of earlier terms, which may have an identity.
    await node.confirm();
    const { config, appliedIndex } = tracker.current;
    // The first batch may be this leader's own proposal of an identity.
    if (appliedIndex < this.firstBatch && this.firstBatch < Infinity) return;
    const others = uniqueNodes(config).filter((each) => each !== id);
    const members = await Promise.all(others.map((each) => statusOf(each, connect)));
    if (this.awaited.term !== term) this.awaited = { term, index: appliedIndex };
    const isReady = (member: NodeStatus | null): boolean =>
      member?.keepsNotes === true &&
      member.leader === id &&
      member.term === term &&
      member.applied >= this.awaited.index;
    if (!members.every(isReady)) return;
    if (tracker.current.term !== term || node.notes.has(historyNote)) return;
    await this.log(members.find((member) => member?.history)?.history ?? foundedHistory());
  }

  private log(value: string): Promise<unknown> {
    return this.options.node.logNote({ note: historyNote, value });
  }
}
