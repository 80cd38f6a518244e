/** Clients of real nodes never mix two histories. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ReplaySubject } from 'rxjs';
import { afterAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import { request } from '../../tools/cli/request.js';
import type { KeyValueClient, WatchEvent } from '../../../adapters/data/key-value/client.js';
import { keyValueClient } from '../../../adapters/data/key-value/client.js';
import { runNode } from '../../../adapters/data/key-value/server/node.js';
import type { NodeStatus } from '../../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { client, observe } from '../../../adapters/node/reducer/client.js';
import { nodeDialer } from '../../../adapters/node/server/node-connection.js';
import { askStatus } from '../../../adapters/node/server/ask-node.js';
import { receiveBackup, withBackup } from '../../../adapters/node/server/backup.js';
import { writeNewCluster } from '../../../adapters/node/server/new-cluster.js';
import { planRecovery } from '../../../adapters/node/server/recovery.js';
import type { Replica } from '../../../adapters/node/reducer/replica.js';
import { replica } from '../../../adapters/node/reducer/replica.js';
import { scriptedSocket } from '../rpc/scripted-socket.js';
import { freeAddresses } from '../../free-addresses.js';

const base = mkdtempSync(join(tmpdir(), 'histories-'));
const newFolder = (): string => mkdtempSync(join(base, 'n'));
const sum = {
  initialState: 0,
  reducer: (state: number, by: number) => ({ state: state + by, result: state + by }),
};
const options = {
  webSocket: WebSocket,
  timeoutMs: 20_000,
  reconnectDelayMs: { minimum: 20, maximum: 50 },
};
const patience = { timeout: 20_000 };
let first: string;
let second: string;
let third: string;

beforeEach(async () => {
  [first = '', second = '', third = ''] = await freeAddresses(3);
});
afterAll(() => rmSync(base, { recursive: true, force: true }));

function startSum(address: string, more: object = {}): Replica<number, number, number> {
  const node = replica({
    id: 'a',
    nodes: { a: address },
    folder: newFolder(),
    timeoutMs: 20_000,
    ...sum,
    ...more,
  });
  onTestFinished(node.stop);
  return node;
}

/** Returns a function that stops it. */
function startStore(listen: string, folder = newFolder(), cluster = 'old'): () => Promise<void> {
  const stop$ = new ReplaySubject<void>(1);
  const ended = runNode({ id: 'a', nodes: { a: listen }, listen, folder, cluster }, stop$, vi.fn());
  const stop = (): Promise<void> => {
    stop$.next();
    return ended;
  };
  onTestFinished(stop);
  return stop;
}

function storeAt(...addresses: string[]): KeyValueClient<string, string> {
  const store = keyValueClient(addresses, options);
  onTestFinished(store.close);
  return store;
}

async function historyAt(address: string): Promise<string | undefined> {
  const status = await askStatus(address, 20_000);
  return status instanceof Error ? undefined : status.history;
}

async function restoredFrom(address: string): Promise<string> {
  const [path, folder] = [join(newFolder(), 'backup'), newFolder()];
  await receiveBackup(address, path, 20_000);
  await withBackup(path, ({ head: source, pieces }) =>
    writeNewCluster({ folder, cluster: 'new', id: 'a', pieces, source }),
  );
  return folder;
}

it('all founders have one identity with the first command', async () => {
  const nodes = { a: first, b: second, c: third };
  const all = Object.entries(nodes).map(([id, address]) => startSum(address, { id, nodes }));
  await all[0]?.dispatch(1);
  await Promise.all(all.map((node) => node.read(() => 0)));
  const histories = await Promise.all(Object.values(nodes).map(historyAt));
  expect([...new Set(histories)]).toEqual([expect.any(String)]);
});

it('an observer does not apply the commands of a new founding to its old state', async () => {
  const old = startSum(first);
  await old.dispatch(100);
  const seen: number[] = [];
  const following = observe([first], { ...sum, ...options }).state$.subscribe((each) =>
    seen.push(each),
  );
  onTestFinished(() => following.unsubscribe());
  await expect.poll(() => seen.at(-1), patience).toBe(100);
  await old.stop();
  const node = startSum(first);
  for (let count = 0; count < 10; count += 1) await node.dispatch(1);
  await expect.poll(() => seen.at(-1), patience).toBe(10);
  expect(Math.max(...seen)).toBe(100);
});

