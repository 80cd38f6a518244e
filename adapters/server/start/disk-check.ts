/**
 * Decides when a node may take part with the disk that it has.
 *
 * A node whose disk was lost, or replaced by an older copy, does not know its votes and the entries
 * that it acknowledged. It could help to elect a second leader in a term, or a leader without
 * committed entries. So the consensus core does not start before one of these rules applies.
 *
 * 1. The disk is empty, and each other initial voter has since reported the term 0. So there was no
 *    candidate that this node could have voted for. A new cluster therefore begins when all its
 *    nodes have run, and from then on needs a majority.
 * 2. The leader has committed a new entry, the barrier, without this node, and has made the node a
 *    non-voter: see `replica/rejoin.ts`. The node starts in the leader's term. A candidate with an
 *    older configuration may still count its vote. So this node votes only for nodes that have the
 *    barrier (`lostPosition`): they have all committed entries. A candidate that has an old vote of
 *    this node lacks the barrier, and can't win, because a majority of the other nodes has it.
 * 3. The disk has data, and no node that answers knows it as an older copy: see `KnownDisks`. If it
 *    lacks an entry that it has committed as the leader, it votes only for nodes that have that.
 *    It does not wait for nodes that are down, because any majority must be able to start.
 *    But a folder that may be a copy waits for rule 2, or for all voters: see `CopyCheck`.
 */
import type { Observable } from 'rxjs';
import {
  defer,
  endWith,
  filter,
  firstValueFrom,
  ignoreElements,
  interval,
  map,
  merge,
  repeat,
  take,
  takeUntil,
  timer,
} from 'rxjs';
import type { ClusterConfig } from '../../../lib/cluster-config.js';
import { uniqueNodes } from '../../../lib/cluster-config.js';
import { lastIndex } from '../../../lib/entries.js';
import type { LogIndex, LogPosition, NodeId, Term } from '../../../lib/position.js';
import { origin } from '../../../lib/position.js';
import type { NodeAnswer } from '../../replica/protocol.js';
import type { Failure } from '../../rpc/protocol.js';
import type { Batch } from '../../replica/unloading.js';
import type { DiskStore } from '../../storage/disk/disk-store.js';
import { StoreError } from '../../storage/disk/disk-store.js';
import { CopyCheck } from './copy-check.js';
import type { Peer, StartExchangeOptions } from './start-exchange.js';
import { answerTimeoutMs, StartExchange } from './start-exchange.js';

type Store = DiskStore<Batch>;

export interface DiskCheckOptions extends StartExchangeOptions {
  /** Of the store, or those of a new cluster if it is empty. */
  readonly initialVoters: () => readonly NodeId[];
  readonly openStore: () => Promise<Store>;
  /** Asks the known nodes for the addresses of others. */
  readonly findNodes: () => Promise<void>;
  /** The index of each entry that is applied. */
  readonly applied$: Observable<LogIndex>;
  /** The newest configuration. Empty until the node takes part. */
  readonly config: () => ClusterConfig;
  readonly stop$: Observable<unknown>;
  readonly onEvent: (event: DiskEvent) => void;
}

export type DiskEvent =
  /**
   * The disk is empty, or an older copy. The node waits for these initial voters of a new cluster,
   * or, if there are none, for the leader of the others.
   */
  | { readonly type: 'waitingForNodes'; readonly missing: readonly NodeId[] }
  /** The folder may be a copy. The node waits for these voters, which may know a newer state. */
  | { readonly type: 'copyUnconfirmed'; readonly missing: readonly NodeId[] }
  /** The disk was empty, or an older copy. The node gets all entries up to this one again. */
  | { readonly type: 'diskReplaced'; readonly wasEmpty: boolean; readonly index: LogIndex }
  /** The node has all entries up to this one, and is a voter. */
  | { readonly type: 'diskCaughtUp'; readonly index: LogIndex };

/** A `lostPosition`: the disk must be opened again with it. */
type Decision = 'takePart' | LogPosition;

/** The longest wait for a node that still reads its disk, which may hang. */
const loadingTimeoutMs = 10_000;

const barrierTimeoutMs = 2000;

/** The pause between two rounds of questions grows by the minimum with each round. */
const retryDelayMs = { minimum: 50, maximum: 500 };

/** A node that has waited for this long reports it. */
const reportAfterMs = 3000;

/** How often a node that can't be a candidate sends its address to the others. */
const announceMs = 1000;

export class DiskCheck {
  readonly exchange: StartExchange;
  /** Rule 2 applies, whatever the others know about the disk. */
  private hasBarrier = false;
  private reported: DiskEvent['type'] | null = null;

