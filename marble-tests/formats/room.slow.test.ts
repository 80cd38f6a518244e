/**
 * The IndexedDB databases of the members of a room. Each version has a file `room.json`, with the
 * rules of `formats.slow.test.ts`.
 */
import 'fake-indexeddb/auto';
import { openDB } from 'idb';
import { firstValueFrom, Subject, Subscription } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { subjectChannel } from '../../adapters/network/channel/channel-network.js';
import type { Room } from '../../adapters/room/room.js';
import { room } from '../../adapters/room/room.js';
import { fakeLocks } from '../storage/fake-locks.js';
import { base64, fromBase64, Records, releasesWithout } from './records.js';

interface Member {
  readonly id: string;
  readonly version: number;
  /** The keys and values of each object store, as base64. */
  readonly stores: Readonly<Record<string, readonly (readonly [string, string])[]>>;
}

const moves = Array.from({ length: 12 }, (_, at) => at);
const reducer = (all: readonly number[], move: number) => ({ state: [...all, move], result: null });

let members = new Subscription();
beforeEach(() => void vi.stubGlobal('navigator', { locks: fakeLocks() }));
afterEach(() => {
  members.unsubscribe();
  members = new Subscription();
  vi.unstubAllGlobals();
});

/** Returns a function that lets a member enter. Its database is `PLACE NICKNAME`. */
function roomAt(place: string) {
  const channels = subjectChannel(new Subject());
  const game = { name: 'game', channels, reducer, initialState: [], timeoutMs: 60_000 };
  return (about: string, create = false) =>
    new Promise<Room<readonly number[], number, null, string>>((next, error) => {
      const own = { about, create, database: `${place} ${about}` };
      const room$ = room({ ...game, ...own, snapshotEvery: { entries: 10 } });
      members.add(room$.subscribe({ next, error }));
    });
}

async function dump(id: string, name: string): Promise<Member> {
  const database = await openDB(name);
  const stores: Record<string, [string, string][]> = {};
  for (const store of database.objectStoreNames) {
    const [keys, values] = [await database.getAllKeys(store), await database.getAll(store)];
    stores[store] = keys.map((key, at) => [
      base64(new Uint8Array(key as ArrayBuffer)),
      base64(values[at] as Uint8Array),
    ]);
  }
  database.close();
  return { id, version: database.version, stores };
}

async function fill(name: string, { version, stores }: Member): Promise<void> {
  const database = await openDB(name, version, {
    upgrade: (made) => Object.keys(stores).forEach((store) => made.createObjectStore(store)),
  });
  for (const [store, pairs] of Object.entries(stores)) {
    for (const [key, value] of pairs) {
      await database.put(store, fromBase64(value), fromBase64(key) as BufferSource);
    }
  }
  database.close();
}

async function record(): Promise<Record<'ann' | 'bob', Member>> {
  const enter = roomAt('recorded');
  const [ann, bob] = [await enter('ann', true), await enter('bob')];
  for (const move of moves) await bob.dispatch(move);
  members.unsubscribe();
  return { ann: await dump(ann.id, 'recorded ann'), bob: await dump(bob.id, 'recorded bob') };
}

const records = new Records<Record<'ann' | 'bob', Member>>('room.json');

it('this version has a record: commit the new file', async () => {
  expect(await records.addIfMissing(record)).toBe(false);
});

it('each release since 0.5 has a record', () => {
  expect(releasesWithout(records.versions)).toEqual(['0.1.0', '0.2.0', '0.3.0', '0.4.0']);
});

describe.each(records.versions)('version %s', (version) => {
  it('has members that find each other again, and admit a newcomer', async () => {
    const stored = records.read(version);
    for (const [about, member] of Object.entries(stored)) await fill(`${version} ${about}`, member);
    const enter = roomAt(version);
    const [ann, bob, cy] = [await enter('ann', true), await enter('bob'), await enter('cy')];
    expect([ann.id, bob.id]).toEqual([stored.ann.id, stored.bob.id]);
    await cy.dispatch(99);
    expect(await ann.read((all) => all)).toEqual([...moves, 99]);
    const names = async () => (await firstValueFrom(bob.members$)).map(({ about }) => about);
    await expect.poll(names).toEqual(['ann', 'bob', 'cy']);
  });
});
