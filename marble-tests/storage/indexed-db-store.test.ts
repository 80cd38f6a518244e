/**
 * Storage in IndexedDB: on Node with fake-indexeddb and fake locks, in `npm run test:browser` with
 * those of Chromium.
 */
import { openDB } from 'idb';
import { NEVER, startWith } from 'rxjs';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { byteCodec } from '../../adapters/codec/values.js';
import { crc32 } from '../../adapters/codec/checksum.js';
import { indexedDbStore } from '../../adapters/storage/indexed-db-store.js';
import { holdLock } from '../../adapters/storage/web-lock.js';
import { lockingOpenings } from '../../adapters/storage/locking.js';
import type { StoreContent, Write } from '../../adapters/tools/testing/storage-model.js';
import {
  recoveredContent,
  nothing,
  applyWrite,
} from '../../adapters/tools/testing/storage-model.js';
import { storageAcceptance } from '../../adapters/tools/testing/storage-acceptance.js';
import { Run } from '../../adapters/tools/testing/storage-run.js';
import { clusterOf } from '../../lib/cluster-config.js';
import { emptyEntries, entriesOf } from '../../lib/entries.js';
import { origin } from '../../lib/position.js';
import { fakeLocks } from './fake-locks.js';

if (typeof indexedDB === 'undefined') Object.assign(globalThis, await import('fake-indexeddb'));
if (globalThis.navigator?.locks === undefined) vi.stubGlobal('navigator', { locks: fakeLocks() });

afterEach(() => {
  vi.restoreAllMocks();
});

let databases = 0;
const newDatabase = (): string => `store-${Math.random()}-${(databases += 1)}`;

const codecs = { commands: byteCodec, snapshots: byteCodec };
const openAt = (database: string, options = {}) =>
  indexedDbStore({ database, cluster: 'acceptance', node: 'a', ...codecs, waitMs: 0, ...options });

/** The suite throws on failure; vitest is set to require an assertion. */
const test = (name: string, body: () => void | Promise<void>) =>
  it(name, async () => expect(await body()).toBeUndefined());

describe('indexedDbStore', () => {
  storageAcceptance(test, () => {
    const database = newDatabase();
    return { open: () => openAt(database) };
  });
});

const term = (currentTerm: number): Write => ({ hardState: { currentTerm, votedFor: null } });
const append = (index: number, ...bytes: number[]): Write => ({
  entries: entriesOf(index === 0 ? origin : { term: 1, index }, [
    index === 0 ? { type: 'term', term: 1 } : { type: 'command', command: Uint8Array.from(bytes) },
  ]),
});

/** Two records, and a term. */
const history = [term(1), append(0), append(1, 7)];
const whole = history.reduce(applyWrite, nothing);

async function written(database: string, writes: readonly Write[] = history): Promise<string> {
  const run = new Run(await openAt(database));
  for (const write of writes) run.persist(write);
  await run.close();
  return database;
}

async function opened(database: string): Promise<StoreContent> {
  const store = await openAt(database);
  await store.close();
  return recoveredContent(store.recovered);
}

it('saves the marks of the replay check with the next write, or when it closes', async () => {
  const marks = {
    outcomes: { index: 1, fingerprint: -5 },
    starts: [],
    state: null,
  };
  for (const writes of [[], history]) {
    const database = newDatabase();
    const store = await openAt(database);
    store.marks?.note(marks, true);
    const run = new Run(store);
    for (const write of writes) run.persist(write);
    await run.close();
    const next = await openAt(database);
    await next.close();
    expect(next.marks?.saved).toEqual(marks);
  }
});

async function changed(
  name: string,
  change: (store: { get: Get; put: Put; delete: Delete }) => Promise<unknown>,
): Promise<void> {
  const database = await openDB(name);
  const { store, done } = database.transaction('records', 'readwrite');
  await change({
    get: (key) => store.get(key) as Promise<Uint8Array>,
    put: (key, value) => store.put(value, key),
    delete: (key) => store.delete(key),
  });
  await done;
  database.close();
}
type Key = Uint8Array<ArrayBuffer>;
type Get = (key: Key) => Promise<Uint8Array>;
type Put = (key: IDBValidKey, value: unknown) => Promise<unknown>;
type Delete = (key: Key) => Promise<unknown>;

