/** Three nodes of a reducer under fake timers. All their data is encoded. */
import { Subject } from 'rxjs';
import { beforeEach, onTestFinished, vi } from 'vitest';
import { clock } from '../../adapters/clock/clock.js';
import { byteCodec, valueCodec } from '../../adapters/codec/index.js';
import { channelNetwork, subjectChannel } from '../../adapters/network/channel/channel-network.js';
import type { Reducer } from '../../adapters/state-machine/state-machine.js';
import { MemoryDisk, memoryStore } from '../../adapters/storage/memory-store.js';
import type { Level, Member } from '../clusters/reducer-nodes.js';
import { ReducerNodes } from '../clusters/reducer-nodes.js';
import { outcomeOf, pass } from '../stepped-time.js';

export interface Program<State, Command> {
  readonly reducer: Reducer<State, Command, unknown>;
  readonly initialState: State;
  readonly snapshotEvery?: { readonly entries: number };
  readonly allowReplayDifferences?: boolean;
}

export const ids = ['a', 'b', 'c'];

export class Group<State, Command> extends ReducerNodes<State, Command> {
  readonly disks = new Map(ids.map((id) => [id, new MemoryDisk<never, never>()]));
  private readonly relay$ = new Subject<string>();

  constructor(
    level: Level,
    private readonly program: Program<State, Command>,
    changed: Record<string, Partial<Program<State, Command>>> = {},
  ) {
    super(level);
    for (const id of ids) this.start(id, changed[id]);
  }

  /** Of the running nodes, the first in the alphabet has the shortest election timeout. */
  start(id: string, changed: Partial<Program<State, Command>> = {}): Member<State, Command> {
    const codec = (this.level === 'loop' ? valueCodec() : byteCodec) as never;
    const wire = { cluster: 'x', commands: codec, snapshots: codec };
    const program = { ...this.program, ...changed };
    return this.launch(id, program, {
      initialVoters: ids,
      store: memoryStore(this.disks.get(id)),
      network: channelNetwork<never, never>({ ...wire, id, channels: subjectChannel(this.relay$) }),
      clock: clock({ random: () => ids.indexOf(id) / 3 }),
      limits: { trailingEntries: 2 },
      keepsStates: true,
    });
  }

  override async stop(...stopped: string[]): Promise<void> {
    await outcomeOf(super.stop(...stopped));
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

/** The timers stay fake until the groups of a test have stopped. */
export function withFakeTimers(): void {
  beforeEach(() => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
  });
}
