/**
 * Membership changes (§6). The leader completes one change before it starts the next.
 *
 * The leader adds a new node as a non-voter, and makes it a voter when it has caught up. One joint
 * consensus adds and removes all voters of a change. The addresses of the members are logged before
 * the configuration that needs them.
 */
import type { Observable, ObservableInput, SchedulerLike } from 'rxjs';
import {
  catchError,
  defer,
  endWith,
  filter,
  finalize,
  first,
  forkJoin,
  map,
  merge,
  NEVER,
  of,
  ReplaySubject,
  scan,
  startWith,
  switchMap,
  timer,
} from 'rxjs';
import type { ClusterConfig, NodeId } from '../../../../lib/index.js';
import {
  isJointConsensus,
  isMember,
  isVoter,
  toJointConsensus,
  uniqueNodes,
} from '../../../../lib/index.js';
import { sameIds } from '../../../../lib/internal.js';
import { observablePromise } from '../../../clock/internal.js';
import { ChangeRefused, noMajority, NotLeader, OutcomeUnknown, Refused } from '../../../errors.js';
import type { StateMachine } from '../../../state-machine/state-machine.js';
import type { MemberAddress } from '../requests/command-log.js';
import type { CurrentConfig } from '../status.js';
import type { MembershipChange, NodeStatus } from '../protocol.js';
import { hasStarted } from './member-limits.js';
import { checkCluster, checkFormat, checkIdentity } from './newcomer.js';
import type { PromotionOptions, Readiness } from './promotion.js';

export interface MembershipOptions extends Pick<PromotionOptions, 'limits' | 'timing'> {
  readonly id: NodeId;
  readonly stateMachine: Pick<
    StateMachine<unknown, MemberAddress, unknown>,
    'changeConfig' | 'read' | 'dispatch'
  >;
  /** The addresses that the log has. */
  readonly addresses: () => ReadonlyMap<NodeId, string>;
  readonly addressOf: (id: NodeId) => string | undefined;
  /** Asks the node at an address for its status. Null: no answer within a moment. */
  readonly askStatus: (address: string) => Promise<NodeStatus | null>;
  /** The format of the log that a new member must be able to read. Default: any. */
  readonly logFormat?: () => number;
  /** Checks a non-voter before it gets a vote. Default: only the core checks its log. */
  readonly readinessOf?: (id: NodeId) => Observable<Readiness>;
  /** Whether a silent node fails that check. Default false: a network may carry no requests. */
  readonly needsAnswer?: boolean;
  /** Emits the newest configuration at once, and each later one. */
  readonly config$: Observable<CurrentConfig>;
  /** Emits the current leader at once, and each later one. */
  readonly leader$: Observable<NodeId | null>;
  /** Emits the sender of each message. */
  readonly sender$: Observable<NodeId>;
  readonly scheduler?: SchedulerLike;
  /** For one change, in milliseconds. Default 8,000. */
  readonly timeoutMs?: number | undefined;
  /** Between two tries. Default 50. */
  readonly retryDelayMs?: number | undefined;
  /**
   * A voter that sends nothing for this time counts as down. If the leader is the only voter, it
   * waits four times as long. Default 1,500.
   */
  readonly idleTimeoutMs?: number;
}

const noEligibleLeaderText =
  'all remaining voters have priority never: add a node that may lead first';

type Change = (config: ClusterConfig) => ObservableInput<unknown>;

export class MembershipChanger {
  /** The name is null for an automatic change. */
  private current: { readonly name: string | null; readonly end$: Observable<void> } | null = null;
  private deadline = 0;
  /** Errors as soon as this node has lost its role since the change began. */
  private lost$: Observable<never> = NEVER;

  constructor(private readonly options: MembershipOptions) {}