const text = (key: string): Key => new TextEncoder().encode(key);
const record = (number: number): Key => Uint8Array.of(0x72, 0, 0, 0, 0, 0, 0, 0, number);

describe('the wait for a lock on a busy page', () => {
  const waitMs = 400;
  const task = (): Promise<void> => new Promise((resolve) => setTimeout(resolve));
  const compute = (): void => {
    for (const end = performance.now() + 1.5 * waitMs; performance.now() < end;);
  };

  it('gets a lock that is free', async () => {
    const waiting = holdLock(newDatabase(), 'here', waitMs);
    compute();
    const lock = await waiting;
    expect(lock.isHeld).toBe(true);
    lock.release();
  });

  it('gets a lock whose holder needs a further task of this page to release it', async () => {
    const name = newDatabase();
    const first = await holdLock(name, 'here', 0);
    const waiting = holdLock(name, 'here', waitMs);
    compute();
    void task()
      .then(task)
      .then(() => first.release());
    const lock = await waiting;
    expect(lock.isHeld).toBe(true);
    lock.release();
  });

  it('gets a lock whose grant arrives after all timers of the wait', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    for (let round = 0; round < 50; round += 1) {
      const name = newDatabase();
      const waiting = holdLock(name, 'here', waitMs);
      await Promise.resolve();
      vi.runAllTimers();
      const lock = await waiting;
      expect(lock.isHeld).toBe(true);
      lock.release();
    }
  });

  it('leaves no timer, and is not ended by a waitMs beyond the range of timers', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const name = newDatabase();
    const first = await holdLock(name, 'here', 0);
    const waiting = holdLock(name, 'here', Number.MAX_SAFE_INTEGER);
    vi.advanceTimersByTime(3_600_000);
    expect(vi.getTimerCount()).toBe(1);
    first.release();
    (await waiting).release();
    expect(vi.getTimerCount()).toBe(0);
  });

  it("is not 'locked' if the browser refuses locks to the page", async () => {
    const refusal = new DOMException('access is denied', 'SecurityError');
    vi.spyOn(navigator.locks, 'request').mockRejectedValue(refusal);
    const waiting = holdLock(newDatabase(), 'here', waitMs);
    await expect(waiting).rejects.toMatchObject({ reason: 'failed', cause: refusal });
  });
});

describe('a database', () => {
  it('is locked for a second store until the first is closed (G10)', async () => {
    const database = newDatabase();
    const store = await openAt(database);
    await expect(openAt(database)).rejects.toMatchObject({ name: 'StoreError', reason: 'locked' });
    await expect(openAt(database)).rejects.toThrow(/another tab or worker holds it/);
    await store.close();
    const again = await openAt(database);
    expect(again.recovered.generation).toBe(store.recovered.generation + 1);
    await again.close();
  });

  it('is waited for while another page closes it', async () => {
    const database = newDatabase();
    const store = await openAt(database);
    const waiting = openAt(database, { waitMs: 60_000 });
    await store.close();
    await (await waiting).close();
    const held = await openAt(database);
    await expect(openAt(database, { waitMs: 20 })).rejects.toMatchObject({ reason: 'locked' });
    await held.close();
  });

  it('is not written after its lock was stolen (G10)', async () => {
    const database = newDatabase();
    const run = new Run(await openAt(database));
    await navigator.locks.request(`rxraft ${database}`, { steal: true }, () => undefined);
    run.persist(term(1));
    await run.settled();
    expect([run.ending, run.answers]).toEqual(['failed', []]);
    expect(run.error).toMatchObject({ name: 'StoreError', reason: 'locked' });
    await run.store.close();
    expect(await opened(database)).toEqual(nothing);
  });

  it('is closed when it is refused', async () => {
    const database = await written(newDatabase());
    await expect(openAt(database, { node: 'b' })).rejects.toMatchObject({ reason: 'foreign' });
    expect(await opened(database)).toEqual(whole);
  });

  it('is refused without Web Locks', async () => {
    const real = navigator;
    vi.stubGlobal('navigator', {});
    try {
      await expect(openAt(newDatabase())).rejects.toThrow(/https/);
    } finally {
      vi.stubGlobal('navigator', real);
    }
  });

  it('belongs to one node of one cluster; an invalid node id is refused', async () => {
    const database = await written(newDatabase());
    for (const owner of [{ node: 'b' }, { cluster: 'other' }]) {
      const refused = openAt(database, owner);
      await expect(refused).rejects.toMatchObject({ name: 'StoreError', reason: 'foreign' });
      await expect(openAt(database, owner)).rejects.toThrow('node "a" of cluster "acceptance"');
    }
    expect(await opened(database)).toEqual(whole);
    await expect(openAt(newDatabase(), { node: '' })).rejects.toMatchObject({ field: 'node' });
    const unnamed = openAt(newDatabase(), { cluster: undefined });
    await expect(unnamed).rejects.toMatchObject({ field: 'cluster' });
  });

  it('of another program, or of a newer version, is refused (G17)', async () => {
    const [other, later] = [newDatabase(), newDatabase()];
    (await openDB(other, 1, { upgrade: (made) => void made.createObjectStore('other') })).close();
    await expect(openAt(other)).rejects.toMatchObject({ name: 'StoreError', reason: 'foreign' });
    (await openDB(later, 2)).close();
    await expect(openAt(later)).rejects.toMatchObject({ name: 'StoreError', reason: 'version' });
  });
});

