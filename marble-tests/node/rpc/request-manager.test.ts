/** Batches of requests, the matching of answers, and the end of the connection. */
import { expect, it } from 'vitest';
import type { Subscription } from 'rxjs';
import { VirtualTimeScheduler } from 'rxjs';
import { ConnectionLost } from '../../../adapters/errors.js';
import { RequestManager } from '../../../adapters/node/rpc/request-manager.js';
import { decodeRequests, encodeAnswer, maxBatch } from '../../../adapters/node/rpc/protocol.js';
import { toNodeRequest } from '../../../adapters/data/key-value/protocol.js';
import type { NodeAnswer, NodeRequest } from '../../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { resultOf } from './answers.js';
import { maxValueBytes } from '../../../adapters/data/store/commands.js';

const protocol = nodeProtocol();
const status: NodeRequest = { type: 'status' };
const key = Uint8Array.from([1]);

/** A request manager whose turns the test ends. */
function opened() {
  const scheduler = new VirtualTimeScheduler();
  const frames: Uint8Array[] = [];
  const manager = new RequestManager(protocol, {
    address: 'a',
    send: (sent) => frames.push(...sent),
    scheduler,
  });
  const turn = (): number[] => {
    const before = frames.length;
    scheduler.flush();
    return frames.slice(before).map((frame) => decodeRequests(protocol, frame).length);
  };
  return { manager, frames, turn };
}

const listen = (
  manager: RequestManager<NodeRequest, NodeAnswer>,
  received: unknown[],
): Subscription =>
  manager.answers(status).subscribe({
    next: (answer) => received.push(answer),
    error: (error: unknown) => received.push(error),
  });

it('sends the requests of one turn in one frame', () => {
  const { manager, frames, turn } = opened();
  for (let i = 0; i < 3; i += 1) manager.ask(status).catch(() => undefined);
  expect([frames.length, turn()]).toEqual([0, [3]]);
  expect(turn()).toEqual([]);
  manager.ask(status).catch(() => undefined);
  expect(turn()).toEqual([1]);
  manager.end('over');
});

it('sends as few frames as the limits allow', () => {
  const { manager, frames, turn } = opened();
  for (let i = 0; i < maxBatch + 2; i += 1) listen(manager, []);
  expect(turn()).toEqual([maxBatch, 2]);
  const value = new Uint8Array(maxValueBytes);
  const command = { type: 'put', key, value, condition: null } as const;
  const put = toNodeRequest({ type: 'command', command });
  for (let i = 0; i < 5; i += 1) manager.answers(put).subscribe();
  expect(turn()).toEqual([2, 2, 1]);
  const longest = Math.max(...frames.map(({ length }) => length));
  expect(longest).toBeLessThanOrEqual(protocol.maxFrameBytes);
});

it('does not send a request that was cancelled in the same turn, and counts unsent bytes', () => {
  const { manager, turn } = opened();
  const first = listen(manager, []);
  const bytes = manager.pendingBytes;
  expect(bytes).toBeGreaterThan(0);
  const second = listen(manager, []);
  first.unsubscribe();
  expect([manager.pendingBytes, turn()]).toEqual([bytes, [1]]);
  second.unsubscribe();
  listen(manager, []).unsubscribe();
  expect([manager.pendingBytes, turn()]).toEqual([0, []]);
});

it('matches answers to requests, and ends all pending requests with the connection', async () => {
  const { manager, turn } = opened();
  const received: unknown[] = [];
  const asked = manager.ask(status);
  listen(manager, received);
  const lost = manager.ask(status);
  turn();
  for (const [id, answer] of [
    [2, resultOf('missing')],
    [2, resultOf('conflict')],
    [1, resultOf('done')],
    [9, resultOf('done')],
  ] as const) {
    manager.onFrame(encodeAnswer(protocol, id, answer));
  }
  expect(await asked).toEqual(resultOf('done'));
  expect(received).toEqual([resultOf('missing'), resultOf('conflict')]);
  manager.end('gone');
  manager.end('again');
  await expect(lost).rejects.toThrow('a: gone');
  expect(received.at(-1)).toBeInstanceOf(ConnectionLost);
  await expect(manager.ask(status)).rejects.toThrow('a: closed');
  expect([manager.isOpen, turn()]).toEqual([false, []]);
});

it('reports whether a lost request was sent', async () => {
  const { manager, turn } = opened();
  const wasSent = (asked: Promise<unknown>): Promise<unknown> =>
    asked.catch((error: unknown) => (error as ConnectionLost).wasSent);
  const first = wasSent(manager.ask(status));
  turn();
  const second = wasSent(manager.ask(status));
  manager.end('gone');
  const third = wasSent(manager.ask(status));
  expect(await Promise.all([first, second, third])).toEqual([true, false, false]);
  expect(turn()).toEqual([]);
});