  /**
   * Makes a change, as the leader. Also resolves if the change was made before. A call that repeats
   * the running change waits for that change. Rejects with a ChangeRefused, or as the state machine
   * does.
   */
  async change(change: MembershipChange): Promise<void> {
    return this.runExclusively(nameOf(change), async (config) => {
      if (change.type === 'add') return this.add(change.id, change.address, config);
      if (change.type === 'remove') return this.remove(change.id, config);
      const { logFormat, limits, addressOf } = this.options;
      for (const id of logFormat?.() || limits ? change.voters : []) {
        const address = isVoter(config, id) ? undefined : addressOf(id);
        const status = address === undefined ? null : await this.statusAfterStart(address);
        checkFormat(status, logFormat?.());
        await this.checkSize(status);
      }
      const check = (): Promise<void> => this.checkMajority(change.voters, config);
      return this.makeVoters(change.voters, [], config, check);
    });
  }

  /**
   * Proposes a demotion or a promotion, without retries. The change of an operator waits for it.
   * `change` returns null if there is nothing to do. Rejects unless a majority of the voters,
   * without a demoted one, is up. It awaits no promise, so it also runs in a marble diagram.
   */
  changeAutomatically(change: (config: ClusterConfig) => ClusterConfig | null): Promise<void> {
    return this.runExclusively(null, (config) => {
      const next = change(config);
      if (next === null) return of(null);
      return defer(() => this.checkMajority(next.voters, config)).pipe(
        switchMap(() => this.options.stateMachine.changeConfig(next)),
        switchMap(() => this.completed()),
      );
    });
  }

  private runExclusively(name: string | null, change: Change): Promise<void> {
    const { current } = this;
    if (current?.name === null) {
      const next$ = current.end$.pipe(
        catchError(() => of(null)),
        switchMap(() => this.runExclusively(name, change)),
      );
      return observablePromise(next$);
    }
    if (current?.name === name) return observablePromise(current.end$);
    if (current !== null) {
      const refusal = inProgress(current.name);
      return observablePromise(defer(() => raise(refusal)));
    }
    const end$ = new ReplaySubject<void>(1);
    this.current = { name, end$ };
    // It subscribes first, so the next change finds no current one.
    const release = (): void => void (this.current = null);
    end$.subscribe({ next: release, error: release });
    this.run(change).subscribe(end$);
    return observablePromise(end$);
  }

  private run(change: Change): Observable<void> {
    const { id, leader$, timing } = this.options;
    const { timeoutMs = timing?.scaled(8000) ?? 8000 } = this.options;
    this.deadline = performance.now() + timeoutMs;
    const lost$ = new ReplaySubject<never>(1);
    this.lost$ = lost$;
    const watch = leader$
      .pipe(
        // `leader$` completes with the node.
        endWith(null),
        filter((leader) => leader !== id),
        map((leader) => raise(new NotLeader(leader))),
      )
      .subscribe(lost$);
    return defer(() => this.settled(inProgress('an earlier change'))).pipe(
      switchMap(({ config }) => change(config)),
      map(() => undefined),
      finalize(() => watch.unsubscribe()),
    );
  }

  private async add(id: NodeId, address: string, config: ClusterConfig): Promise<void> {
    const { addressOf, askStatus, logFormat } = this.options;
    const isOther = isMember(config, id) && addressOf(id) !== address;
    // A node can have several addresses.
    if (isOther && (await askStatus(address))?.id !== id) {
      const text = `${id} is a member at ${addressOf(id)}: remove it first, or choose another id`;
      throw new ChangeRefused('idTaken', text);
    }
    if (isVoter(config, id)) return;
    const other = uniqueNodes(config).find((each) => each !== id && addressOf(each) === address);
    if (other !== undefined) throw new ChangeRefused('addressTaken', `${address} is ${other}`);
    const status = await this.statusAfterStart(address);
    checkIdentity(status, id, address);
    checkFormat(status, logFormat?.());
    checkCluster(status, config);
    await this.checkSize(status);
    const voters = [...config.voters, id];
    await this.checkMajority(voters, config, id);
    await this.recordAddresses(config, [id, address]);
    const waiting = config.nonVoters.filter((each) => each !== id);
    // An upgrade of the log may have been applied meanwhile.
    await this.makeVoters(voters, waiting, config, () => checkFormat(status, logFormat?.()));
  }

