/** What each store does for a node that a program wires with `loop`. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Observable } from 'rxjs';
import {
  catchError,
  concat,
  defer,
  EMPTY,
  firstValueFrom,
  lastValueFrom,
  NEVER,
  of,
  switchMap,
  throwError,
} from 'rxjs';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { byteCodec } from '../../adapters/codec/values.js';
import { diskStore } from '../../adapters/storage/disk/disk-store.js';
import { usingStore } from '../../adapters/storage/index.js';
import { indexedDbStore } from '../../adapters/storage/indexed-db-store.js';
import { holdLock } from '../../adapters/storage/web-lock.js';
import { MemoryDisk, memoryStore } from '../../adapters/storage/memory-store.js';
import type { Store } from '../../adapters/storage/store.js';
import type { Input, RaftConfig } from '../../lib/index.js';
import { loop, ofType, origin, raft } from '../../lib/index.js';
import { fakeLocks } from './fake-locks.js';

Object.assign(globalThis, await import('fake-indexeddb'));
vi.stubGlobal('navigator', { locks: fakeLocks() });

const base = mkdtempSync(join(tmpdir(), 'rxraft-'));
afterAll(() => rmSync(base, { recursive: true }));

type AnyStore = Store<unknown, unknown>;
type Open = () => Promise<AnyStore>;

const owner = { cluster: 'c', node: 'a', commands: byteCodec, snapshots: byteCodec, waitMs: 0 };
let places = 0;
const newPlace = (): string => join(base, `${(places += 1)}`);
const durable = {
  indexedDb: (database = newPlace()) => (() => indexedDbStore({ ...owner, database })) as Open,
  disk: (folder = newPlace()) => (() => diskStore({ ...owner, folder })) as unknown as Open,
};
const memory =
  (disk = new MemoryDisk()): Open =>
  async () =>
    memoryStore(disk);

const initialVoters = ['a', 'b', 'c'];

/** Runs a node until it has saved a request for its vote in this term. */
function vote(store: AnyStore, config: Partial<RaftConfig>, term: number): Promise<unknown> {
  const input: Input = {
    type: 'received',
    message: { type: 'requestVoteCall', from: 'b', term, isTransfer: true, lastPosition: origin },
  };
  return lastValueFrom(
    of(input)
      .pipe(raft({ id: 'a', ...config }), ofType('persist'))
      .pipe(store.storage),
  );
}

async function contentOf(open: Open): Promise<AnyStore['recovered']> {
  const store = await open();
  await store.close();
  return { ...store.recovered, generation: 0 };
}

describe.each(Object.entries({ ...durable, memory }))('the store in %s', (_, create) => {
  it('refuses a core that did not start from its content, and writes nothing', async () => {
    const [open, openOther] = [create(), create()];
    await vote(await openOther(), { initialVoters }, 2);
    await vote(await open(), { initialVoters }, 1);
    const stale = await contentOf(open);
    await vote(await open(), stale, 2);
    const content = await contentOf(open);
    for (const config of [{ initialVoters }, {}, stale, await contentOf(openOther)]) {
      await expect(vote(await open(), config, 3)).rejects.toThrow('pass its `recovered`');
    }
    expect(await contentOf(open)).toEqual(content);
  });
});

describe.each(Object.entries(durable))('the store in %s', (_, create) => {
  const generationOf = ({ recovered }: AnyStore): Observable<number> => of(recovered.generation);

  it('opens again at once after unsubscribing, an error and completion', async () => {
    const open = create();
    const run = (action$: Observable<never>): Observable<unknown> =>
      defer(open).pipe(switchMap(({ storage }) => storage(action$)));
    NEVER.pipe((await open()).storage)
      .subscribe()
      .unsubscribe();
    const ended$ = run(throwError(() => new Error('ended'))).pipe(catchError(() => run(EMPTY)));
    expect(await firstValueFrom(concat(ended$, usingStore(open, generationOf)))).toBe(4);
  });

  it('is closed by usingStore if the subscriber leaves while it opens', async () => {
    const open = create();
    const visit$ = of(1, 2).pipe(switchMap(() => usingStore(open, generationOf)));
    expect(await lastValueFrom(visit$)).toBe(2);
  });

  it('saves the marks that a program notes after the end', async () => {
    const open = create();
    const store = await open();
    await vote(store, {}, 1);
    store.marks?.note({ late: true } as never, false);
    await store.close();
    const saved$ = usingStore(open, ({ marks }) => of(marks?.saved));
    expect(await lastValueFrom(saved$)).toEqual({ late: true });
  });

  it('stays locked after keepOpen', async () => {
    const open = create();
    const store = await open();
    store.keepOpen?.();
    await vote(store, {}, 1);
    await expect(open()).rejects.toMatchObject({ reason: 'locked' });
    await store.close();
  });
});

describe('IndexedDB', () => {
  it('lets a loop apply the committed entries of its last run before any election', async () => {
    const open = durable.indexedDb();
    const idle = { network: () => NEVER, stateMachine: () => NEVER };
    const applied$ = (type: 'timedOut' | 'minimumElapsed'): Observable<unknown> =>
      usingStore(open, ({ recovered, storage }) => {
        const core = raft({ id: 'a', initialVoters: ['a'], ...recovered });
        const clock = () => defer(async () => ({ type }));
        return loop(core, { ...idle, storage, clock }).pipe(ofType('apply'));
      });
    const first = await firstValueFrom(applied$('timedOut'));
    expect(await firstValueFrom(applied$('minimumElapsed'))).toEqual(first);
  });

  it('is released for other tabs when its node ends', async () => {
    await vote(await durable.indexedDb('left')(), {}, 1);
    expect(await holdLock('rxraft left', 'another tab', 60_000)).toMatchObject({ isHeld: true });
  });

  it('keeps the commit index of a tab that is simply closed', async () => {
    const open = durable.indexedDb();
    const store = await open();
    store.keepOpen?.();
    await vote(store, { initialVoters }, 1);
    for (const index of [1, 0]) store.noteCommitted?.(index);
    // The browser releases the locks of a closed tab.
    vi.stubGlobal('navigator', { locks: fakeLocks() });
    expect(await open()).toMatchObject({ recovered: { commitIndex: 1 } });
  });
});
