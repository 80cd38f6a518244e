/** `isReady` in the status of a replica. */
import type { Observable } from 'rxjs';
import { distinctUntilChanged, map, timer } from 'rxjs';
import { expect, it } from 'vitest';
import type { ReplicaStatus } from '../../../adapters/node/replica/status.js';
import { StatusTracker } from '../../../adapters/node/replica/status.js';
import { ReplicaCluster } from '../../../adapters/tools/index.js';
import { clusterOf } from '../../../lib/cluster-config.js';
import { marbles } from '../../marbles.js';

const sums = {
  initialState: 0,
  reducer: (sum: number, by: number) => ({ state: sum + by, result: 0 }),
};
const values = { f: false, t: true };
const readinessOf = ({ status$ }: { status$: Observable<ReplicaStatus> }) =>
  status$.pipe(
    map(({ isReady }) => isReady),
    distinctUntilChanged(),
  );

it(
  'a follower is not ready while its disk hangs',
  marbles((m) => {
    const cluster = new ReplicaCluster(sums);
    const disk = cluster.disks.get('c');
    timer(1000).subscribe(() => {
      disk?.hold();
      void cluster.node('a').dispatch(1);
    });
    timer(9000).subscribe(() => disk?.release());
    m.expect(readinessOf(cluster.node('b')), '^ 10s !').toBeObservable('f 404ms t', values);
    m.expect(readinessOf(cluster.node('c')), '^ 10s !').toBeObservable(
      'f 404ms t 3194ms f 5399ms t',
      values,
    );
  }),
);

it('a node is not ready before it has loaded its state', () => {
  const tracker = new StatusTracker('a');
  const seen: boolean[] = [];
  readinessOf(tracker).subscribe((isReady) => seen.push(isReady));
  tracker.track({ isReady: () => true, isLeaderAlive: () => true }, { isLoading: false });
  tracker.onAction({ type: 'configChanged', config: clusterOf(['a']), index: 1 });
  tracker.onAction({ type: 'roleChanged', role: 'leader', currentTerm: 1, leaderId: 'a' });
  expect(seen).toEqual([false]);
  tracker.onLoaded();
  expect(seen).toEqual([false, true]);
  tracker.retire();
  expect([seen, tracker.isReadyNow]).toEqual([[false, true, false], false]);
});
