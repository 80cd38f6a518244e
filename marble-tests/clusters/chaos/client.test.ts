/** Checks what the clients of the chaos suite record. */
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { cleanUp, temporaryFolder } from '../processes/cluster.js';
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import { ChaosClient } from './client.js';
import { now } from './clock.js';
import { HistoryFile } from './history-file.js';
import { frames } from './clients/frames.js';
import type { ClientRequest, Outcome } from './clients/client-interface.js';

afterEach(cleanUp);

const get: ClientRequest = { op: 'get', key: 'x' };
const stale: ClientRequest = { ...get, isStale: true };
const put: ClientRequest = { op: 'put', key: 'x', value: 'a' };
const ok: Outcome = { outcome: 'ok' };
const found: Outcome = { outcome: 'ok', result: 'a' };

function clientOf(answer: Outcome | null): readonly [ChaosClient, HistoryFile] {
  const history = new HistoryFile(join(temporaryFolder(), 'history.jsonl'));
  const connection = { send: async () => answer, disconnect: () => undefined };
  const random = new Random(1);
  return [new ChaosClient({ id: 1, kind: frames, connection, random, history }), history];
}

it.each<[string, Outcome | null, readonly ClientRequest[], boolean]>([
  ['a read and a write', found, [get, put], true],
  ['a read alone', found, [get, get], false],
  ['a write alone', ok, [put], false],
  ['a write, and a read that may be stale', found, [put, stale], false],
  ['a refusal', { outcome: 'fail' }, [get, put], false],
  ['an unknown outcome', { outcome: 'unknown' }, [get, put], false],
  ['no connection', null, [get, put], false],
])('notices a successful read and write: %s', async (_, answer, requests, isServed) => {
  const [client] = clientOf(answer);
  const before = now();
  for (const each of requests) await client.call(each);
  expect(client.hasSucceededSince(before)).toBe(isServed);
  expect(client.hasSucceededSince(now())).toBe(false);
});

it('records no unsent request, and stale reads in a list of their own', async () => {
  const [client, history] = clientOf(null);
  await client.call(get);
  expect([history.operations, client.outcomes.unreachable]).toEqual([[], 1]);
  const [other, notes] = clientOf(found);
  await other.call(stale);
  expect([notes.operations, notes.stale.length]).toEqual([[], 1]);
});

it('records no end time for an unknown outcome', async () => {
  const [client, history] = clientOf({ outcome: 'unknown' });
  await client.call(put);
  expect(history.operations).toMatchObject([{ ...put, outcome: 'unknown', return: null }]);
});
