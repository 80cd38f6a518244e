/** A transaction at a node that has not applied the upgrade of its store. */
import { afterEach, expect, it, vi } from 'vitest';
import { askStore } from '../../../adapters/data/key-value/ask.js';
import type {
  NodeAnswer,
  NodeRequest,
  NodeStatus,
} from '../../../adapters/node/replica/protocol.js';

afterEach(() => void vi.useRealTimers());

const sent = { type: 'unknown', text: 'it was sent' } as const;

it.each([
  ['is sent when the node has replayed the upgrade', 3, 3000, /it was sent/],
  ['can be tried later if the node stays behind', 3, Infinity, /noLeader.*a is catching up/],
  ['is refused if the log has no upgrade', 9, Infinity, /forbidden.*upgrade, start or remove b/],
])('a transaction %s', async (_, applied, upgradeMs, expected) => {
  vi.useFakeTimers();
  const upgradeAt = Date.now() + upgradeMs;
  const ask = async ({ type }: NodeRequest): Promise<NodeAnswer | typeof sent> => {
    if (type === 'readIndex') return { type, index: 9 };
    const waiting = Date.now() < upgradeAt && { upgradeAwaits: ['b'] };
    const status = { id: 'a', keys: 0, logFormat: 5, applied, ...waiting } as NodeStatus;
    return type === 'status' ? { type, status } : sent;
  };
  const transaction = { checks: [], operations: [{ type: 'revoke', lease: 1 }] } as const;
  const answer = askStore({ ask }, { type: 'transaction', transaction });
  await vi.runAllTimersAsync();
  expect(JSON.stringify(await answer)).toMatch(expected);
});
