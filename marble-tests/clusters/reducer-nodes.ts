/** Nodes of a reducer in this process, on the store, the network and the clock of a test. */
import type { Observable } from 'rxjs';
import { noop } from 'rxjs';
import { onTestFinished } from 'vitest';
import { customReplica } from '../../adapters/node/reducer/custom-replica.js';
import type {
  AppliedEvent,
  StateMachine,
  StateMachineOptions,
} from '../../adapters/state-machine/state-machine.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import type { Store } from '../../adapters/storage/store.js';
import type { Adapters, NodeId, RaftConfig } from '../../lib/index.js';
import { loop, raft } from '../../lib/index.js';

export const levels = ['loop', 'customReplica'] as const;
export type Level = (typeof levels)[number];

interface Devices extends Pick<Adapters<never, never>, 'clock' | 'network'> {
  readonly initialVoters: readonly NodeId[];
  readonly store: Store<never, never>;
  /** Only for a `loop`. */
  readonly limits?: NonNullable<RaftConfig['limits']>;
  /** Only for a `customReplica`. */
  readonly timeoutMs?: number;
  /** Fills `shown`. */
  readonly keepsStates?: boolean;
}

export interface Member<State, Command, Result = unknown> {
  readonly node: { readonly state: State };
  /** Each value of `state$`, with `keepsStates`. */
  readonly shown: State[];
  /** Only in a `loop`. */
  readonly machine?: StateMachine<State, Command, Result, never, never>;
  readonly applied$: Observable<AppliedEvent<State, Command, Result>>;
  readonly dispatch: (command: Command) => Promise<Result>;
  readonly appliedIndex: () => number;
  readonly stop: () => Promise<unknown>;
  /** `isWaiting`: the `loop` has reported that it waits for other nodes. */
  readonly run: { isLeader: boolean; isWaiting: boolean; error?: Error };
}

export class ReducerNodes<State, Command, Result = unknown> {
  readonly members = new Map<NodeId, Member<State, Command, Result>>();
  /** What has ended a node, also one that has started again. */
  readonly errors: Error[] = [];

  /** A concurrent test passes its own `onFinished`. */
  constructor(
    protected readonly level: Level,
    onFinished = onTestFinished,
  ) {
    onFinished(() => this.stop(...this.members.keys()));
  }

  of(id: NodeId): Member<State, Command, Result> {
    const member = this.members.get(id);
    if (member === undefined) throw new Error(`${id} does not run`);
    return member;
  }

  async stop(...ids: NodeId[]): Promise<void> {
    const members = ids.flatMap((id) => this.members.get(id) ?? []);
    for (const id of ids) this.members.delete(id);
    await Promise.all(members.map(({ stop }) => stop()));
  }

  /** Sends a request to each `loop`. Resolves with the first success, which is the leader's. */
  protected askAll<T>(
    request: (machine: StateMachine<State, Command, Result, never, never>) => Promise<T>,
  ): Promise<T> {
    return Promise.any(
      [...this.members.values()].flatMap(({ machine }) => machine ?? []).map(request),
    );
  }

  protected launch(
    id: NodeId,
    program: StateMachineOptions<State, Command, Result, never, never>,
    { initialVoters, store, limits, timeoutMs, keepsStates, ...devices }: Devices,
  ): Member<State, Command, Result> {
    const run: Member<State, Command>['run'] = { isLeader: false, isWaiting: false };
    const error = (cause: unknown): void => {
      Object.assign(run, { isLeader: false, error: cause });
      this.errors.push(cause as Error);
    };
    const shown: State[] = [];
    const onState = { next: (state: State) => void shown.push(state), error };
    if (this.level === 'customReplica') {
      const { reducer, initialState, snapshotEvery, allowReplayDifferences = false } = program;
      const node = customReplica<State, Command, Result>({
        id,
        initialVoters,
        reducer,
        initialState,
        ...(snapshotEvery && { snapshotEvery }),
        allowReplayDifferences,
        store: store as never,
        network: devices.network as never,
        clock: devices.clock,
        ...(timeoutMs && { timeoutMs }),
        onWarning: noop,
      });
      let applied = 0;
      node.started.catch(noop);
      if (keepsStates) node.state$.subscribe(onState);
      node.status$.subscribe({ next: ({ appliedIndex }) => (applied = appliedIndex), error });
      node.isLeader$.subscribe({ next: (isLeader) => (run.isLeader = isLeader), error: noop });
      const { applied$, dispatch } = node;
      const stop = () => node.stop().catch((cause: unknown) => this.errors.push(cause as Error));
      const appliedIndex = (): number => applied;
      this.members.set(id, { node, shown, applied$, dispatch, appliedIndex, stop, run });
      return this.of(id);
    }
    const machine = stateMachine(program);
    if (keepsStates) machine.state$.subscribe(onState);
    const core = raft({
      id,
      ...(initialVoters.length > 0 && { initialVoters }),
      ...store.recovered,
      ...(limits && { limits }),
    });
    const adapters = { ...devices, storage: store.storage, stateMachine: machine.adapter };
    const running = loop(core, adapters).subscribe({
      next: (action) => {
        if (action.type === 'roleChanged') run.isLeader = action.role === 'leader';
        if ('waiting' in action && action.waiting) run.isWaiting = true;
      },
      error,
    });
    this.members.set(id, {
      node: machine,
      machine,
      shown,
      applied$: machine.applied$,
      dispatch: machine.dispatch,
      appliedIndex: () => machine.appliedIndex,
      stop: () => (running.unsubscribe(), store.close()),
      run,
    });
    return this.of(id);
  }
}
