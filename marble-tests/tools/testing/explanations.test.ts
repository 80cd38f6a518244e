/** A diagram that fails says why. */
import { EMPTY, of, throwError } from 'rxjs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, Refused } from '../../../adapters/data/app/index.js';
import { clock } from '../../../adapters/clock/clock.js';
import { memoryNetwork } from '../../../adapters/network/memory-network.js';
import { whileLeader } from '../../../adapters/node/recipes/while-leader.js';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import { memoryStore } from '../../../adapters/storage/memory-store.js';
import { usingStore } from '../../../adapters/storage/using-store.js';
import { AppCluster } from '../../../adapters/tools/testing/app-cluster.js';
import { diagram } from '../../../adapters/tools/testing/diagrams.js';

afterEach(() => vi.restoreAllMocks());

function replicaWith(options: object = {}) {
  return customReplica({
    id: 'a',
    initialVoters: ['a'],
    reducer: (sum: number, by: number) => ({ state: sum + by, result: null }),
    initialState: 0,
    store: memoryStore(),
    network: memoryNetwork<Uint8Array, Uint8Array>().node('a'),
    ...options,
  });
}

it.each([
  ['{"Map":[["ann",{"Set":[1,2]}]]}', new Map([['ann', new Set([1, 2])]])],
  ['["NaN","Infinity","-0",null]', [NaN, Infinity, -0, null]],
  ['"(function)"', () => 1],
])('a diagram prints %s', (text, value) => {
  expect(diagram((m) => m.expectObservable(of(value)).toBe('|'))).toThrow(`a: ${text}`);
});

it('a diagram compares the code of a refusal, and its data if both have some', () => {
  const refused$ = throwError(() => new Refused('full', 'no', 5));
  const expecting = (error: Error) =>
    diagram((m) => m.expectObservable(refused$).toBe('#', {}, error));
  expect(expecting(new Refused('closed', 'no'))).toThrow(/"code":"closed".*\n.*"code":"full"/);
  expect(expecting(new Refused('full', 'no', 6))).toThrow(/"data":6.*\n.*"data":5/);
  expect(expecting(new Refused('full', 'no'))).not.toThrow();
});

describe('a promise in a diagram', () => {
  const { command, query, task, app } = defineApp({ user: z.string(), tables: {} });
  const mailer = app({
    mail: task(() => Promise.resolve()),
    open: query(() => true),
    order: command(({ schedule }) => schedule({}, 'mail')),
  });
  const order = () => {
    const page = new AppCluster(mailer).connect('ann');
    page.query.open().subscribe({ error: () => undefined });
    return page.command.order();
  };

  it.each([
    ['the task mail', order],
    ['whileLeader', () => whileLeader(replicaWith(), () => Promise.resolve()).subscribe()],
    [
      'usingStore',
      () =>
        usingStore(
          async () => memoryStore(),
          () => EMPTY,
        ).subscribe(),
    ],
    ['the option store', () => replicaWith({ store: new Promise(() => undefined) })],
  ])('is named in one warning, and in the error: %s', (source, start) => {
    const warn = vi.spyOn(console, 'warn').mockReturnValue();
    const text = `${source} gives a promise, and no promise settles in a marble diagram`;
    const test = diagram((m) => {
      void start();
      m.expectObservable(EMPTY).toBe('a');
    });
    expect(test).toThrow(text);
    expect(warn.mock.calls.filter(([each]) => String(each).includes(text))).toHaveLength(1);
  });

  it('gets no warning if it is the result of a command', () => {
    const warn = vi.spyOn(console, 'warn').mockReturnValue();
    diagram(() => {
      const node = replicaWith();
      whileLeader(node, () => node.dispatch(1)).subscribe();
    })();
    expect(warn.mock.calls.join()).not.toContain('promise');
  });
});

it.each([
  [/clock must be .* clock\(\)/, { clock }],
  [/network must be .*\.node\(id\)/, { network: memoryNetwork() }],
  [/store: it must be .* memoryStore\(\)/, { store: memoryStore().storage }],
])('a custom replica names a wrong adapter: %s', async (message, wrong) => {
  const dispatch = async () => replicaWith({ ...wrong, onWarning: () => undefined }).dispatch(1);
  await expect(dispatch()).rejects.toThrow(message);
});
