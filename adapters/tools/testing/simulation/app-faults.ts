/** An `AppCluster` with seeded faults. */
import type { SchedulerLike } from 'rxjs';
import { lastValueFrom, pipe } from 'rxjs';
import type { NodeId } from '../../../../lib/index.js';
import type { AppState, Sessions } from '../../../data/app/internal.js';
import type { App } from '../../../data/app/index.js';
import { duplication, latency, loss } from '../../../network/memory-network.js';
import { AppCluster } from '../app-cluster.js';
import type { Random } from './faults.js';

export interface AppWorld {
  readonly random: Random;
  readonly scheduler: SchedulerLike;
  readonly now: () => number;
  readonly skipTo: (time: number) => void;
  readonly note: (text: string) => void;
  readonly onError: (error: unknown, source: string) => void;
  readonly onApplied: (state: AppState) => void;
}

export class FaultyAppCluster<A extends App> extends AppCluster<A> {
  constructor(
    app: A,
    private readonly world: AppWorld,
  ) {
    const { random, scheduler, now, onError } = world;
    const draw = (): number => random.next();
    const [rate, jitterMs] = [random.oneOf(0.002, 0.01, 0.05), random.oneOf(2, 10, 30)];
    super(app, {
      scheduler,
      now,
      onError,
      snapshotEvery: { entries: 50 },
      writeMs: { a: random.between(1, 10), b: random.between(1, 10), c: random.between(1, 10) },
      link: () =>
        pipe(
          loss(rate, draw),
          duplication(rate, draw),
          latency({ minimumMs: 1, jitterMs, random: draw, scheduler }),
        ),
    });
    for (const id of this.ids) this.watch(id);
  }

  /** Returns the function that ends the fault. Half of the faults hit a leader. */
  injectFault(): () => void {
    const { random, skipTo } = this.world;
    const leaders = this.ids.filter((id) => this.partsOf(id).node.tracker.leader$.value === id);
    const id = random.oneOf(random.pick(leaders), undefined) ?? random.pick(this.ids) ?? '';
    if (random.chance(0.5)) skipTo(this.nextTimer());
    return random.oneOf(
      () => this.cutOff(id),
      () => this.cutOff(id),
      () => this.end([id], 'halt'),
      () => this.end([id], 'handOver'),
      () => this.end(this.ids, 'halt'),
    )();
  }

  protected override get commitsEach(): boolean {
    return true;
  }

  private cutOff(id: NodeId): () => void {
    this.world.note(`${id} is cut off`);
    this.cut$.next([id]);
    return () => {
      this.world.note(`${id} is connected again`);
      this.cut$.next([]);
    };
  }

  private end(ids: readonly NodeId[], how: 'halt' | 'handOver'): () => void {
    const { note, onError } = this.world;
    const nodes = ids.map((id) => this.partsOf(id).node);
    const running = nodes.filter(({ tracker }) => tracker.phase === 'open');
    for (const { options, stop$ } of running) {
      note(`${options.id} ${how === 'halt' ? 'crashes' : 'stops'}`);
      stop$.next(how);
    }
    return () => {
      for (const node of running) {
        const { id } = node.options;
        const restart = (): void => {
          if (this.partsOf(id).node !== node) return;
          note(`${id} starts`);
          this.start(id);
          this.watch(id);
        };
        lastValueFrom(node.tracker.status$, { defaultValue: null })
          .then(restart)
          .catch((error: unknown) => onError(error, `node ${id}`));
      }
    };
  }

  private watch(id: NodeId): void {
    const { note, onApplied, onError } = this.world;
    const { state } = this.partsOf(id).runtime;
    state.store.commit$.subscribe(() => onApplied(state));
    this.node(id).isLeader$.subscribe({
      next: (isLeader) => {
        if (isLeader) note(`${id} leads`);
      },
      error: (error: unknown) => onError(error, `node ${id}`),
    });
  }

  private partsOf(id: NodeId): Sessions {
    return this.sessions.get(id) as Sessions;
  }
}