describe('records', () => {
  it.each<[string, Key, string, string]>([
    ['the first', record(1), 'gap', 'record 2'],
    ['the last', record(2), 'gap', 'record 2'],
    ['the head', text('head'), 'missing', 'head'],
    ['the identity', text('identity'), 'missing', 'identity'],
  ])('without %s are refused, and nothing is changed (C11)', async (_, key, reason, message) => {
    const database = await written(newDatabase());
    await changed(database, (store) => store.delete(key));
    for (const time of ['first', 'second']) {
      await expect(openAt(database), time).rejects.toMatchObject({ name: 'StoreError', reason });
      await expect(openAt(database), time).rejects.toThrow(message);
      await expect(openAt(database), time).rejects.toThrow(database);
    }
  });

  it('with any byte of any value changed are refused as damaged (C10, G2)', async () => {
    for (const key of [text('head'), text('identity'), record(1), record(2)]) {
      const database = await written(newDatabase());
      let sound = new Uint8Array(0);
      await changed(database, async (store) => (sound = Uint8Array.from(await store.get(key))));
      for (let at = 0; at < sound.length; at += 5) {
        const bad = sound.map((byte, place) => (place === at ? byte ^ (1 << (at % 8)) : byte));
        await changed(database, (store) => store.put(key, bad));
        await expect(openAt(database), `${at}`).rejects.toMatchObject({ reason: 'damaged' });
      }
      await changed(database, (store) => store.put(key, 'no bytes'));
      await expect(openAt(database)).rejects.toMatchObject({ reason: 'damaged' });
      await changed(database, (store) => store.put(key, sound));
      expect(await opened(database)).toEqual(whole);
    }
  });

  it('with a number as key are refused as damaged (H10)', async () => {
    const database = await written(newDatabase());
    await changed(database, (store) => store.put(2 ** 20, Uint8Array.of(1)));
    await expect(openAt(database)).rejects.toMatchObject({ reason: 'damaged' });
  });

  it('of an unknown format version are refused (G17)', async () => {
    for (const key of [text('head'), text('identity'), record(1)]) {
      const database = await written(newDatabase());
      await changed(database, async (store) => {
        const sealed = Uint8Array.from(await store.get(key)).fill(2, 0, 1);
        const checksum = crc32(sealed.subarray(5), crc32(key, crc32(sealed.subarray(0, 1))));
        new DataView(sealed.buffer).setUint32(1, checksum);
        await store.put(key, sealed);
      });
      await expect(openAt(database)).rejects.toMatchObject({ reason: 'version' });
      await expect(openAt(database)).rejects.toThrow('format version 2');
    }
  });

  it('are recovered in several reads', async () => {
    const many = [term(1), append(0)];
    for (let index = 1; index < 300; index += 1) many.push(append(index, index & 255));
    const database = await written(newDatabase(), many);
    expect(await opened(database)).toEqual(many.reduce(applyWrite, nothing));
    const cut = { entries: emptyEntries(origin) };
    await written(database, [cut]);
    expect(await opened(database)).toEqual([...many, cut].reduce(applyWrite, nothing));
  });
});

type Begin = (this: IDBDatabase, ...rest: readonly unknown[]) => IDBTransaction;

