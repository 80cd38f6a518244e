/** Three replicas in one process with fake timers. */
import { vi } from 'vitest';
import { turnScheduler } from '../../adapters/clock/turn-scheduler.js';
import type { CustomReplica } from '../../adapters/reducer/custom-replica.js';
import type { ReplicaClusterOptions } from '../../adapters/testing/replica-cluster.js';
import { ReplicaCluster as TestedCluster } from '../../adapters/testing/replica-cluster.js';

export class ReplicaCluster<State, Command, Result> extends TestedCluster<State, Command, Result> {
  constructor(options: ReplicaClusterOptions<State, Command, Result>) {
    super({ scheduler: turnScheduler, ...options });
  }

  get all(): CustomReplica<State, Command, Result>[] {
    return [...this.nodes.values()];
  }

  /** Waits until these nodes follow one of them. */
  async leader(...among: string[]): Promise<CustomReplica<State, Command, Result>> {
    const ids = among.length === 0 ? this.ids : among;
    for (let ms = 0; ms < 20_000; ms += 10) {
      const outcome = new Set(await Promise.all(ids.map((id) => this.leaderOf(id))));
      const [leader] = outcome;
      if (outcome.size === 1 && ids.includes(leader ?? '')) return this.node(leader ?? '');
      await vi.advanceTimersByTimeAsync(10);
    }
    throw new Error('no leader');
  }

  /** Returns two followers. */
  async followers(): Promise<
    [CustomReplica<State, Command, Result>, CustomReplica<State, Command, Result>]
  > {
    const leader = await this.leader();
    const [first, second] = this.all.filter((node) => node !== leader);
    if (first === undefined || second === undefined) throw new Error('too few nodes');
    return [first, second];
  }

  override async stop(): Promise<void> {
    await settled(super.stop());
  }

  private async leaderOf(id: string): Promise<string | null> {
    let leader: string | null = null;
    this.node(id)
      .leader$.subscribe((each) => (leader = each))
      .unsubscribe();
    return leader;
  }
}

/** Advances the time until the promise settles. Resolves with its value or error. */
export async function settled<T>(promise: Promise<T>): Promise<T | Error> {
  const outcomes: (T | Error)[] = [];
  promise.then(
    (value) => outcomes.push(value),
    (error: unknown) => outcomes.push(error as Error),
  );
  for (let ms = 0; ms < 30_000; ms += 5) {
    await vi.advanceTimersByTimeAsync(5);
    if (outcomes.length > 0) return outcomes[0] as T | Error;
  }
  throw new Error('the promise never settles');
}