  private async remove(id: NodeId, config: ClusterConfig): Promise<void> {
    if (!isMember(config, id)) {
      // A removed node keeps its address until the next change, so a repeated removal succeeds.
      if (this.options.addresses().has(id)) return;
      const members = uniqueNodes(config).join(', ');
      throw new ChangeRefused('unknownNode', `${id} is not a member: the members are ${members}`);
    }
    const voters = config.voters.filter((each) => each !== id);
    if (voters.length === 0) {
      throw new ChangeRefused('lastVoter', `${id} is the last voter: add another node first`);
    }
    if (isVoter(config, id)) await this.checkMajority(voters, config);
    await this.recordAddresses(config);
    await this.makeVoters(
      voters,
      config.nonVoters.filter((each) => each !== id),
      config,
    );
  }

  /**
   * `waiting`: other non-voters, which stay members. `check` runs after the joining nodes were
   * added as non-voters, because only members get heartbeats to answer.
   */
  private async makeVoters(
    voters: readonly NodeId[],
    waiting: readonly NodeId[],
    config: ClusterConfig,
    check: () => Promise<void> | void = () => undefined,
  ): Promise<void> {
    const joining = voters.filter((id) => !config.voters.includes(id));
    const leaving = config.voters.filter((id) => !voters.includes(id));
    const who = joining.join(', ');
    const nonVoters = [...waiting, ...joining];
    if (!sameIds(config.nonVoters, nonVoters)) {
      await this.propose(who, (from) => ({ ...from, nonVoters }));
    }
    if (joining.length + leaving.length === 0) return;
    await check();
    if (joining.length > 0) {
      await this.awaitReadiness(joining);
      // The wait can take seconds.
      await check();
    }
    await this.propose(who, (from) => toJointConsensus(from, joining, leaving));
    await this.completed();
  }

  /** Waits until all of these non-voters have applied the log. */
  private async awaitReadiness(ids: readonly NodeId[]): Promise<void> {
    const { readinessOf, needsAnswer = false, retryDelayMs = 50, scheduler } = this.options;
    if (readinessOf === undefined) return;
    for (;;) {
      const all = await this.whileLeading(forkJoin(ids.map((id) => readinessOf(id))));
      for (const each of all) if (each.type === 'tooSmall') throw tooSmall(each.text);
      if (performance.now() >= this.deadline) throw notCaughtUp(ids.join(', '));
      if (all.every(({ type }) => type === 'ready' || (type === 'silent' && !needsAnswer))) return;
      await this.whileLeading(timer(retryDelayMs, scheduler));
    }
  }

  /** Waits while the node opens its store, because it knows its limit only afterwards. */
  private async statusAfterStart(address: string): Promise<NodeStatus | null> {
    const { askStatus, limits, retryDelayMs = 50, scheduler } = this.options;
    for (;;) {
      const status = await askStatus(address);
      if (!limits || !status?.health?.isLoading || hasStarted(status)) return status;
      if (performance.now() >= this.deadline) throw notCaughtUp(status.id);
      await this.whileLeading(timer(retryDelayMs, scheduler));
    }
  }

  /** Refuses a node before it gets data that would fill its disk or its memory. */
  private async checkSize(status: NodeStatus | null): Promise<void> {
    const text = status && (await this.options.limits?.refusalOf(status));
    if (text) throw tooSmall(text);
  }

  /**
   * A majority of the new voters must be up, or the change could never be completed. `known`: a
   * node that has just answered.
   */
  private checkMajority(
    voters: readonly NodeId[],
    config: ClusterConfig,
    known?: NodeId,
  ): Promise<void> {
    const { id, stateMachine, sender$, timing } = this.options;
    const { idleTimeoutMs = timing?.scaled(1500) ?? 1500 } = this.options;
    let silent = voters;
    const enough$ = sender$.pipe(
      startWith(id, known),
      scan((left, from) => left.filter((each) => each !== from), voters),
      filter((left) => (silent = left).length < voters.length / 2),
      map(() => undefined),
    );
    // If the leader is the only voter, a read sends no heartbeat: wait for the next regular one.
    const isAlone = config.voters.length === 1;
    const late$ = timer(isAlone ? 4 * idleTimeoutMs : idleTimeoutMs, this.options.scheduler).pipe(
      map(() => raise(noMajority(voters, silent))),
    );
    const enough = this.whileLeading(merge(enough$, late$));
    // A read sends a heartbeat now instead of at the next interval.
    stateMachine.read().catch(() => undefined);
    return enough;
  }

