/** Three replicas in one process with fake timers. */
import { turnScheduler } from '../../../adapters/clock/turn-scheduler.js';
import type { CustomReplica } from '../../../adapters/node/reducer/custom-replica.js';
import type { ReplicaClusterOptions } from '../../../adapters/tools/testing/replica-cluster.js';
import { ReplicaCluster as Cluster } from '../../../adapters/tools/testing/replica-cluster.js';
import { fakeTime, settle } from '../../stepped-time.js';

export class ReplicaCluster<State, Command, Result> extends Cluster<State, Command, Result> {
  constructor(options: ReplicaClusterOptions<State, Command, Result>) {
    super({ scheduler: turnScheduler, ...options });
  }

  get all(): CustomReplica<State, Command, Result>[] {
    return [...this.nodes.values()];
  }

  /** Waits until these nodes follow one of them. */
  async leader(...among: string[]): Promise<CustomReplica<State, Command, Result>> {
    const ids = among.length === 0 ? this.ids : among;
    const isLeader = (leader: string): boolean => ids.every((id) => this.leaderOf(id) === leader);
    await fakeTime(10).until(() => ids.some(isLeader));
    return this.node(ids.find(isLeader) ?? '');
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
    await settle(super.stop());
  }

  private leaderOf(id: string): string | null {
    let leader: string | null = null;
    this.node(id)
      .leader$.subscribe((each) => (leader = each))
      .unsubscribe();
    return leader;
  }
}
