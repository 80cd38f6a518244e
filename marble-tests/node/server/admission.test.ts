/** HTTP, WebSockets and the program of a node share its limits. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { client } from '../../../adapters/node/reducer/client.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import {
  Admission,
  highestMaxCommandBytes,
  ownProgram,
} from '../../../adapters/node/rpc/admission.js';
import { connect } from '../../../adapters/node/server/node-connection.js';
import { replica } from '../../../adapters/node/reducer/replica.js';
import type { StateMachineLimits } from '../../../adapters/state-machine/options.js';
import { freeAddresses } from '../../free-addresses.js';

const timeoutMs = 60_000;
const reducer = (state: null, { length }: Uint8Array) => ({ state, result: length });

async function twoNodes(limits: Partial<StateMachineLimits>) {
  const root = await mkdtemp(join(tmpdir(), 'admission-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const [a = '', b = ''] = await freeAddresses(2);
  const start = (id: string) => {
    const options = { id, nodes: { a, b }, folder: join(root, id), limits, timeoutMs };
    const node = replica({ ...options, reducer, initialState: null });
    onTestFinished(node.stop);
    return node;
  };
  return { address: a, start };
}

it.each([
  [{}, 0, [32_768, 16_384, 16_384, 0]],
  [{}, 8 << 20, [4, 2, 2, 0]],
  [{ maxPending: 8 }, 10, [8, 0, 0, 0]],
  [{ maxPendingBytes: 80 }, 10, [8, 0, 0, 0]],
])(
  'with %j and requests of %i bytes, two clients, the program and a third get %j',
  (limits, bytes, expected) => {
    const admission = new Admission(limits);
    const takeAll = (name: string): number => {
      let count = 0;
      while (admission.take(name, bytes) === null) count += 1;
      return count;
    };
    expect(['a', 'b', ownProgram, 'c'].map(takeAll)).toEqual(expected);
    admission.release('a', bytes);
    expect(takeAll('c')).toBe(1);
  },
);

it(
  'a node that its program has filled refuses clients, but still founds its cluster',
  async () => {
    const { address, start } = await twoNodes({ maxPending: 4 });
    const { dispatch } = start('a');
    const pending = Promise.allSettled([1, 2, 3, 4].map((size) => dispatch(new Uint8Array(size))));
    await expect.poll(() => fetch(`http://${address}/livez`), { timeout: timeoutMs }).toBeDefined();
    const connection = await connect(address, nodeProtocol());
    onTestFinished(() => connection.close());
    expect(await connection.ask({ type: 'readIndex' })).toMatchObject({ reason: 'overloaded' });
    expect(await connection.ask({ type: 'status' })).toMatchObject({ type: 'status' });
    start('b');
    expect(await pending).toContainEqual({ status: 'fulfilled', value: 1 });
  },
  timeoutMs,
);

it.for([
  [{ maxCommandBytes: 8 << 20 }, 3 << 20, 9 << 20],
  [{}, 1, 3 << 20],
] as const)(
  'with %j, leader, follower and client accept %i bytes, and refuse %i',
  { timeout: 2 * timeoutMs },
  async ([limits, accepted, refused]) => {
    const { address, start } = await twoNodes(limits);
    const remote = client<Uint8Array, number>([address], { webSocket: WebSocket, timeoutMs });
    onTestFinished(() => remote.close());
    for (const { dispatch } of [start('a'), start('b'), remote]) {
      expect(await dispatch(new Uint8Array(accepted))).toBe(accepted);
      const refusal = dispatch(new Uint8Array(refused));
      await expect(refusal).rejects.toThrow('raise limits.maxCommandBytes');
      await expect(refusal).rejects.toMatchObject({ outcome: 'notApplied' });
    }
  },
);

it('does not advise raising the highest limit', () => {
  const admission = new Admission({ maxCommandBytes: highestMaxCommandBytes });
  expect(admission.validate(new Uint8Array(16 << 20))).toMatch(/split it$/);
});
