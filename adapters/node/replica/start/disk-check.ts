/** Drives the start rules of `rules.ts`: asks the other nodes, and marks the disk. */
import type { Observable, ObservableInput, SchedulerLike } from 'rxjs';
import {
  filter,
  firstValueFrom,
  ignoreElements,
  interval,
  map,
  merge,
  take,
  tap,
  timer,
} from 'rxjs';
import {
  clusterOf,
  comparePositions,
  ConfigError,
  origin,
  uniqueNodes,
} from '../../../../lib/index.js';
import type { LogIndex, NodeId, Recovered } from '../../../../lib/index.js';
import type { NodeAnswer } from '../protocol.js';
import { sameIncarnation } from './incarnations.js';
import type { Answers, Peer, StartState, Waiting } from './rules.js';
import { decide, leads, votersOf } from './rules.js';
import type { StartExchangeOptions } from './start-exchange.js';
import { answerTimeoutMs, StartExchange } from './start-exchange.js';
import type { StartStore } from './start-store.js';
import { endOf } from './start-store.js';

type Barrier = Extract<NodeAnswer, { type: 'barrier' }>;

export interface DiskCheckOptions<S = unknown> extends StartExchangeOptions {
  /** Of the store, or those of a new cluster if it is empty. */
  readonly initialVoters: (recovered: Recovered) => readonly NodeId[];
  /** An empty founder waits for these nodes, too. */
  readonly listed?: readonly NodeId[];
  readonly openStore: () => Promise<StartStore<S>>;
  /** Asks the known nodes for the addresses of others. */
  readonly findNodes?: () => Promise<unknown>;
  /** The index of each entry that is applied. */
  readonly applied$: Observable<LogIndex>;
  readonly stop$: Observable<unknown>;
  readonly onEvent?: (event: DiskEvent) => void;
}

export type DiskEvent =
  | Waiting
  /** The last write is unreadable, as after a power loss. */
  | { readonly type: 'tailCut' }
  /** The disk was empty, or an older copy. The node gets all entries up to this one again. */
  | { readonly type: 'diskReplaced'; readonly wasEmpty: boolean; readonly index: LogIndex }
  /** The node has all entries up to this one, and is a voter. */
  | { readonly type: 'diskCaughtUp'; readonly index: LogIndex };

/** `reopen`: the marks of the disk have changed. */
type Outcome = 'takePart' | 'reopen';

const barrierTimeoutMs = 2000;

/**
 * A node that can't start without answers waits twice as long for them in its second round, and so
 * on up to this factor: the others may be far away, or have slow disks.
 */
const maxStretch = 4;

/** The pause between two rounds of questions grows by the minimum with each round. */
const retryDelayMs = { minimum: 50, maximum: 500 };

/** A node that has waited for this long reports it. */
const reportAfterMs = 3000;

/** How often a node that can't be a candidate sends its address to the others. */
const announceMs = 1000;

export class DiskCheck<S = unknown> {
  readonly exchange: StartExchange;
  /** Rule 2 applies, whatever the others know about the disk. */
  private hasBarrier = false;
  private reported: DiskEvent['type'] | null = null;

  constructor(private readonly options: DiskCheckOptions<S>) {
    this.exchange = new StartExchange(options);
  }

  /**
   * Resolves with the open store when the node may take part, or with null if `stop$` emits first.
   * Rejects with a StoreError, and with a ConfigError if another node with this id runs, or
   * if the others have another history or an older release.
   */
  async open(): Promise<StartStore<S> | null> {
    for (;;) {
      const store = await this.options.openStore();
      let takesPart = false;
      try {
        const outcome = await this.check(store);
        if (outcome === null) return null;
        takesPart = outcome === 'takePart';
      } finally {
        if (!takesPart) await store.close();
      }
      if (takesPart) return store;
    }
  }

