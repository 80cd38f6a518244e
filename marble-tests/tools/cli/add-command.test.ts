/** `rxraft add` waits for a node that needs long to get the data. */
import { expect, it } from 'vitest';
import { askUntilCaughtUp } from '../../../adapters/tools/cli/cluster/cluster-commands.js';
import type { NodeAnswer } from '../../../adapters/node/replica/protocol.js';

it.each([
  ['notCaughtUp', 10, 1, 'changeRefused'],
  ['notCaughtUp', 30, 3, 'changeRefused'],
  ['notCaughtUp', 600, 5, 'membersChanged'],
  ['wrongNode', 600, 1, 'changeRefused'],
] as const)('at %s with --timeout %d, asks %d times', async (reason, seconds, times, type) => {
  let asked = 0;
  const ask = async (): Promise<NodeAnswer> =>
    ++asked < 5 ? { type: 'changeRefused', reason, text: '' } : { type: 'membersChanged' };
  const answer = await askUntilCaughtUp(ask, seconds * 1000, () => asked * 8000);
  expect([asked, answer.type]).toEqual([times, type]);
});
