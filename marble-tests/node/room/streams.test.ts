/** `applied$` and `action$`. A frame is a second: `group.ts` explains the letters. */
import {
  bufferTime,
  concat,
  concatMap,
  defer,
  lastValueFrom,
  range,
  filter,
  firstValueFrom,
  map,
  NEVER,
  Subject,
  switchMap,
  take,
  timer,
} from 'rxjs';
import type { Observable } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { subjectChannel } from '../../../adapters/network/channel/channel-network.js';
import type { Applied, Room, RoomOptions } from '../../../adapters/node/room/room.js';
import { room } from '../../../adapters/node/room/room.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import { selectCommitIndex, selectLeader, selectRole } from '../../../lib/selectors.js';
import { pass, settle } from '../../stepped-time.js';
import { story, sums } from './group.js';

/** The reports of each second: `2>3` is a command and the state after it, `=3` is a snapshot. */
const spelled = (applied$: Observable<Applied<number, number, number>>) =>
  applied$.pipe(
    map((each) => (each.isSnapshot ? `=${each.state}` : `${each.command}>${each.state}`)),
    bufferTime(999.9),
    filter(({ length }) => length > 0),
    map((all) => all.join(' ')),
  );

describe('applied$', () => {
  it(
    'has each command of a batch, where state$ has only the last state',
    story(({ member, shows }) => {
      const a = member('a', 'C--');
      const b = member('b', '^--');
      timer(1100).subscribe(() => [1, 2, 3].map((by) => b.current().dispatch(by)));
      for (const { part } of [a, b]) {
        shows(spelled(part(({ applied$ }) => applied$)), '-p-', { p: '1>1 2>3 3>6' });
      }
    }),
  );

  it(
    'leaves out the stored log, and has what a member missed meanwhile',
    story(({ member, shows }) => {
      member('a', '          C1-2--3');
      const b = member('b', '^-!-^--');
      member('c', '          ^------');
      const applied$ = spelled(b.part((each) => each.applied$));
      shows(applied$, '      -p--q-s-', { p: '1>1', q: '2>3', s: '3>6' });
    }),
  );

  it(
    'has a snapshot where rejoin replaces the state',
    story(
      ({ member, shows }) => {
        member('a', '          C1--3');
        const b = member('b', 'F2J--');
        const applied$ = spelled(b.part((each) => each.applied$));
        shows(applied$, '      -pq-s-', { p: '2>2', q: '=1', s: '3>4' });
      },
      [/^a: .*another room/, /^b: .*another room/],
    ),
  );
});

