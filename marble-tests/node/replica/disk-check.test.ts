/** The start rules within one node. `deployment/disk-check.test.ts` runs them in clusters. */
import { NEVER, ReplaySubject, Subject } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { inlineSnapshots } from '../../../adapters/codec/snapshot-store.js';
import type { DiskCheckOptions } from '../../../adapters/node/replica/start/disk-check.js';
import { DiskCheck } from '../../../adapters/node/replica/start/disk-check.js';
import type { StartStore } from '../../../adapters/node/replica/start/start-store.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import { reply } from '../../../adapters/tools/testing/alphabet.js';
import { clusterOf, toDemoted } from '../../../lib/cluster-config.js';

const config = clusterOf(['a', 'b', 'c']);
const startOfC = { id: 'c', address: 'c:1', run: 1, generation: 6000 };

/** It has a snapshot up to index 1, and lacks the entries up to 9. */
let store: StartStore<Uint8Array>;

function storeOn(disk: MemoryDisk<Uint8Array, Uint8Array>, marks = {}): StartStore<Uint8Array> {
  const opened = memoryStore(disk);
  return {
    ...opened,
    recovered: { ...opened.recovered, ...marks },
    snapshots: inlineSnapshots,
    isOutdated: false,
    setLostPosition: async () => undefined,
    peerLogs: new Map(),
    savePeerLogs: () => undefined,
  };
}

beforeEach(() => {
  vi.useFakeTimers();
  const disk = new MemoryDisk<Uint8Array, Uint8Array>();
  const snapshot = { position: { term: 1, index: 1 }, config, data: new Uint8Array() };
  disk.write({ type: 'persist', sequence: 1, hardState: null, entries: null, snapshot });
  const lostPosition = { term: 1, index: 9 };
  store = storeOn(disk, { currentTerm: 1, lostPosition });
});
afterEach(() => vi.useRealTimers());

/** Starts the node a, which reaches no other one. */
async function start(
  options: Partial<DiskCheckOptions<Uint8Array>> = {},
): Promise<DiskCheck<Uint8Array>> {
  const check = new DiskCheck({
    id: 'a',
    address: 'a:1',
    applied$: NEVER,
    stop$: NEVER,
    openStore: async () => store,
    initialVoters: () => config.voters,
    config: () => config,
    currentTerm: () => 1,
    running: () => null,
    history: () => null,
    incarnationOf: () => 0,
    others: () => new Map([['b:1', 'b']]),
    addressOf: (id) => `${id}:1`,
    ask: async () => new Error('refused'),
    ...options,
  });
  await check.open();
  return check;
}

describe('a node that has lost entries', () => {
  const applied$ = new Subject<number>();

  it('keeps the mark of its disk until it has them, and is a voter (G11)', async () => {
    const [onEvent, setMark] = [vi.fn(), vi.spyOn(store, 'setLostPosition')];
    let current = config;
    const check = await start({ applied$, onEvent, config: () => current });
    const watching = check.watchProgress(store).subscribe();
    applied$.next(8);
    current = toDemoted(config, 'a');
    applied$.next(9);
    expect(setMark).not.toHaveBeenCalled();
    current = config;
    applied$.next(11);
    expect(setMark.mock.calls).toEqual([[null]]);
    expect(onEvent.mock.calls).toEqual([[{ type: 'diskCaughtUp', index: 9 }]]);
    watching.unsubscribe();
  });

  it.each(['has its log', 'ends'])('tells the others where it is until it %s', async (end) => {
    const ask = vi.fn<DiskCheckOptions['ask']>(async () => new Error('refused'));
    const watching = (await start({ applied$, ask })).watchProgress(store).subscribe();
    const sentWithin = async (ms: number): Promise<unknown[]> => {
      ask.mockClear();
      await vi.advanceTimersByTimeAsync(ms);
      return ask.mock.calls.map(([to, request]) => ({ to, ...request }));
    };
    const announcement = { to: 'b:1', type: 'start', id: 'a', address: 'a:1' };
    expect(await sentWithin(2000)).toMatchObject([announcement, announcement]);
    // Entries that it had before.
    applied$.next(1);
    expect(await sentWithin(1000)).toMatchObject([announcement]);
    if (end === 'ends') watching.unsubscribe();
    else applied$.next(9);
    expect(await sentWithin(5000)).toEqual([]);
    watching.unsubscribe();
  });
});

it.each([
  ['lacks an acknowledged entry', 2, 4, {}, true],
  ['has an earlier term', 1, 9, {}, true],
  ['has the acknowledged entries', 2, 5, {}, false],
  ['has fewer entries in a later term', 3, 4, {}, false],
  ['lacks an entry that it has refused', 2, 4, { refused: true }, false],
  ['lacks a term of a forged reply', 2, 5, { term: 9 }, false],
  ['lacks an entry of a forged reply', 2, 5, { lastPosition: { term: 2, index: 9 } }, false],
])('a restarted leader judges a disk that %s', async (_, term, lastIndex, changed, isOutdated) => {
  const { disks } = (await start()).exchange;
  const last = { term: 2, index: 5 };
  disks.onReply({ ...reply('c', 2, { last }), ...changed }, last);
  disks.onReply(reply('c', 2), last);
  const answer = (await start()).exchange.answer({ ...startOfC, term, lastIndex });
  expect(answer).toMatchObject({ isOutdated, mayBeCopy: false, missing: null });
});

it('a node that starts drops the saved positions of removed members', async () => {
  for (const id of ['b', 'gone']) store.peerLogs.set(id, { term: 1, index: 1, wasLeader: false });
  await start();
  expect([...store.peerLogs.keys()]).toEqual(['b']);
});

describe('a node whose questions get no answer', () => {
  it.each([
    ['waits longer in each round if its disk is empty', true, [2000, 4000, 6000, 8000, 8000]],
    ['starts after one short wait if its disk is intact', false, [500]],
  ])('%s', async (_, isEmpty, expected) => {
    if (isEmpty) store = storeOn(new MemoryDisk());
    const stop$ = new ReplaySubject<void>(1);
    const ask = vi.fn<DiskCheckOptions['ask']>(async () => new Error('no answer in time'));
    const started = start({ ask, stop$ });
    await vi.advanceTimersByTimeAsync(600);
    stop$.next();
    await started;
    expect(ask.mock.calls.map(([, , timeoutMs]) => timeoutMs)).toEqual(expected);
  });
});
