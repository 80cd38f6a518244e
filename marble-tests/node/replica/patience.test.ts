/** Followers wait for a leader that has announced long work. */
import { concatMap, delay, filter, of, pipe, VirtualTimeScheduler } from 'rxjs';
import { expect, it } from 'vitest';
import { startCustomNode } from '../../../adapters/node/replica/custom-node.js';
import { plainService } from '../../../adapters/node/replica/machine.js';
import { ReplicaNode } from '../../../adapters/node/replica/replica-node.js';
import { MemoryCluster } from '../../../adapters/tools/testing/memory-cluster.js';
import { toyMachine } from './toy-machine.js';

interface Situation {
  readonly announcedTerm?: number;
  readonly downAt?: number;
  readonly campaignsAt?: number;
  /** In the seven seconds before, late calls have made both followers patient. */
  readonly wasSlow?: boolean;
}

/** The messages of the leader `a` are lost from second 1 on. Returns when another node leads. */
function secondOfFailover(situation: Situation): number {
  const { announcedTerm = 1, downAt = Infinity, campaignsAt = Infinity } = situation;
  const scheduler = new VirtualTimeScheduler(undefined, 30_000);
  const now = (): number => scheduler.now() - (situation.wasSlow ? 7000 : 0);
  const patienceMs = (term: number): number => (term === announcedTerm && now() > 0 ? 12_000 : 0);
  class Cluster extends MemoryCluster<never> {
    start(id: string): ReplicaNode {
      const devices = this.devicesOf(id, { scheduler });
      return startCustomNode({
        ...devices,
        machine: { ...toyMachine(), start: (node) => ({ ...plainService(node), patienceMs }) },
        isDown: () => scheduler.now() >= downAt,
        store: () => devices.store,
        duties: [],
      }).node;
    }
  }
  const isSilent = (): boolean => now() >= 1000 && now() < campaignsAt;
  const pauseMs = (to: string): number => {
    const phase = (scheduler.now() + (to === 'b' ? 0 : 1000)) % 2000;
    return now() < 0 && scheduler.now() >= 1000 && to !== 'a' ? Math.max(850 - phase, 0) : 0;
  };
  const link = (from: string, to: string) =>
    pipe(
      filter(() => from !== 'a' || !isSilent()),
      concatMap((packet) => {
        const ms = from === 'a' ? pauseMs(to) : 0;
        return ms > 0 ? of(packet).pipe(delay(ms, scheduler)) : of(packet);
      }),
    );
  const cluster = new Cluster({ scheduler, link: link as never });
  let electedAt = Infinity;
  for (const id of cluster.ids) {
    cluster.start(id).tracker.leader$.subscribe((leader) => {
      if (leader === id && now() > 1000) electedAt = Math.min(electedAt, now());
    });
  }
  scheduler.flush();
  return Math.floor(electedAt / 1000);
}

it.each<[string, Situation, number]>([
  ['at the limit', {}, 13],
  ['after the limit, and not a multiple of it, on slow links', { wasSlow: true }, 14],
  ['as usual if the work is of another term', { announcedTerm: 0 }, 1],
  ['when its process has ended', { downAt: 4000 }, 4],
  ['when it asks for votes', { campaignsAt: 6000 }, 6],
])('replaces a silent leader %s', (_, situation, second) => {
  expect(secondOfFailover(situation)).toBe(second);
});
