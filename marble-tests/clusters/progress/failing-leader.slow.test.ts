/** Three loops in virtual time. The preferred node a is elected, and then fails or stops. */
import type { Subscription } from 'rxjs';
import { identity, map, merge, Observable, pipe, Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { clock } from '../../../adapters/clock/clock.js';
import { latency, memoryNetwork } from '../../../adapters/network/memory-network.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import type { ClockInput, Input, NodeId, StateMachineInput } from '../../../lib/index.js';
import { loop, raft } from '../../../lib/index.js';
import { Frames } from './frames.js';

const ids = ['a', 'b', 'c'];
const minuteMs = 60_000;

/** How long a leads before it fails. In a busy cluster, it sends 2,000 calls in that time. */
const leadMs = 20_000;

interface Options {
  /** Default: no commands. */
  readonly commandEveryMs?: number;
  /** The clock's inputs lose their `ClockGap`. */
  readonly copiesInputs?: boolean;
  /** Default 2. */
  readonly priority?: number;
}

class Cluster {
  readonly time = new Frames();
  readonly elections: { readonly id: NodeId; readonly atMs: number }[] = [];
  readonly timeoutsMs: Record<NodeId, number> = { a: 400, b: 400, c: 400 };
  /** Called when a is elected. */
  onPreferred = (): void => undefined;
  private readonly request$ = new Subject<StateMachineInput<number>>();
  private readonly priority$ = new Subject<StateMachineInput<number>>();
  private readonly random = Random.of(1);
  private readonly disks = new Map(ids.map((id) => [id, new MemoryDisk<number>()]));
  private readonly running = new Map<NodeId, Subscription>();
  private readonly network = memoryNetwork<number>({
    link: () => latency({ minimumMs: 1, scheduler: this.time }),
  });
  private frozenUntilMs = 0;

  constructor(private readonly options: Options = {}) {
    for (const id of ids) this.start(id);
    const { commandEveryMs } = options;
    const propose = (): void => {
      this.request$.next({ type: 'proposed', proposal: 0, commands: [1] });
      if (commandEveryMs !== undefined) this.after(commandEveryMs, propose);
    };
    propose();
  }

  get leader(): NodeId | undefined {
    return this.elections.at(-1)?.id;
  }

  after(ms: number, step: () => void): void {
    this.time.at(this.time.now() + ms, step);
  }

  run(ms: number): void {
    this.time.runUntil(this.time.now() + ms);
  }

  /** The node is down for two seconds, and keeps only its disk. */
  restart(id: NodeId): void {
    this.running.get(id)?.unsubscribe();
    this.after(2000, () => this.start(id));
  }

  /** The leader a hands over before it restarts. A replica also lowers its priority. */
  deploy(lowersPriority: boolean): void {
    if (lowersPriority) this.priority$.next({ type: 'priorityChanged', priority: 0 });
    this.request$.next({ type: 'transferLeadership', proposal: 0, target: null });
    this.after(30, () => this.restart('a'));
  }

  /** The node a handles no input for ten seconds, which is beyond the patience of the others. */
  freeze(): void {
    this.frozenUntilMs = this.time.now() + 10_000;
  }

  private start(id: NodeId): void {
    const { time: scheduler, options } = this;
    const { recovered, storage } = memoryStore(this.disks.get(id), { writeMs: () => 2, scheduler });
    const priority = id === 'a' ? (options.priority ?? 2) : 1;
    const core = raft<number>({ id, initialVoters: ids, priority, ...recovered });
    const electionTimeoutMs = this.timeoutsMs[id] ?? 0;
    const action$ = loop(id === 'a' ? pipe((input$) => this.thawed(input$), core) : core, {
      clock: pipe(
        clock({ scheduler, electionTimeoutMs, random: () => this.random.next() }),
        options.copiesInputs ? map((input: ClockInput) => ({ ...input })) : identity,
      ),
      storage,
      network: this.network.node(id),
      stateMachine: () => (id === 'a' ? merge(this.request$, this.priority$) : this.request$),
    });
    const running = action$.subscribe((action) => {
      if (action.type !== 'roleChanged' || action.role !== 'leader') return;
      this.elections.push({ id, atMs: scheduler.now() });
      if (id === 'a') this.onPreferred();
    });
    this.running.set(id, running);
  }

  private thawed(input$: Observable<Input<number>>): Observable<Input<number>> {
    return new Observable((subscriber) =>
      input$.subscribe((input) => {
        if (this.time.now() > this.frozenUntilMs) subscriber.next(input);
        else this.time.at(this.frozenUntilMs, () => subscriber.next(input));
      }),
    );
  }
}

const faults: Record<string, (cluster: Cluster) => void> = {
  crashes: (cluster) => {
    cluster.onPreferred = () => cluster.after(leadMs, () => cluster.restart('a'));
  },
  freezes: (cluster) => {
    cluster.onPreferred = () => cluster.after(leadMs, () => cluster.freeze());
  },
  'has a longer timeout': (cluster) => {
    cluster.timeoutsMs['a'] = 6000;
    cluster.restart('a');
  },
};

/** The number of times that a is elected in each span of five minutes. */
function triesOf(fault: string, options?: Options): number[] {
  const cluster = new Cluster(options);
  faults[fault]?.(cluster);
  return [1, 2, 3].map(() => {
    cluster.run(5 * minuteMs);
    return cluster.elections.splice(0).filter(({ id }) => id === 'a').length;
  });
}

describe('a preferred node is tried ever more rarely, but still tried,', () => {
  it.each<[string, string, Options]>([
    ['crashes', 'an idle cluster', {}],
    ['crashes', 'a busy cluster', { commandEveryMs: 20 }],
    ['crashes', 'an idle cluster whose clocks report no gaps', { copiesInputs: true }],
    ['freezes', 'an idle cluster', {}],
    ['freezes', 'a busy cluster', { commandEveryMs: 20 }],
    ['has a longer timeout', 'an idle cluster', {}],
  ])('if it %s as the leader of %s', (fault, _, options) => {
    const [first = 0, ...later] = triesOf(fault, options);
    expect(first).toBeLessThanOrEqual(10);
    expect(Math.max(...later)).toBeLessThanOrEqual(3);
    expect(Math.min(...later)).toBeGreaterThan(0);
  });
});

describe('a preferred node leads again within three seconds of its start', () => {
  /** Ends while a leads, after it has crashed so often that the others wait longest. */
  function afterCrashes(options?: Options): Cluster {
    const cluster = new Cluster(options);
    faults['crashes']?.(cluster);
    cluster.run(6 * minuteMs);
    cluster.onPreferred = () => undefined;
    cluster.run(leadMs + 5000);
    while (cluster.leader !== 'a') cluster.run(1000);
    return cluster;
  }

  function leadersAfter(cluster: Cluster, stop: () => void): boolean[] {
    cluster.elections.length = 0;
    stop();
    cluster.run(5000);
    return cluster.elections.map(({ id }) => id === 'a');
  }

  it('after each of ten deploys in a row, even if it has crashed before', () => {
    const cluster = afterCrashes();
    for (let deploys = 0; deploys < 10; deploys += 1) {
      expect(leadersAfter(cluster, () => cluster.deploy(true))).toEqual([false, true]);
    }
  });

  it('after each of ten deploys in which it keeps its priority, and so misses an offer', () => {
    const cluster = new Cluster();
    for (let deploys = 0; deploys < 10; deploys += 1) {
      cluster.run(80_000);
      expect(leadersAfter(cluster, () => cluster.deploy(false))).toEqual([false, true]);
    }
  });

  it.each<[string, Options]>([
    ['an idle cluster', {}],
    ['a busy cluster', { commandEveryMs: 20 }],
    ['a cluster whose clocks report no gaps', { copiesInputs: true }],
  ])('after a crash, if it has led %s for four minutes', (_, options) => {
    const cluster = afterCrashes(options);
    cluster.run(4 * minuteMs);
    expect(leadersAfter(cluster, () => cluster.restart('a'))).toEqual([false, true]);
  });

  it('after each crash, if it has always led for 80 seconds', () => {
    const cluster = new Cluster();
    for (let crashes = 0; crashes < 10; crashes += 1) {
      cluster.run(80_000);
      expect(leadersAfter(cluster, () => cluster.restart('a'))).toEqual([false, true]);
    }
  });
});

it.each([
  [400, 6000, 1],
  [400, 6000, 2],
  [6000, 400, 1],
  [6000, 400, 2],
])('a rolling change from %i to %i ms stays calm if a has priority %i', (from, to, priority) => {
  const cluster = new Cluster({ priority });
  for (const ms of [from, to]) {
    for (const id of ids) {
      cluster.timeoutsMs[id] = ms;
      cluster.restart(id);
      cluster.run(5 * minuteMs);
      cluster.elections.length = 0;
      cluster.run(5 * minuteMs);
      expect(cluster.elections.length).toBeLessThanOrEqual(6);
    }
  }
});