describe('writes', () => {
  const transaction = Reflect.get(IDBDatabase.prototype, 'transaction') as Begin;

  it('all have strict durability, including that of the generation (G15)', async () => {
    const asked = vi.spyOn(IDBDatabase.prototype, 'transaction');
    const database = await written(newDatabase());
    const writing = asked.mock.calls.filter(([, mode]) => mode === 'readwrite');
    expect(writing.length).toBeGreaterThanOrEqual(2);
    for (const [, , options] of writing) expect(options).toEqual({ durability: 'strict' });
    expect(await opened(database)).toEqual(whole);
  });

  it('are refused if the browser does not support strict durability (G15)', async () => {
    vi.spyOn(IDBDatabase.prototype, 'transaction').mockImplementation(function (
      this: IDBDatabase,
      names,
      mode,
    ) {
      return transaction.call(this, names, mode);
    });
    await expect(openAt(newDatabase())).rejects.toMatchObject({ reason: 'failed' });
    await expect(openAt(newDatabase())).rejects.toThrow(/strict durability/);
  });

  it('are one transaction if they arrive during another write (J8)', async () => {
    const run = new Run(await openAt(newDatabase()));
    const asked = vi.spyOn(IDBDatabase.prototype, 'transaction');
    for (let number = 1; number <= 100; number += 1) run.persist(term(number));
    await run.settled();
    expect([asked.mock.calls.length, run.answers]).toEqual([2, [1, 100]]);
    await run.close();
  });

  it('that fail end the run: nothing more is acknowledged or written (G3)', async () => {
    const database = await written(newDatabase());
    const run = new Run(await openAt(database));
    const put = vi.spyOn(IDBObjectStore.prototype, 'put').mockImplementation(() => {
      throw new DOMException('the disk is full', 'QuotaExceededError');
    });
    run.persist(term(9));
    await run.settled();
    put.mockRestore();
    run.persist(term(10));
    expect([run.ending, run.answers]).toEqual(['failed', []]);
    expect(run.error).toMatchObject({ name: 'StoreError', reason: 'failed' });
    expect((run.error as Error).message).toMatch(/make room, and start the node again/);
    await run.store.close();
    expect(await opened(database)).toEqual(whole);
  });

  it('that are aborted end the run, and leave nothing of the batch (G8)', async () => {
    const database = await written(newDatabase());
    const run = new Run(await openAt(database));
    vi.spyOn(IDBDatabase.prototype, 'transaction').mockImplementation(function (
      this: IDBDatabase,
      ...rest
    ) {
      const begun = transaction.apply(this, rest);
      queueMicrotask(() => begun.abort());
      return begun;
    });
    run.persist({ ...term(3), ...append(2, 9) });
    await run.settled();
    vi.restoreAllMocks();
    expect([run.ending, run.answers]).toEqual(['failed', []]);
    await run.store.close();
    expect(await opened(database)).toEqual(whole);
  });
});

it('erase leaves an empty store, which stays locked and takes another node', async () => {
  const database = await written(newDatabase());
  const store = await openAt(database);
  store.keepOpen?.();
  store.noteCommitted?.(2);
  const snapshot = {
    position: { term: 1, index: 1 },
    config: clusterOf(['a']),
    data: Uint8Array.of(1),
  };
  const write = { type: 'persist', sequence: 1, hardState: null, entries: null, snapshot } as const;
  // The write is still under way.
  store
    .storage(NEVER.pipe(startWith(write)))
    .subscribe()
    .unsubscribe();
  await store.erase?.({ currentTerm: 1, votedFor: 'new' });
  await expect(openAt(database)).rejects.toMatchObject({ reason: 'locked' });
  const second = new Run(store);
  second.persist(append(0));
  store.noteCommitted?.(1);
  await second.close();
  const reopened = await openAt(database);
  await reopened.close();
  expect(reopened.recovered).toMatchObject({ snapshot: null, commitIndex: 1 });
  expect(recoveredContent(reopened.recovered)).toEqual(
    [{ hardState: { currentTerm: 1, votedFor: 'new' } }, append(0)].reduce(applyWrite, nothing),
  );
});

it('tells usingStore that it locks its database', async () => {
  const opening = openAt(newDatabase());
  expect(lockingOpenings.has(opening)).toBe(true);
  await (await opening).close();
});
