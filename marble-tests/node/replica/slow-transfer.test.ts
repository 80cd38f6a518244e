/** A takeover takes two round trips, which can be more than the old leader waits. */
import { VirtualTimeScheduler } from 'rxjs';
import { expect, it } from 'vitest';
import { latency } from '../../../adapters/network/memory-network.js';
import { ReplicaCluster } from '../../../adapters/tools/testing/replica-cluster.js';
import { schedulerTime } from '../../stepped-time.js';

it.each([
  ['succeeds at a round trip of 600 ms', 600, [], 'membersChanged', 'b'],
  ['succeeds on a fast network', 2, [], 'membersChanged', 'b'],
  ['to a node that is cut off is refused', 2, ['b'], 'changeRefused', 'a'],
])('a transfer %s', async (_, roundTripMs, cut, type, leader) => {
  const scheduler = new VirtualTimeScheduler();
  const { pass, settle } = schedulerTime(scheduler, 50);
  let oneWayMs = 1;
  const cluster = new ReplicaCluster({
    reducer: (state: number) => ({ state, result: null }),
    initialState: 0,
    scheduler,
    link: () => latency({ minimumMs: 0, jitterMs: 1000, random: () => oneWayMs / 1000, scheduler }),
  });
  const { requests, leader$ } = cluster.node('a');
  let known: string | null = null;
  leader$.subscribe((id) => (known = id));
  await pass(1000);
  // A gradual change deposes no leader, and makes no node patient.
  while (oneWayMs < roundTripMs / 2) {
    oneWayMs = Math.min(oneWayMs + 50, roundTripMs / 2);
    await pass(200);
  }
  await pass(1000);
  cluster.cut$.next(cut);

  const answer = await settle(requests.answer({ type: 'transfer', to: 'b' }, false));

  expect([answer.type, known]).toEqual([type, leader]);
});
