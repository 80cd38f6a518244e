/** When clients leave a node that is silent or has no majority. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { watchThroughReconnects } from '../../../adapters/data/key-value/watch-client.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { RpcClient } from '../../../adapters/node/rpc/client.js';
import type { Answer } from './answers.js';
import { watchReply } from './answers.js';
import { scriptedSocket } from './scripted-socket.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const watching = watchReply({ type: 'watching', index: 4 });

it.each<[string, Answer[], number]>([
  ['leaves a silent node again after it has caught up', [watching, watching], 3],
  ['stays with a silent node before it has caught up', [watching], 2],
  ['outlasts its timeout without a majority', [{ type: 'refused', reason: 'failed', text: '' }], 6],
])('a watch %s', async (_, answers, connections) => {
  const open = vi.fn(() =>
    scriptedSocket(nodeProtocol(), ({ type }) => (type === 'subscribe' ? answers : [])),
  );
  const watch = watchThroughReconnects({
    urls: ['a'],
    key: new Uint8Array(),
    isPrefix: true,
    from: 5,
    dialer: { open },
    timeoutMs: 5000,
    retryDelayMs: () => 2000,
  }).subscribe();
  await vi.advanceTimersByTimeAsync(11_000);
  watch.unsubscribe();
  expect(open).toHaveBeenCalledTimes(connections);
});

it('a request stays with the only node', async () => {
  const open = vi.fn(() => scriptedSocket(nodeProtocol(), () => []));
  const query = { request: { type: 'status' }, leaderInfo: () => null } as const;
  const client = new RpcClient(['a'], nodeProtocol(), query, { dialer: { open } });
  client.send({ type: 'readIndex' }, client.scheduler.now(), () => undefined);
  await vi.advanceTimersByTimeAsync(9000);
  client.close();
  expect(open).toHaveBeenCalledTimes(1);
});
