/**
 * The IndexedDB databases of the members of a room. Each version has the files `room.json` and
 * `continued-room.json`, with the rules of `formats.slow.test.ts`.
 */
import 'fake-indexeddb/auto';
import { openDB } from 'idb';
import { filter, firstValueFrom, Subject, Subscription } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { subjectChannel } from '../../adapters/network/channel/channel-network.js';
import type { Room, RoomStatus } from '../../adapters/node/room/room.js';
import { room } from '../../adapters/node/room/room.js';
import { fakeLocks } from '../storage/fake-locks.js';
import { base64, fromBase64, Records, releasesWithout } from './records.js';

interface Member {
  readonly id: string;
  readonly version: number;
  /** The keys and values of each object store, as base64. */
  readonly stores: Readonly<Record<string, readonly (readonly [string, string])[]>>;
}

type Game = Room<readonly number[], number, null, string>;

const moves = Array.from({ length: 12 }, (_, at) => at);
const reducer = (all: readonly number[], move: number) => ({ state: [...all, move], result: null });

let members = new Subscription();
beforeEach(() => void vi.stubGlobal('navigator', { locks: fakeLocks() }));
afterEach(() => {
  closeTabs();
  vi.unstubAllGlobals();
});

function closeTabs(): void {
  members.unsubscribe();
  members = new Subscription();
}

/** Returns a function that lets a member enter. Its database is `PLACE NICKNAME`. */
function roomAt(place: string) {
  const channels = subjectChannel(new Subject());
  const game = { name: 'game', channels, reducer, initialState: [], timeoutMs: 60_000 };
  return (about: string, create = false) =>
    new Promise<Game>((next, error) => {
      const own = { about, create, mayVote: about !== 'guest', database: `${place} ${about}` };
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

describe('a room whose host has continued alone', () => {
  type Members = Record<'host' | 'guest' | 'rejoined' | 'left' | 'absent', Member>;
  const continued = new Records<Members>('continued-room.json');

  const untilStatus = ({ status$ }: Game, field: keyof RoomStatus): Promise<unknown> =>
    firstValueFrom(status$.pipe(filter((status) => status[field] === true)));
  const namesIn = async ({ members$ }: Game): Promise<string[]> =>
    (await firstValueFrom(members$))
      .map(({ about, isVoter }) => (isVoter ? about.toUpperCase() : about))
      .sort();

  beforeEach(() => void vi.spyOn(console, 'warn').mockImplementation(() => undefined));
  afterEach(() => void vi.restoreAllMocks());

  /** The first history has the moves 0 to 11, and the second one also has 12 and 13. */
  async function recordContinued(): Promise<Members> {
    const enter = roomAt('continued');
    const founder = await enter('host', true);
    const [left, absent] = [await enter('left'), await enter('absent'), await enter('rejoined')];
    await expect.poll(() => namesIn(founder)).toEqual(['ABSENT', 'HOST', 'LEFT', 'REJOINED']);
    for (const move of moves) await absent.dispatch(move);
    await left.leave();
    await expect.poll(() => namesIn(absent)).toEqual(['ABSENT', 'HOST', 'REJOINED']);
    closeTabs();

    const host = await enter('host');
    await untilStatus(host, 'canContinueAlone');
    await host.continueAlone();
    const [guest, rejoined] = [await enter('guest'), await enter('rejoined')];
    await untilStatus(rejoined, 'hasRival');
    await rejoined.rejoin();
    await rejoined.dispatch(12);
    await expect.poll(() => namesIn(guest)).toEqual(['HOST', 'REJOINED', 'guest']);
    await guest.dispatch(13);
    closeTabs();
    return {
      host: await dump(host.id, 'continued host'),
      guest: await dump(guest.id, 'continued guest'),
      rejoined: await dump(rejoined.id, 'continued rejoined'),
      left: await dump(left.id, 'continued left'),
      absent: await dump(absent.id, 'continued absent'),
    };
  }

  it('has a record of this version: commit the new file', async () => {
    expect(await continued.addIfMissing(recordContinued)).toBe(false);
  });

  it('has a record of each release since 0.6', () => {
    const earlier = ['0.1.0', '0.2.0', '0.3.0', '0.4.0', '0.5.0'];
    expect(releasesWithout(continued.versions)).toEqual(earlier);
  });

  it.each(continued.versions)(
    'of version %s keeps its members, takes back one that has left, and lets an absent one rejoin',
    async (version) => {
      const stored = continued.read(version);
      const place = `continued ${version}`;
      for (const [about, member] of Object.entries(stored)) await fill(`${place} ${about}`, member);
      const enter = roomAt(place);
      const open = async (about: keyof Members): Promise<Game> => {
        const game = await enter(about);
        expect(game.id).toBe(stored[about].id);
        return game;
      };
      const [host, guest] = [await open('host'), await open('guest'), await open('rejoined')];
      const [left, absent] = [await open('left'), await open('absent')];
      await guest.dispatch(14);
      const all = [...moves, 12, 13, 14];
      await expect.poll(() => firstValueFrom(left.state$)).toEqual(all);
      expect(left.id).not.toBe(stored.left.id);

      await untilStatus(absent, 'hasRival');
      expect(await firstValueFrom(absent.state$)).toEqual(moves);
      await absent.rejoin();
      expect(await absent.read((state) => state)).toEqual(all);
      await expect
        .poll(() => namesIn(host))
        .toEqual(['ABSENT', 'HOST', 'LEFT', 'REJOINED', 'guest']);
    },
  );
});
