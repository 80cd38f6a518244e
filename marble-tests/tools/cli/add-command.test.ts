/** `rxraft add` waits for a node that needs long to get the data. */
import { map, timer } from 'rxjs';
import { expect, it } from 'vitest';
import { askUntilCaughtUp } from '../../../adapters/tools/cli/cluster/cluster-commands.js';
import type { NodeAnswer } from '../../../adapters/node/replica/protocol.js';
import { marbles } from '../../marbles.js';

// The leader refuses four times, each time after 8 s. Then it needs 1 s for the change.
it.each([
  ['notCaughtUp', 10, 2, '10s (r|)'],
  ['notCaughtUp', 30, 4, '30s (r|)'],
  ['notCaughtUp', 34, 5, '33s (d|)'],
  ['notCaughtUp', 600, 5, '33s (d|)'],
  ['notCaughtUp', 8, 1, '8s (r|)'],
  ['wrongNode', 600, 1, '8s (r|)'],
] as const)('at %s with --timeout %d, asks %d times', (reason, seconds, times, diagram) => {
  const r: NodeAnswer = { type: 'changeRefused', reason, text: '' };
  const d: NodeAnswer = { type: 'membersChanged' };
  let asked = 0;
  const ask = () => (++asked < 5 ? timer(8000).pipe(map(() => r)) : timer(1000).pipe(map(() => d)));
  marbles((m) => {
    m.expect(askUntilCaughtUp(ask, seconds * 1000)).toBeObservable(diagram, { r, d });
  })();
  expect(asked).toBe(times);
});