describe('applied$ on fake timers', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  const enter = async (options: Partial<RoomOptions<number, number, number>>) => {
    const seen: Applied<number, number, number>[] = [];
    let game!: Room<number, number, number>;
    const tab = room({ ...sums, channels: NEVER, store: () => memoryStore(), ...options })
      .pipe(switchMap((each) => (game = each).applied$))
      .subscribe((each) => seen.push(each));
    onTestFinished(() => tab.unsubscribe());
    await pass(3000);
    return { game, seen, tab };
  };

  it('has the result, and leaves out a command that throws or is repeated', async () => {
    const reducer = (sum: number, by: number) => {
      if (by < 0) throw new RangeError('negative');
      return { state: sum + by, result: 10 * by };
    };
    const { game, seen } = await enter({ create: true, reducer });
    const once = { requestId: 'once' };
    const calls = [game.dispatch(1, once), game.dispatch(-1), game.dispatch(1, once)];
    await settle(Promise.allSettled([...calls, game.dispatch(0)]));
    expect(seen).toEqual([
      { command: 1, result: 10, state: 1 },
      { command: 0, result: 0, state: 1 },
    ]);
  });

  it.each([
    ['nothing', 0, []],
    ['a snapshot, if its commit index was lost', 2, [{ isSnapshot: true, state: 3 }]],
  ])('after a reload, the commands behind the snapshot give %s', async (_, lost, expected) => {
    const disk = new MemoryDisk<Uint8Array, Uint8Array>();
    const options = { create: true, store: () => memoryStore(disk) };
    for (const [by, entries] of [
      [1, 1],
      [2, 1000],
    ] as const) {
      const { game, tab } = await enter({ ...options, snapshotEvery: { entries } });
      await settle(game.dispatch(by));
      await pass(1000);
      tab.unsubscribe();
      await pass(100);
    }
    disk.commitIndex -= lost;
    expect(disk.recovered.snapshot).not.toBeNull();
    expect((await enter(options)).seen).toEqual(expected);
  });

  it('rejoin keeps the connection and the store, and none of the old marks', async () => {
    const relay$ = new Subject<string>();
    let isCut = true;
    const link$ = Object.assign(relay$.pipe(filter(() => !isCut)), {
      next: (text: string) => isCut || relay$.next(text),
    });
    const connect = vi.fn(() => link$);
    const options = { create: true, onWarning: () => undefined };
    const host = await enter({ ...options, channels: subjectChannel(relay$) });
    await settle(host.game.dispatch(1));
    const disk = new MemoryDisk<Uint8Array, Uint8Array>();
    const store = memoryStore(disk);
    const close = vi.spyOn(store, 'close');
    const { game, tab } = await enter({ ...options, channels: subjectChannel(connect), store });
    isCut = false;
    const note = vi.spyOn(store.marks ?? { note() {} }, 'note');
    const erase = vi.spyOn(disk, 'erase');
    erase.mockImplementationOnce((hardState) => {
      note.mockClear();
      disk.erase(hardState);
    });
    // The state has no mark yet, so the ended node makes one.
    const moves$ = range(60).pipe(concatMap(() => game.dispatch$(1)));
    await settle(lastValueFrom(concat(moves$, defer(game.rejoin))));
    await pass(1000);
    expect(await firstValueFrom(game.state$)).toBe(1);
    await pass(100);
    expect(note.mock.calls.filter(([marks]) => (marks?.outcomes.index ?? 0) > 20)).toEqual([]);
    expect([connect.mock.calls.length, close.mock.calls.length]).toEqual([1, 0]);
    tab.unsubscribe();
    await pass(100);
    expect(close).toHaveBeenCalledOnce();
  });

  it("marks the leader's snapshot, but not the stored one", async () => {
    const channels = subjectChannel(new Subject());
    const disk = new MemoryDisk<Uint8Array, Uint8Array>();
    const reducer = (sum: number, text: unknown) => ({ state: sum + +Boolean(text), result: 0 });
    const options = { channels, reducer, snapshotEvery: { entries: 2 } };
    const guest = { ...options, mayVote: false, store: () => memoryStore(disk) };
    const host = await enter({ ...options, create: true });
    for (let count = 0; count < 10; count += 1) {
      await settle(host.game.dispatch('x'.repeat(100_000) as never));
    }
    await pass(1000);
    const first = await enter(guest);
    expect(first.seen[0]).toEqual({ isSnapshot: true, state: expect.any(Number) as number });
    expect(first.seen.at(-1)?.state).toBe(10);
    first.tab.unsubscribe();
    await pass(100);
    const second = await enter(guest);
    await settle(host.game.dispatch(1));
    await pass(100);
    expect(second.seen).toEqual([{ command: 1, result: 0, state: 11 }]);
    expect(await firstValueFrom(second.game.state$)).toBe(11);
  });
});

describe('action$', () => {
  it(
    'gives a late subscriber the current role and leader, and then each change',
    story(({ member, shows }) => {
      member('a', '          C--!---');
      const b = member('b', '^------');
      const c = member('c', '^------');
      const late$ = timer(2000).pipe(switchMap(() => b.current().action$));
      const isB = (id: string | null) => (id === null ? 'n' : id === b.current().id ? 'b' : 'a');
      shows(late$.pipe(selectRole()), '            --f-l--', { f: 'follower', l: 'leader' });
      shows(late$.pipe(selectLeader(), map(isB)), '--a-b--');
      const index$ = timer(2000).pipe(
        switchMap(() => c.current().action$),
        selectCommitIndex(),
      );
      shows(
        index$.pipe(
          take(1),
          map((index) => +(index > 0)),
        ),
        '--1----',
      );
    }),
  );

  it(
    'goes on after rejoin',
    story(
      ({ member, shows }) => {
        member('a', '          C--');
        const b = member('b', 'F-J');
        const role$ = b.part(({ action$ }) => action$).pipe(selectRole());
        shows(role$, '         l-f', { f: 'follower', l: 'leader' });
      },
      [/^a: .*another room/, /^b: .*another room/],
    ),
  );
});