it('an observer takes the whole state of an unrelated cluster after the rollback timeout', async () => {
  const [own, other] = [startSum(first), startSum(second)];
  await Promise.all([own.dispatch(100), other.dispatch(1).then(() => other.dispatch(1))]);
  const seen = new Set<number>();
  const { state$ } = observe([first, second], { ...sum, ...options, rollbackTimeoutMs: 100 });
  const following = state$.subscribe((each) => seen.add(each));
  onTestFinished(() => following.unsubscribe());
  await expect.poll(() => [...seen], patience).toEqual([0, 100]);
  await own.stop();
  await expect.poll(() => [...seen], patience).toEqual([0, 100, 2]);
});

it('a client does not repeat an unanswered command in a restored cluster', async () => {
  let losesAnswers = false;
  class Lossy extends WebSocket {
    override emit(event: string, ...values: unknown[]): boolean {
      const isLost = event === 'message' && losesAnswers && this.url.includes(first);
      return isLost || super.emit(event, ...values);
    }
  }
  const old = startSum(first);
  await old.read(() => 0);
  const { dispatch, close } = client<number, number>([first, second], {
    ...options,
    webSocket: Lossy,
  });
  onTestFinished(close);
  await dispatch(1);
  startSum(second, { folder: await restoredFrom(first), cluster: 'new' });
  losesAnswers = true;
  const outcome = dispatch(10).catch((error: unknown) => error);
  await expect.poll(() => old.state, patience).toBe(11);
  await old.stop();
  expect(await outcome).toMatchObject({ outcome: 'unknown' });
  expect(await dispatch(100)).toBe(101);
});

it('a client waits for its own cluster, although its list has another one', async () => {
  const folder = newFolder();
  const stop = startStore(first, folder);
  startStore(second);
  await Promise.all([first, second].map((each) => storeAt(each).put('key', each)));
  const store = storeAt(first, second);
  expect(await store.get('key')).toBe(first);
  await stop();
  const written = store.put('key', 'later');
  startStore(first, folder);
  await written;
  expect(await storeAt(second).get('key')).toBe(second);
});

it.each([
  ['founded again', []],
  ['restored', [{ key: 'kept', value: '1' }]],
  ['recovered', [{ key: 'kept', value: '2' }]],
])('a watch gets the current values of a store that was %s', async (how, values) => {
  const folder = newFolder();
  const stop = startStore(first, folder);
  const store = storeAt(first);
  await store.put('kept', '1');
  const next = how === 'restored' ? await restoredFrom(first) : newFolder();
  await store.compareAndSet('kept', '1', '2');
  await store.compareAndSet('kept', '1', '3');
  const events: WatchEvent<string, string>[] = [];
  store.watch$({ all: true }).subscribe((event) => events.push(event));
  await expect.poll(() => events, patience).not.toEqual([]);
  const history = await historyAt(first);
  await stop();
  if (how === 'recovered') await planRecovery(folder, { cluster: 'new' });
  startStore(first, how === 'recovered' ? folder : next, 'new');
  const data = (): unknown[] => events.filter(({ type }) => !['lost', 'watching'].includes(type));
  await expect.poll(data, patience).toMatchObject([{ type: 'current', isLast: true, values }]);
  await store.put('new', '');
  await expect.poll(() => data()[1], patience).toMatchObject({ changes: [{ key: 'new' }] });
  expect(await historyAt(first)).not.toBe(history);
});

it.each([
  [{ type: 'unknown', text: '' }, 'unknown', undefined],
  [{ type: 'refused', reason: 'noLeader', text: '' }, 'done', 'k'],
] as const)(
  'the command line turns to a restore only if nothing was done: %j',
  async (failure, type, value) => {
    startStore(first);
    // A read can end before the identity is applied, and the backup needs that.
    await storeAt(first).put('other', '');
    startStore(second, await restoredFrom(first), 'new');
    await storeAt(second).get('k');
    const { history: original = '' } = (await askStatus(first, 10_000)) as NodeStatus;
    const key = Buffer.from('k');
    const answer = await request(
      { type: 'command', command: { type: 'put', key, value: key, condition: null } },
      {
        nodes: [first, second],
        dialer: {
          open: (address, protocol, history) => {
            if (address !== first) return nodeDialer({}).open(address, protocol, history);
            return scriptedSocket(nodeProtocol(), () => {
              history?.onReported(original);
              return [failure];
            });
          },
        },
      },
    );
    expect([answer.type, await storeAt(second).get('k')]).toEqual([type, value]);
  },
);
