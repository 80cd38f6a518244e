/** Applies the rules of `rules.ts` to a node: at its start, and to its peers while it runs. */
import type { Observable } from 'rxjs';
import { exhaustMap, filter, ignoreElements, interval, merge, ReplaySubject } from 'rxjs';
import type { Action, Input, LogIndex, NodeId, Term } from '../../../../lib/index.js';
import { ConfigError, lastPosition } from '../../../../lib/index.js';
import type { HandshakeFault, Lineage, LineageCheck } from '../../../network/internal.js';
import { lastDataIndex } from '../state/log-indexes.js';
import type { StatusTracker } from '../status.js';
import { historyNote } from '../state/notes.js';
import { savedHead } from '../state/snapshots.js';
import type { Batch } from '../operators/unloading.js';
import type { DiskCheckOptions } from './disk-check.js';
import { DiskCheck, otherHistory } from './disk-check.js';
import { incarnationNote } from './incarnations.js';
import { OwnLog } from './own-log.js';
import type { StartStore } from './start-store.js';
import type { Duty } from '../duties/duty.js';
import { observedBy } from '../duties/duty.js';

interface GuardedNode {
  readonly tracker: StatusTracker;
  readonly stop$: Observable<unknown>;
  readonly notes: ReadonlyMap<string, string>;
}

export type GuardOptions<S> = Omit<
  DiskCheckOptions<S>,
  'stop$' | 'applied$' | 'config' | 'currentTerm' | 'history' | 'incarnationOf' | 'running'
>;

/** How often the only voter looks for nodes of another history. */
const historyCheckMs = 2000;

export class Guard<S> implements LineageCheck {
  readonly start: DiskCheck<S>;
  readonly log = new OwnLog();
  private readonly replaced$ = new ReplaySubject<never>(1);
  private readonly ownNote: string;
  private incarnation: LogIndex = 0;
  private ledTerm: Term = 0;
  private store: StartStore<S> | null = null;
  private isRunning = false;

  constructor(
    private readonly node: GuardedNode,
    private readonly options: GuardOptions<S>,
  ) {
    const { tracker, stop$ } = node;
    const { log } = this;
    this.ownNote = incarnationNote(options.id);
    this.start = new DiskCheck({
      ...options,
      stop$,
      applied$: tracker.applied$,
      openStore: () => this.openStore(),
      config: () => tracker.current.config,
      currentTerm: () => tracker.current.term,
      history: () => this.history,
      incarnationOf: (id) => log.incarnations.get(incarnationNote(id)) ?? 0,
      running: () => {
        if (!this.isRunning) return null;
        const leads = tracker.current.role === 'leader';
        return { last: log.last, isDurable: log.isDurable, ledTerm: this.ledTerm, leads };
      },
    });
  }

  /** Errors when another process has replaced this node, or the others have another history. */
  readonly endIfSuperseded: Duty<S> = ({ tracker, scheduler }) => {
    const rivals$ = interval(historyCheckMs, scheduler).pipe(
      filter(() => tracker.current.config.voters.length === 1),
      exhaustMap(() => this.rejectRivals()),
    );
    return merge(this.replaced$, rivals$).pipe(ignoreElements());
  };

  /** The identity of the history of this node, if it knows a committed one. */
  get history(): string | null {
    return this.node.notes.get(historyNote) ?? this.log.storedHistory;
  }

  /** Follows the log of the running node. */
  readonly watch: Duty<S> = (node) =>
    merge(
      observedBy<S>(this)(node),
      this.store ? this.start.watchProgress(this.store, node.scheduler) : [],
    );

  own(): Lineage {
    return { incarnation: this.incarnation, history: this.history };
  }

  checkOf(from: NodeId, { incarnation, history }: Lineage): () => HandshakeFault | null {
    const note = incarnationNote(from);
    return () => {
      if (history !== null && history !== (this.history ?? history)) return 'history';
      return this.isReplaced(note, incarnation) ? 'replaced' : null;
    };
  }

  /** The log, or another node, has a newer incarnation of this id. */
  onReplaced(): void {
    const text =
      `another process has replaced ${this.options.id}, so this one must not vote again. ` +
      'Leave it stopped. If the other one is gone, start this one again: it then gets the data ' +
      'of the others';
    this.replaced$.error(new ConfigError('id', text));
  }

  onInput(input: Input): void {
    if (input.type === 'persisted') this.log.onPersisted(input.sequence);
    if (input.type !== 'received' || input.message.type !== 'appendEntriesReply') return;
    const own = { term: this.node.tracker.current.term, index: this.log.last.index };
    this.start.exchange.disks.onReply(input.message, own);
  }

  onAction(action: Action<Batch>): void {
    this.isRunning = true;
    if (action.type === 'persist') {
      this.log.onPersist(action);
      if (this.isReplaced(this.ownNote, this.incarnation)) this.onReplaced();
    } else if (action.type === 'roleChanged' && action.role === 'leader') {
      this.ledTerm = action.currentTerm;
    } else if (action.type === 'apply') {
      const { role, term } = this.node.tracker.current;
      const leaderId = this.node.tracker.lastLeader;
      const last = lastPosition(action.entries);
      const isOfLeader = role === 'follower' && leaderId !== null && last.term === term;
      if (isOfLeader) this.start.exchange.disks.onApplied(leaderId, last);
    }
  }

  private isReplaced(note: string, incarnation: LogIndex): boolean {
    return incarnation < (this.log.incarnations.get(note) ?? 0);
  }

  private async openStore(): Promise<StartStore<S>> {
    const store = (this.store = await this.options.openStore());
    this.incarnation = store.voteMarks?.incarnation ?? 0;
    this.log.onOpened(store.recovered, (await savedHead(store)).notes);
    // There is nothing to load, and the start rules may wait long for other nodes.
    if (lastDataIndex(store.recovered) === 0) this.node.tracker.onLoaded();
    return store;
  }

  /**
   * Rule 5 for nodes that did not reach each other at their start. Only a node that also lists this
   * one counts, so that a stray node can't end a cluster.
   */
  private async rejectRivals(): Promise<void> {
    const rivals = await this.start.exchange.findRivals();
    if (rivals.length > 0) throw otherHistory(rivals);
  }
}
