/** A node sends changes only while it is up to date. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Overloaded } from '../../../adapters/errors.js';
import { RecentCommands } from '../../../adapters/node/replica/recent-commands.js';
import type { ChangeSource } from '../../../adapters/node/replica/requests/changes.js';
import { streamChanges } from '../../../adapters/node/replica/requests/changes.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

type Step = readonly [change: Partial<ChangeSource>, ms: number];

const led = { hasLeader: true };
const cutOff = { hasLeader: false };
const stuck = { confirm: () => Promise.reject(new Error('behind')) };
const unanswered = { confirm: () => new Promise(() => undefined) };
const full = { confirm: () => Promise.reject(new Overloaded('1 request')) };
const free = { confirm: () => Promise.resolve() };
const noLeader = 'this node knows no leader';

// prettier-ignore
it.each<[string, Step[], string[]]>([
  ['outlasts an election', [[{}, 1], [cutOff, 1000], [led, 5000]], ['first', 'idle']],
  ['ends without a leader', [[{}, 1], [cutOff, 2500]], ['first', noLeader]],
  ['does not start without a leader', [[cutOff, 2500]], [noLeader]],
  ['ends on a node that is stuck', [[{}, 1], [stuck, 6000]], ['first', 'behind']],
  ['does not start on such a node', [[stuck, 1]], ['behind']],
  ['does not start on an overloaded node', [[full, 6000]], []],
  ['starts after the overload', [[full, 1000], [free, 1000]], ['first']],
  ['confirms nothing during an overload', [[{}, 1], [full, 6000]], ['first']],
  ['does not wait for a lost leader', [[unanswered, 1], [cutOff, 2500]], [noLeader]],
])('a stream %s', async (_, steps, expected) => {
  const node = { recent: new RecentCommands(), appliedIndex: 0, hasLeader: true, ...steps[0]?.[0] };
  const none = (): null => null;
  const encoding = { first: () => 'first', idle: () => 'idle', current: none, changes: none };
  const client = new AbortController();
  const seen: unknown[] = [];
  const read = async (): Promise<void> => {
    for await (const update of streamChanges(node, encoding, 0, client.signal)) seen.push(update);
  };
  const reading = read().catch((error: unknown) => seen.push(String(error).split(': ')[1]));
  for (const [change, ms] of steps) {
    Object.assign(node, change);
    await vi.advanceTimersByTimeAsync(ms);
  }
  client.abort();
  await reading;
  expect(seen).toEqual(expected);
});