  /** Repeats rounds of questions until there is an outcome. Null: the node was stopped. */
  private async check(store: StartStore<S>): Promise<Outcome | null> {
    const { stop$, onEvent, olderMembers } = this.options;
    const stopped$ = stop$.pipe(map(() => null));
    // Only waits are interrupted: a write must not continue after the folder was released.
    const unlessStopped = <T>(wait: ObservableInput<T>): Promise<T | null> =>
      firstValueFrom(merge(stopped$, wait));
    const begin = performance.now();
    let state = await this.stateOf(store);
    if (state.isCut) onEvent?.({ type: 'tailCut' });
    for (let round = 1; ; round += 1) {
      const stretch = Math.min(round, maxStretch);
      const answers = await unlessStopped(this.ask(store, state, stretch));
      if (answers === null) return null;
      const answering = answers.peers.map(({ id }) => id);
      olderMembers?.check(state.config, answering);
      const { state: next, step } = decide(state, answers, performance.now() - begin);
      state = next;
      switch (step.type) {
        case 'takePart':
          if (state.isCut) await store.voteMarks?.setTailBound(null);
          await store.saveIdentity?.();
          return 'takePart';
        case 'refuse':
          throw otherHistory(step.foreign);
        case 'mark':
          await (step.as === 'copy' ? store.markAsCopy?.() : store.setLostPosition(origin));
          continue;
        case 'markLost': {
          const { index } = step.position;
          if (index > 0) onEvent?.({ type: 'diskReplaced', wasEmpty: false, index });
          await store.setLostPosition(step.position);
          return 'reopen';
        }
        case 'markTail':
          await store.voteMarks?.setTailBound(step);
          return 'reopen';
        case 'askForBarrier': {
          const keepsVote = state.disk === 'own' && answers.peers.some(leads);
          const barrier = await unlessStopped(
            this.barrier(answers.peers, stretch, keepsVote ? sameIncarnation : undefined),
          );
          if (barrier === null) break;
          // After a cut tail, the disk keeps its incarnation.
          const isNew = state.disk !== 'own' && store.voteMarks;
          if (!isNew) {
            return this.readmit(
              store,
              barrier,
              state.disk === 'own' ? state.incarnation : barrier.index,
            );
          }
          // The leader may log the incarnation without an answer, which ends the present one.
          await store.setLostPosition(origin);
          state = { ...state, disk: 'outdated' };
          const logged = await unlessStopped(this.barrier(answers.peers, stretch, barrier.index));
          if (logged !== null) return this.readmit(store, logged, barrier.index);
          break;
        }
        case 'wait':
      }
      if (step.reason && performance.now() - begin > reportAfterMs) this.report(step.reason);
      const delayMs = Math.min(round * retryDelayMs.minimum, retryDelayMs.maximum);
      if ((await unlessStopped(timer(delayMs))) === null) return null;
    }
  }

  private async stateOf(store: StartStore<S>): Promise<StartState> {
    const { id, initialVoters, listed, incarnationOf } = this.options;
    const { currentTerm: term, entries, snapshot, lostPosition = origin } = store.recovered;
    const { incarnation = 0, isCut = false } = store.voteMarks ?? {};
    const stored = entries?.configs.at(-1)?.config ?? snapshot?.config;
    this.exchange.disks.store = store;
    if (stored) this.exchange.disks.dropNonMembers(uniqueNodes(stored));
    const end = endOf(store.recovered);
    const last = comparePositions(lostPosition, end) > 0 ? lostPosition : end;
    const config = stored ?? clusterOf(initialVoters(store.recovered));
    const known = { id, config, listed, term, last, incarnation, isCut, lastSilenceMs: 0 };
    if (store.isOutdated || incarnationOf(id) > incarnation) return { ...known, disk: 'outdated' };
    if (term === 0) return { ...known, disk: 'empty' };
    if (this.hasBarrier) return { ...known, disk: 'readmitted' };
    return { ...known, disk: (await store.isCopy?.()) ? 'copy' : 'own' };
  }

