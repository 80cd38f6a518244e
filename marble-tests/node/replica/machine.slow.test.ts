/** The node runs a machine that it has never seen, with its duties in any order. */
import { expect, it, onTestFinished } from 'vitest';
import { textCodec } from '../../../adapters/codec/values.js';
import { ClusterClient } from '../../../adapters/node/replica/cluster-client.js';
import { handleOf } from '../../../adapters/node/replica/handle.js';
import type { NodeAnswer } from '../../../adapters/node/replica/protocol.js';
import { nodeDialer } from '../../../adapters/node/server/node-connection.js';
import type { Failure } from '../../../adapters/node/rpc/protocol.js';
import { HostedNode } from '../../../adapters/node/server/host.js';
import { newFolder } from '../../data/app/served.js';
import { freeAddresses } from '../../free-addresses.js';
import { shuffleDuties } from './shuffled-duties.js';
import { toyMachine } from './toy-machine.js';

const query = { type: 'query', query: new Uint8Array(), stale: true } as const;

function textOf(answer: NodeAnswer | Failure): string {
  if (answer.type === 'result') return textCodec.decode(answer.result);
  if (answer.type === 'reply') return textCodec.decode(answer.reply);
  return 'text' in answer ? answer.text : answer.type;
}

it.each([1, 2, 3])('a toy machine gets all that a node offers, with seed %i', async (seed) => {
  const shuffled = shuffleDuties(seed);
  const [a = '', b = '', c = ''] = await freeAddresses(3);
  const nodes = { a, b, c };
  const start = (id: keyof typeof nodes, folder = newFolder()) => {
    const options = {
      id,
      cluster: 'toy',
      folder,
      listen: nodes[id],
      nodes,
      initialVoters: ['a', 'b', 'c'],
    };
    const host = new HostedNode(options, toyMachine());
    const { stop } = handleOf(host);
    onTestFinished(stop);
    return {
      node: host.node,
      folder,
      stop,
      text: () => host.node.answer(query, false).then(textOf),
    };
  };
  const [first, second, third] = [start('a'), start('b'), start('c')];
  const client = new ClusterClient([a, b, c], { dialer: nodeDialer({}), timeoutMs: 50_000 });
  onTestFinished(() => client.close());
  const append = (text: string, requestId = text) =>
    client.ask({ type: 'dispatch', requestId, command: textCodec.encode(text) }).then(textOf);

  // A repeated request is applied once.
  expect([await append('x'), await append('y'), await append('x')]).toEqual(['x', 'xy', 'x']);
  expect(await append('far too long')).toContain('at most 10 bytes');
  expect(textOf(await client.ask({ ...query, stale: false }))).toBe('xy');
  for (const { node, text } of [first, second, third]) {
    await expect.poll(text).toBe('xy');
    // The identity precedes the first command.
    expect(node.status()).toMatchObject({ bytes: 2, history: expect.any(String) as unknown });
    expect(textOf(await node.answer({ type: 'snapshot' }, false))).toBe('snapshotTaken');
  }

  await first.stop();
  expect(await append('z')).toBe('xyz');
  await expect.poll(start('a', first.folder).text).toBe('xyz');

  await second.stop();
  const emptied = start('b');
  await expect.poll(emptied.text).toBe('xyz');
  await expect.poll(() => emptied.node.status().voters).toContain('b');
  expect(await (await fetch(`http://${b}/metrics`)).text()).toContain('state_size_bytes 3');
  expect(shuffled).toHaveBeenCalledTimes(5);
});
