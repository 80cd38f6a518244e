/** The core's rules for lost data, in a room. `group.ts` explains the letters. */
import {
  distinctUntilChanged,
  firstValueFrom,
  lastValueFrom,
  map,
  merge,
  of,
  Subject,
  switchMap,
  tap,
} from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { subjectChannel } from '../../../adapters/network/channel/channel-network.js';
import { hardStateOf, identify, randomId } from '../../../adapters/node/room/identity.js';
import type { Room, RoomStore } from '../../../adapters/node/room/room.js';
import { ConfigError, room } from '../../../adapters/node/room/room.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import { joiningVote } from '../../../lib/stages.js';
import { ofType } from '../../../lib/selectors.js';
import { outcomeOf, pass, settle } from '../../stepped-time.js';
import { story, sums } from './group.js';

const newDisk = () => new MemoryDisk<Uint8Array, Uint8Array>();

it.each([joiningVote, '0123456789abcd'])(
  'the store keeps the vote %s beside the identity',
  async (vote) => {
    const disk = newDisk();
    const own = { id: randomId(), history: randomId() };
    disk.erase(hardStateOf('sums', own));
    const inner = memoryStore(disk);
    const written: unknown[] = [];
    const storage: RoomStore['storage'] = (write$) =>
      write$.pipe(
        tap((each) => written.push(each.hardState)),
        inner.storage,
      );
    const { store, identity } = identify({ ...inner, storage }, 'sums');
    identity.hasLeft = true;
    const hardState = { currentTerm: 2, votedFor: vote, isCopy: true } as const;
    const write = {
      type: 'persist',
      sequence: 1,
      hardState,
      entries: null,
      snapshot: null,
    } as const;
    await lastValueFrom(store.storage(of(write)));
    expect(disk.recovered.votedFor?.length).toBeLessThanOrEqual(64);
    const reopened = identify(memoryStore(disk), 'sums');
    expect(reopened.identity).toEqual({ ...own, hasLeft: true });
    expect(reopened.store.recovered).toMatchObject({ currentTerm: 2, votedFor: vote });
    expect(written).toMatchObject([{ isCopy: true }]);
  },
);

it(
  'no message has the id of a cluster, which older pages could not decode',
  story(({ member, shows }) => {
    const a = member('a', 'C-1');
    member('b', '          -^-');
    const id$ = a
      .part(({ action$ }) => action$)
      .pipe(
        ofType('sendMessage'),
        map(({ message }) => +('clusterId' in message)),
        distinctUntilChanged(),
      );
    shows(id$, '           -0-');
  }),
);

it('a voter on a copied store ends, and joins with an empty one', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const channels = subjectChannel(new Subject());
  const enter = (store: RoomStore, create = false) => room({ ...sums, channels, store, create });
  const addOne = switchMap(({ dispatch$ }: Room<number, number, number>) => dispatch$(1));
  const others = merge(enter(memoryStore(), true).pipe(addOne), enter(memoryStore())).subscribe();
  onTestFinished(() => others.unsubscribe());
  const disk = newDisk();
  const original = enter(memoryStore(disk)).subscribe();
  await pass(5000);
  original.unsubscribe();
  await pass(100);
  const store = memoryStore(disk);
  const copy = { ...store, recovered: { ...store.recovered, isCopy: true } };
  expect(await outcomeOf(lastValueFrom(enter(copy)))).toEqual(
    new ConfigError(
      'store',
      'it is a copy, which may be out of date: open the room with an empty store',
    ),
  );
  expect(await settle(firstValueFrom(enter(memoryStore()).pipe(addOne)))).toBe(2);
});