  constructor(private readonly options: DiskCheckOptions) {
    this.exchange = new StartExchange(options);
  }

  /**
   * Resolves with the open store when the node may take part, or with null if `stop$` emits first.
   * Rejects with a StoreError, and with a ConfigError if another node with this id runs.
   */
  async open(): Promise<Store | null> {
    for (;;) {
      const store = await this.options.openStore();
      let takesPart = false;
      try {
        const decision = await this.decide(store);
        if (decision === null) return null;
        if (decision === 'takePart') await store.saveIdentity();
        else await store.setLostPosition(decision);
        takesPart = decision === 'takePart';
      } finally {
        if (!takesPart) await store.close();
      }
      if (!takesPart) continue;
      this.watchProgress(store);
      return store;
    }
  }

  /**
   * After a barrier, drops what that node had acknowledged: an older rxraft would otherwise request
   * barriers without end.
   */
  onBarrierAnswer(id: NodeId, answer: NodeAnswer | Failure): void {
    if (answer.type === 'barrier') this.exchange.disks.onBarrier(id);
  }

  private async decide(store: Store): Promise<Decision | null> {
    const { currentTerm: term, generation, entries, lostPosition = origin } = store.recovered;
    // A node with a `lostPosition` votes as if it had the entries up to there.
    const index = Math.max(entries === null ? 0 : lastIndex(entries), lostPosition.index);
    this.exchange.stored = { term, generation, lastIndex: index };
    const config = entries?.configs.at(-1)?.config ?? store.recovered.snapshot?.config;
    this.exchange.disks.store = store;
    if (config) this.exchange.disks.dropNonMembers(uniqueNodes(config));
    const copyCheck = new CopyCheck(this.otherVoters(config), this.exchange.stored);
    const begin = performance.now();
    let isCopy = !this.hasBarrier && (await store.isCopy());
    let isLost = term === 0 || store.isOutdated;
    const askAll = async (): Promise<Decision | null> => {
      const { ownDisk, lostDisk } = answerTimeoutMs;
      const mayBeLost = isLost || isCopy;
      const [peers] = await Promise.all([
        this.exchange.askOthers(mayBeLost ? lostDisk : ownDisk),
        // Members may have changed: this node refuses the messages of those that it does not know.
        mayBeLost ? this.options.findNodes() : null,
      ]);
      if (!isLost && !this.hasBarrier && peers.some(({ isOutdated }) => isOutdated)) {
        isLost = true;
        // After a restart, its generation would look like a new one.
        await store.setLostPosition(origin);
      }
      if (!isCopy && !this.hasBarrier && peers.some(({ mayBeCopy }) => mayBeCopy)) {
        isCopy = true;
        await store.markAsCopy();
      }
      if (!isLost && !(isCopy && copyCheck.mustWait(peers))) {
        const mustWait =
          this.exchange.isPeerLoading && performance.now() - begin < loadingTimeoutMs;
        return mustWait ? null : (this.missingCommit(peers) ?? 'takePart');
      }
      const mayBeNew = term === 0 && !store.isOutdated;
      if (mayBeNew && this.isNewCluster(peers)) return 'takePart';
      const unusedTerm = mayBeNew ? this.unusedTerm(peers) : null;
      if (unusedTerm !== null) return { term: unusedTerm, index: 0 };
      const barrier = await this.barrier(peers);
      this.hasBarrier = barrier !== null;
      if (barrier === null && performance.now() - begin > reportAfterMs) {
        this.reportWaiting(peers, isLost ? [] : copyCheck.silentVoters);
      }
      return barrier;
    };
    const { minimum, maximum } = retryDelayMs;
    const decision$ = defer(askAll).pipe(
      repeat({ delay: (round) => timer(Math.min(round * minimum, maximum)) }),
      filter((decision) => decision !== null),
      take(1),
    );
    const stopped$ = this.options.stop$.pipe(map(() => null));
    return firstValueFrom(merge(stopped$, decision$));
  }

