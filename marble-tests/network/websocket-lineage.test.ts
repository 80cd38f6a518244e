import { afterEach, expect, it } from 'vitest';
import type { LineageCheck } from '../../adapters/network/network.js';
import { cleanUp, Node, Site, until, vote } from './websocket-nodes.js';

afterEach(cleanUp);

it('an open connection delivers nothing once its node is replaced, and the node learns why', async () => {
  let newest = 3;
  const lineage: LineageCheck = {
    own: () => ({ incarnation: 3, history: 'h' }),
    checkOf:
      (_, { incarnation }) =>
      () =>
        incarnation < newest ? 'replaced' : null,
  };
  const site = new Site();
  await Promise.all([site.open('a'), site.open('b')]);
  const [a, b] = [new Node(site, 'a', { lineage }), new Node(site, 'b', { lineage })];
  await a.reaches('b', b, 'a');
  newest = 4;
  const { length } = b.inputs;
  await until(() => {
    a.send('b', vote('a'));
    return a.of('disconnected').some(({ cause }) => cause === 'refused: replaced');
  }, 'the refusal');
  expect(b.inputs).toHaveLength(length);
});