  private async ask(
    { recovered }: StartStore<S>,
    state: StartState,
    stretch: number,
  ): Promise<Answers> {
    const { disk, term, config, isCut } = state;
    const end = endOf(recovered);
    this.exchange.stored = {
      term,
      generation: recovered.generation,
      voters: votersOf(config),
      lastIndex: Math.max(end.index, state.last.index),
      // An outdated log can't be elected.
      last: disk === 'outdated' ? origin : end,
    };
    const isIntact = !isCut && (disk === 'own' || disk === 'readmitted');
    const [answers] = await Promise.all([
      this.exchange.askOthers(
        isIntact ? answerTimeoutMs.ownDisk : stretch * answerTimeoutMs.lostDisk,
      ),
      // Members may have changed: this node refuses the messages of those that it does not know.
      isIntact ? null : this.options.findNodes?.(),
    ]);
    return answers;
  }

  /** Asks the leader, or else each node, which forwards the request. The first answer counts. */
  private barrier(
    peers: readonly Peer[],
    stretch: number,
    incarnation?: LogIndex,
  ): Promise<Barrier | null> {
    const { id, ask } = this.options;
    const request = {
      type: 'barrier',
      id,
      ...(incarnation !== undefined && { incarnation }),
    } as const;
    const mayForward = ({ term, standing }: Peer): boolean =>
      term > 0 && standing?.phase !== 'starting';
    const answers = peers.filter(peers.some(leads) ? leads : mayForward).map(async (peer) => {
      const answer = await ask(peer.address, request, stretch * barrierTimeoutMs);
      if ('type' in answer && answer.type === 'barrier') return answer;
      throw new Error('no leader');
    });
    return Promise.any(answers).catch(() => null);
  }

  /** Saves the position first: with the other marks alone, the node would vote with its old log. */
  private async readmit(
    store: StartStore<S>,
    { term, index, isMember }: Barrier,
    incarnation: LogIndex,
  ): Promise<Outcome> {
    const wasEmpty = store.recovered.currentTerm === 0;
    if (isMember) this.options.onEvent?.({ type: 'diskReplaced', wasEmpty, index });
    await store.setLostPosition({ term, index });
    await store.voteMarks?.setIncarnation(incarnation);
    await store.voteMarks?.setTailBound(null);
    this.hasBarrier = true;
    return 'reopen';
  }

  /** While the node runs on this store: removes its mark when it has caught up. */
  watchProgress(
    { recovered: { lostPosition }, setLostPosition }: StartStore<S>,
    scheduler?: SchedulerLike,
  ): Observable<never> {
    const { id, applied$, config, onEvent, others, running } = this.options;
    let isBehind = lostPosition !== undefined;
    // A node that can't be a candidate opens no connections, so it announces its address.
    const mustAnnounce = (): boolean => isBehind || config().nonVoters.includes(id);
    const announcing$ = interval(announceMs, scheduler).pipe(
      filter(mustAnnounce),
      tap(() => {
        for (const address of others().keys()) void this.exchange.announce(address);
      }),
      ignoreElements(),
    );
    // If that fails, the next start tries it again.
    const removeMark = (): void => void setLostPosition(null).catch(() => undefined);
    if (lostPosition === undefined) {
      removeMark();
      return announcing$;
    }
    const { term, index } = lostPosition;
    // After a cut tail, a later leader may have a shorter log.
    const hasEntries = (applied: LogIndex): boolean => {
      const { last = origin } = running() ?? {};
      return applied >= index || (last.term > term && applied >= last.index);
    };
    // `newVoters` is not enough: a joint consensus still needs a majority without this node.
    const isDone = (applied: LogIndex): boolean =>
      hasEntries(applied) && config().voters.includes(id);
    const caughtUp$ = applied$.pipe(
      filter(isDone),
      take(1),
      tap(() => {
        isBehind = false;
        onEvent?.({ type: 'diskCaughtUp', index });
        removeMark();
      }),
      ignoreElements(),
    );
    return merge(announcing$, caughtUp$);
  }

  private report(reason: Waiting): void {
    if (reason.type !== this.reported) this.options.onEvent?.(reason);
    this.reported = reason.type;
  }
}

export function otherHistory(nodes: readonly NodeId[]): ConfigError {
  const text =
    `this node has another history than ${nodes.join(' and ')}: they were founded, restored or ` +
    'recovered separately. Keep the data of one history. Start the other nodes on empty folders ' +
    'with --join (initialVoters: []), and add them with rxraft add';
  return new ConfigError('cluster', text);
}