  /** Logs the addresses of all members and of a new one, and removes those of former members. */
  private async recordAddresses(
    config: ClusterConfig,
    ...joining: readonly (readonly [NodeId, string])[]
  ): Promise<void> {
    const { stateMachine, addressOf } = this.options;
    const wanted = new Map<NodeId, string>(joining);
    for (const id of uniqueNodes(config)) {
      const address = wanted.get(id) ?? addressOf(id);
      if (address !== undefined) wanted.set(id, address);
    }
    const addresses = this.options.addresses();
    const gone = [...addresses.keys()].filter((id) => !wanted.has(id));
    const changed = [...wanted].filter(([id, address]) => addresses.get(id) !== address);
    const entries = [...gone.map((id) => [id, null] as const), ...changed];
    await Promise.all(entries.map(([id, address]) => stateMachine.dispatch({ id, address })));
  }

  /** Proposes a configuration until the log takes it. */
  private async propose(
    who: string,
    change: (config: ClusterConfig) => ClusterConfig,
  ): Promise<void> {
    for (;;) {
      const { config } = await this.settled();
      try {
        await this.options.stateMachine.changeConfig(change(config));
        return;
      } catch (error) {
        if (!(error instanceof Refused)) throw error;
        if (error.reason === 'noTarget') throw new ChangeRefused('lastVoter', noEligibleLeaderText);
        const refusal = error.reason === 'notCaughtUp' ? notCaughtUp(who) : notTaken(error.reason);
        if (performance.now() >= this.deadline) throw refusal;
        await this.whileLeading(timer(this.options.retryDelayMs ?? 50, this.options.scheduler));
      }
    }
  }

  /** The first value, while this node leads. */
  private whileLeading<T>(value$: Observable<T>): Promise<T> {
    return observablePromise(merge(this.lost$, value$).pipe(first()));
  }

  /** The current configuration when it is committed and no change is in progress. */
  private settled(
    late: Error = new OutcomeUnknown('the change was not decided in time'),
  ): Promise<CurrentConfig> {
    const late$ = timer(Math.max(0, this.deadline - performance.now()), this.options.scheduler);
    return this.whileLeading(
      merge(
        this.options.config$.pipe(
          filter(({ isCommitted, config }) => isCommitted && !isJointConsensus(config)),
        ),
        late$.pipe(map(() => raise(late))),
      ),
    );
  }

  /**
   * Waits as `settled` does, for a change that is in the log. Rejects with OutcomeUnknown if the
   * leadership ends, because the next leader may complete the change.
   */
  private completed(): Promise<unknown> {
    const lost = new OutcomeUnknown('the leadership ended before the change was complete');
    const { lost$ } = this;
    this.lost$ = lost$.pipe(catchError(() => raise(lost)));
    return this.settled();
  }
}

function nameOf(change: MembershipChange): string {
  switch (change.type) {
    case 'add':
      return `add ${change.id} at ${change.address}`;
    case 'remove':
      return `remove ${change.id}`;
    case 'changeVoters':
      return `a change to the voters ${JSON.stringify([...change.voters].sort())}`;
  }
}

function raise(error: Error): never {
  throw error;
}

function inProgress(what: string): ChangeRefused {
  return new ChangeRefused('changeInProgress', `${what} is in progress: try again when it is over`);
}

function notTaken(reason: Refused['reason']): ChangeRefused {
  if (reason === 'changeInProgress') return inProgress('an earlier change');
  const text = `the change was not logged in time (${reason}): try again later`;
  return new ChangeRefused('changeInProgress', text);
}

/** Clients of 0.8 could not decode a new reason. */
function tooSmall(text: string): ChangeRefused {
  return new ChangeRefused('wrongNode', text);
}

function notCaughtUp(who: string): ChangeRefused {
  const text = `${who} must catch up as a non-voter first. No voter was removed: try again later`;
  return new ChangeRefused('notCaughtUp', text);
}