  private watchProgress({ recovered: { lostPosition }, setLostPosition }: Store): void {
    const { id, applied$, config, onEvent, others, stop$ } = this.options;
    let isBehind = lostPosition !== undefined;
    // A node that can't be a candidate opens no connections, so it announces its address.
    const mustAnnounce = (): boolean => isBehind || config().nonVoters.includes(id);
    const end$ = merge(applied$.pipe(ignoreElements(), endWith(null)), stop$);
    const announcing$ = interval(announceMs).pipe(filter(mustAnnounce), takeUntil(end$));
    announcing$.subscribe(() => {
      for (const address of others().keys()) void this.exchange.announce(address);
    });
    // If that fails, the next start tries it again.
    const removeMark = (): void => void setLostPosition(null).catch(() => undefined);
    if (lostPosition === undefined) return removeMark();
    const { index } = lostPosition;
    // `newVoters` is not enough: a joint consensus still needs a majority without this node.
    const isDone = (applied: LogIndex): boolean => applied >= index && config().voters.includes(id);
    applied$.pipe(filter(isDone), take(1)).subscribe(() => {
      isBehind = false;
      onEvent({ type: 'diskCaughtUp', index });
      removeMark();
    });
  }

  private otherVoters(config: ClusterConfig | undefined): readonly NodeId[] {
    const { id, initialVoters } = this.options;
    const voters = config ? uniqueNodes({ ...config, nonVoters: [] }) : initialVoters();
    return voters.filter((voter) => voter !== id);
  }

  /** Each leader must have a committed entry anyway (§5.4), so this prevents no election. */
  private missingCommit(peers: readonly Peer[]): LogPosition | null {
    const [last] = peers.flatMap(({ missing }) => missing ?? []).sort((a, b) => b.index - a.index);
    if (last === undefined) return null;
    this.options.onEvent({ type: 'diskReplaced', wasEmpty: false, index: last.index });
    return last;
  }

  /** No node that this one knows can have voted before. */
  private isNewCluster(peers: readonly Peer[]): boolean {
    const { initialVoters } = this.options;
    const isUnused = ({ id, term }: Peer): boolean =>
      term === 0 || this.exchange.nodesAtTermZero.has(id);
    return initialVoters().length > 0 && this.missing.length === 0 && peers.every(isUnused);
  }

  /**
   * If the nodes of a new cluster were stopped during their first election, some have voted, but no
   * log has an entry. Returns a term for which none can have voted yet, or null.
   */
  private unusedTerm(peers: readonly Peer[]): Term | null {
    const { id, initialVoters } = this.options;
    const voters = initialVoters();
    const isThere = (voter: NodeId): boolean =>
      voter === id || peers.some((peer) => peer.id === voter);
    const isNew = voters.length > 0 && voters.every(isThere);
    if (!isNew || peers.some(({ lastIndex }) => lastIndex > 0)) return null;
    return Math.max(...peers.map(({ term }) => term)) + 1;
  }

  /** The other initial voters that have not reported term 0. */
  private get missing(): readonly NodeId[] {
    const { id, initialVoters } = this.options;
    return initialVoters().filter(
      (voter) => voter !== id && !this.exchange.nodesAtTermZero.has(voter),
    );
  }

  /** Each node forwards the request to the leader. The first answer counts. */
  private async barrier(peers: readonly Peer[]): Promise<LogPosition | null> {
    const { id, ask, onEvent } = this.options;
    const answers = peers
      .filter(({ term }) => term > 0)
      .map(async ({ address }) => {
        const answer = await ask(address, { type: 'barrier', id }, barrierTimeoutMs);
        if ('type' in answer && answer.type === 'barrier') return answer;
        throw new Error('no leader');
      });
    const barrier = await Promise.any(answers).catch(() => null);
    if (barrier?.isMember === true) {
      const { index } = barrier;
      onEvent({ type: 'diskReplaced', wasEmpty: this.exchange.stored?.term === 0, index });
    }
    return barrier;
  }

  /** `silent`: the voters that a copy waits for. */
  private reportWaiting(peers: readonly Peer[], silent: readonly NodeId[]): void {
    const isNew = this.exchange.stored?.term === 0 && peers.every(({ term }) => term === 0);
    const event: DiskEvent =
      silent.length > 0
        ? { type: 'copyUnconfirmed', missing: silent }
        : { type: 'waitingForNodes', missing: isNew ? this.missing : [] };
    if (event.type !== this.reported) this.options.onEvent(event);
    this.reported = event.type;
  }
}

/** Adds to the error of a damaged folder that the node can get its data from the others. */
export function withHint(error: unknown, folder: string): unknown {
  if (!(error instanceof StoreError)) return error;
  const { reason, location } = error;
  if (reason !== 'damaged' && reason !== 'missing' && reason !== 'gap') return error;
  const text =
    `data is damaged or missing. If other nodes have it, run "rxraft resync --data ${folder}", ` +
    'and start this node again. Otherwise restore a backup';
  return new StoreError(reason, location, text, { cause: error });
}
