/** Three nodes on a store and a network of `parts.ts`, each in a `loop` or a `customReplica`. */
import { pipe, tap } from 'rxjs';
import { onTestFinished, vi } from 'vitest';
import { clock } from '../../../adapters/clock/clock.js';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import type { StateMachineOptions } from '../../../adapters/state-machine/state-machine.js';
import { stateMachine } from '../../../adapters/state-machine/state-machine.js';
import { RequestError } from '../../../adapters/errors.js';
import type { ClusterConfig } from '../../../lib/index.js';
import { clusterOf, loop, raft } from '../../../lib/index.js';
import type { AnyStore, Connect, Open } from './parts.js';

export type Id = 'a' | 'b' | 'c';

export type Program<State, Command = number> = (
  store: AnyStore,
) => StateMachineOptions<State, Command, null, never, never>;

interface Running<State, Command> {
  readonly state: () => State;
  /** Only in a `loop`. */
  readonly changeConfig?: (config: ClusterConfig) => Promise<unknown>;
  readonly hasLeader: () => boolean;
  readonly dispatch: (command: Command) => Promise<unknown>;
  readonly stop: () => Promise<unknown>;
}

const times = { electionTimeoutMs: { minimum: 150, jitter: 150 }, heartbeatMs: 50 };

export class Trio<State, Command = number> {
  /** The nodes that a snapshot has reached over the network. */
  readonly installed = new Set<Id>();
  readonly errors: unknown[] = [];
  private readonly running = new Map<Id, Running<State, Command>>();
  private readonly places: Record<Id, Open>;

  constructor(
    private readonly host: 'loop' | 'customReplica',
    newPlace: () => Open,
    private readonly connect: Connect,
    private readonly program: Program<State, Command>,
    /** A concurrent test passes its own. */
    onFinished = onTestFinished,
  ) {
    this.places = { a: newPlace(), b: newPlace(), c: newPlace() };
    onFinished(() => this.stop(...this.running.keys()));
  }

  async start(...ids: Id[]): Promise<void> {
    for (const id of ids) this.running.set(id, this.run(id, await this.places[id]()));
  }

  /** A new cluster needs all its voters. This one stops when there is a leader. */
  async found(late: Id): Promise<void> {
    await this.start('a', 'b', 'c');
    await vi.waitUntil(() => this.running.get(late)?.hasLeader(), { timeout: 60_000 });
    await this.stop(late);
  }

  /** The running nodes are the voters. */
  async addLearner(id: Id): Promise<void> {
    const voters = [...this.running.values()];
    const config = { ...clusterOf([...this.running.keys()]), nonVoters: [id] };
    this.running.set(id, this.run(id, await this.places[id](), []));
    const add = () => Promise.any(voters.flatMap((node) => node.changeConfig?.(config) ?? []));
    await vi.waitFor(add, { timeout: 60_000 });
  }

  async stop(...ids: Id[]): Promise<void> {
    await Promise.all(ids.map(async (id) => this.running.get(id)?.stop()));
    for (const id of ids) this.running.delete(id);
  }

  /** Has each command applied at least once, by the node that leads. */
  async dispatch(commands: readonly Command[]): Promise<void> {
    for (const command of commands) {
      const tries = () =>
        Promise.any([...this.running.values()].map((node) => node.dispatch(command)));
      await vi.waitUntil(
        () =>
          tries().then(
            () => true,
            (error: unknown) => this.mayRetry(error as AggregateError),
          ),
        { timeout: 60_000, interval: 20 },
      );
    }
  }

  states(): State[] {
    this.rethrow();
    return [...this.running.values()].map(({ state }) => state());
  }

  private mayRetry({ errors }: AggregateError): false {
    this.rethrow();
    const other: unknown = errors.find(
      (each) => !(each instanceof RequestError) || each.outcome === 'failed',
    );
    if (other !== undefined) throw other as Error;
    return false;
  }

  private rethrow(): void {
    if (this.errors.length > 0) throw this.errors[0];
  }

  private run(id: Id, store: AnyStore, initialVoters = ['a', 'b', 'c']): Running<State, Command> {
    const error = (cause: unknown) => this.errors.push(cause);
    const network = pipe(
      this.connect(id, store),
      tap(({ type }) => type === 'snapshotReceived' && this.installed.add(id)),
    );
    const options = { snapshotEvery: { entries: 5 }, ...this.program(store) };
    if (this.host === 'customReplica') {
      const { reducer, initialState, snapshotEvery } = options;
      const node = customReplica({
        id,
        initialVoters,
        reducer,
        initialState,
        snapshotEvery,
        store: store as never,
        network: network as never,
        clock: clock(times),
        timeoutMs: 500,
        onWarning: () => undefined,
      });
      let applied = 0;
      node.status$.subscribe({ next: ({ appliedIndex }) => (applied = appliedIndex), error });
      return {
        hasLeader: () => applied > 1,
        state: () => node.state,
        dispatch: node.dispatch,
        stop: () => node.stop().catch(error),
      };
    }
    const machine = stateMachine(options);
    const adapters = {
      clock: clock(times),
      storage: store.storage,
      network,
      stateMachine: machine.adapter,
    };
    const subscription = loop(
      raft({ id, ...(initialVoters.length > 0 && { initialVoters }), ...store.recovered }),
      adapters,
    ).subscribe({
      error,
    });
    return {
      state: () => machine.state,
      hasLeader: () => machine.appliedIndex > 1,
      dispatch: machine.dispatch,
      changeConfig: machine.changeConfig,
      stop: () => (subscription.unsubscribe(), store.close()),
    };
  }
}

export const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from }, (_, at) => from + at);
