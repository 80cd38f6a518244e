/** Three nodes of a reducer on `loop` or as `customReplica`. All their data is encoded. */
import type { Observable } from 'rxjs';
import { Subject } from 'rxjs';
import { beforeEach, onTestFinished, vi } from 'vitest';
import { clock } from '../../adapters/clock/clock.js';
import { byteCodec, valueCodec } from '../../adapters/codec/index.js';
import { channelNetwork, subjectChannel } from '../../adapters/network/channel/channel-network.js';
import { customReplica } from '../../adapters/node/reducer/custom-replica.js';
import type { AppliedEvent, Reducer } from '../../adapters/state-machine/state-machine.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { MemoryDisk, memoryStore } from '../../adapters/storage/memory-store.js';
import { loop, raft, selectRole } from '../../lib/index.js';
import { outcomeOf } from '../stepped-time.js';

export const levels = ['loop', 'customReplica'] as const;
export type Level = (typeof levels)[number];

export interface Program<State, Command> {
  readonly reducer: Reducer<State, Command, unknown>;
  readonly initialState: State;
  readonly snapshotEvery?: { readonly entries: number };
  readonly allowReplayDifferences?: boolean;
}

export interface Member<State, Command> {
  /** Each value of `state$`. */
  readonly shown: State[];
  readonly applied$: Observable<AppliedEvent<State, Command, unknown>>;
  readonly dispatch: (command: Command) => Promise<unknown>;
  readonly stop: () => unknown;
  readonly run: { isLeader: boolean; error?: Error };
}

export const ids = ['a', 'b', 'c'];

export class Group<State, Command> {
  readonly members = new Map<string, Member<State, Command>>();
  readonly disks = new Map(ids.map((id) => [id, new MemoryDisk<never, never>()]));
  private readonly relay$ = new Subject<string>();

  constructor(
    private readonly level: Level,
    private readonly program: Program<State, Command>,
    changed: Record<string, Partial<Program<State, Command>>> = {},
  ) {
    for (const id of ids) this.start(id, changed[id]);
    onTestFinished(() => this.stop(...ids));
  }

  of(id: string): Member<State, Command> {
    const member = this.members.get(id);
    if (member === undefined) throw new Error(`${id} does not run`);
    return member;
  }

  /** Of the running nodes, the first in the alphabet has the shortest election timeout. */
  start(id: string, changed: Partial<Program<State, Command>> = {}): Member<State, Command> {
    const program = { ...this.program, ...changed };
    const store = memoryStore(this.disks.get(id));
    const codec = (this.level === 'loop' ? valueCodec() : byteCodec) as never;
    const channels = subjectChannel(this.relay$);
    const network = channelNetwork({
      cluster: 'x',
      id,
      commands: codec,
      snapshots: codec,
      channels,
    });
    const timing = clock({ random: () => ids.indexOf(id) / 3 });
    const run: Member<State, Command>['run'] = { isLeader: false };
    const error = (cause: Error): void =>
      void Object.assign(run, { isLeader: false, error: cause });
    const shown: State[] = [];
    const onState = { next: (state: State) => void shown.push(state), error };
    const common = { id, initialVoters: ids };
    if (this.level === 'loop') {
      const { adapter, state$, applied$, dispatch } = stateMachine(program);
      const core = raft({ ...common, ...store.recovered, limits: { trailingEntries: 2 } });
      state$.subscribe(onState);
      const adapters = { clock: timing, storage: store.storage, network, stateMachine: adapter };
      const running = loop(core, adapters as never)
        .pipe(selectRole())
        .subscribe({ next: (role) => (run.isLeader = role === 'leader'), error });
      this.members.set(id, { shown, applied$, dispatch, run, stop: () => running.unsubscribe() });
    } else {
      const devices = { store: store as never, network: network as never, clock: timing };
      const node = customReplica({ ...common, ...program, ...devices, onWarning: () => undefined });
      node.started.catch(() => undefined);
      node.state$.subscribe(onState);
      node.isLeader$.subscribe({ next: (isLeader) => (run.isLeader = isLeader), error });
      const { applied$, dispatch, stop } = node;
      this.members.set(id, { shown, applied$, dispatch, run, stop });
    }
    return this.of(id);
  }

  async stop(...stopped: string[]): Promise<void> {
    const members = stopped.flatMap((id) => this.members.get(id) ?? []);
    for (const id of stopped) this.members.delete(id);
    await outcomeOf(Promise.allSettled(members.map(({ stop }) => Promise.resolve(stop()))));
  }

  async restart(id: string, changed?: Partial<Program<State, Command>>) {
    await this.stop(id);
    const member = this.start(id, changed);
    await pass(2000);
    return member;
  }

  /** Null if there is none for five seconds. */
  async leader(): Promise<string | null> {
    for (let waited = 0; waited < 5000; waited += 50) {
      const found = [...this.members].find(([, { run }]) => run.isLeader);
      if (found !== undefined) return found[0];
      await pass(50);
    }
    return null;
  }

  /** Dispatches at once on the leader. Resolves with the results and the errors. */
  async send(...commands: Command[]): Promise<unknown[]> {
    const id = await this.leader();
    if (id === null) return commands.map(() => new Error('there is no leader'));
    const sent = commands.map((command) =>
      this.of(id)
        .dispatch(command)
        .catch((error: unknown) => error),
    );
    const outcomes = (await outcomeOf(Promise.all(sent))) as unknown[];
    await pass(100);
    return outcomes;
  }

  /** The last state of each node, or the name of the error that has ended it. */
  get states(): unknown[] {
    return [...this.members]
      .sort(([one], [other]) => one.localeCompare(other))
      .map(([, { run, shown }]) => run.error?.name ?? shown.at(-1));
  }
}

export async function pass(ms: number): Promise<void> {
  await vi.advanceTimersByTimeAsync(ms);
}

/** The timers stay fake until the groups of a test have stopped. */
export function withFakeTimers(): void {
  beforeEach(() => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
  });
}
