/** A starting node gives up on a barrier, and may then take part with its vote. */
import { from, map } from 'rxjs';
import { it } from 'vitest';
import { ReplicaCluster } from '../../../adapters/tools/testing/replica-cluster.js';
import { marbles } from '../../marbles.js';

it(
  'a request for a barrier does not wait for a leader',
  marbles((m) => {
    const reducer = (state: number) => ({ state, result: null });
    const { requests } = new ReplicaCluster({ reducer, initialState: 0 }).node('a');
    const answer$ = from(requests.answer({ type: 'barrier', id: 'b' }, false));
    m.expect(answer$.pipe(map(({ type }) => type))).toBeObservable('(r|)', { r: 'refused' });
  }),
);
