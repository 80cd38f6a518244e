/** Three nodes on a store and a network of `parts.ts`, each in a `loop` or a `customReplica`. */
import { pipe, tap } from 'rxjs';
import type { onTestFinished } from 'vitest';
import { vi } from 'vitest';
import { clock } from '../../../adapters/clock/clock.js';
import type { StateMachineOptions } from '../../../adapters/state-machine/state-machine.js';
import { RequestError } from '../../../adapters/errors.js';
import { clusterOf } from '../../../lib/index.js';
import type { Level } from '../reducer-nodes.js';
import { ReducerNodes } from '../reducer-nodes.js';
import type { AnyStore, Connect, Open } from './parts.js';

export type Id = 'a' | 'b' | 'c';

export type Program<State, Command = number> = (
  store: AnyStore,
) => StateMachineOptions<State, Command, null, never, never>;

const times = { electionTimeoutMs: { minimum: 150, jitter: 150 }, heartbeatMs: 50 };

export class Trio<State, Command = number> extends ReducerNodes<State, Command, null> {
  /** The nodes that a snapshot has reached over the network. */
  readonly installed = new Set<Id>();
  private readonly places: Record<Id, Open>;

  constructor(
    level: Level,
    newPlace: () => Open,
    private readonly connect: Connect,
    private readonly program: Program<State, Command>,
    onFinished?: typeof onTestFinished,
  ) {
    super(level, onFinished);
    this.places = { a: newPlace(), b: newPlace(), c: newPlace() };
  }

  async start(...ids: Id[]): Promise<void> {
    for (const id of ids) await this.run(id, ['a', 'b', 'c']);
  }

  /** A new cluster needs all its voters. This one stops when there is a leader. */
  async found(late: Id): Promise<void> {
    await this.start('a', 'b', 'c');
    await vi.waitUntil(() => this.of(late).appliedIndex() > 1, { timeout: 60_000 });
    await this.stop(late);
  }

  /** The running nodes are the voters. */
  async addLearner(id: Id): Promise<void> {
    const config = { ...clusterOf([...this.members.keys()]), nonVoters: [id] };
    await this.run(id, []);
    const add = () => this.askAll((machine) => machine.changeConfig(config));
    await vi.waitFor(add, { timeout: 60_000 });
  }

  /** Has each command applied at least once, by the node that leads. */
  async dispatch(commands: readonly Command[]): Promise<void> {
    for (const command of commands) {
      const tries = () =>
        Promise.any([...this.members.values()].map((node) => node.dispatch(command)));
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
    return [...this.members.values()].map(({ node }) => node.state);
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
    const [first] = this.errors;
    if (first !== undefined) throw first;
  }

  private async run(id: Id, initialVoters: readonly Id[]): Promise<void> {
    const store = await this.places[id]();
    const network = pipe(
      this.connect(id, store),
      tap(({ type }) => type === 'snapshotReceived' && this.installed.add(id)),
    );
    const program = { snapshotEvery: { entries: 5 }, ...this.program(store) };
    this.launch(id, program, {
      initialVoters,
      store,
      network,
      clock: clock(times),
      timeoutMs: 500,
    });
  }
}

export const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from }, (_, at) => from + at);
