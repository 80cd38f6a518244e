/** Followers wait for a leader that has announced long work. */
import { filter, VirtualTimeScheduler } from 'rxjs';
import { expect, it } from 'vitest';
import { startCustomNode } from '../../adapters/replica/custom-node.js';
import { plainService } from '../../adapters/replica/machine.js';
import { ReplicaNode } from '../../adapters/replica/replica-node.js';
import { MemoryCluster } from '../../adapters/testing/memory-cluster.js';
import { toyMachine } from './toy-machine.js';

interface Situation {
  readonly announcedTerm?: number;
  readonly downAt?: number;
  readonly campaignsAt?: number;
}

/** The messages of the leader `a` are lost from second 1 on. Returns when another node leads. */
function secondOfFailover(situation: Situation): number {
  const { announcedTerm = 1, downAt = Infinity, campaignsAt = Infinity } = situation;
  const scheduler = new VirtualTimeScheduler(undefined, 20_000);
  const patienceMs = (term: number): number => (term === announcedTerm ? 12_000 : 0);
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
  const isSilent = (): boolean => scheduler.now() >= 1000 && scheduler.now() < campaignsAt;
  const link = (from: string) => filter<never>(() => from !== 'a' || !isSilent());
  const cluster = new Cluster({ scheduler, link: link as never });
  let electedAt = Infinity;
  for (const id of cluster.ids) {
    cluster.start(id).tracker.leader$.subscribe((leader) => {
      if (leader === id && scheduler.now() > 1000) electedAt = Math.min(electedAt, scheduler.now());
    });
  }
  scheduler.flush();
  return Math.floor(electedAt / 1000);
}

it.each<[string, Situation, number]>([
  ['at the limit', {}, 13],
  ['as usual if the work is of another term', { announcedTerm: 0 }, 1],
  ['when its process has ended', { downAt: 4000 }, 4],
  ['when it asks for votes', { campaignsAt: 6000 }, 6],
])('replaces a silent leader %s', (_, situation, second) => {
  expect(secondOfFailover(situation)).toBe(second);
});
