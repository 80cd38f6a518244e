/** Rooms whose pages run different releases. */
import { filter, firstValueFrom, Subject, Subscription } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import type * as Channels from '../../adapters/network/channel/channel-network.js';
import type * as Relay from '../../adapters/node/relay/relay.js';
import type * as Rooms from '../../adapters/node/room/room.js';
import type * as Memory from '../../adapters/storage/memory-store.js';
import type { Version } from './versions.js';
import { baseline, current } from './versions.js';

type Game = Rooms.Room<number, number, number, string>;
type Options = Partial<Rooms.RoomOptions<number, number, number, string>>;

function newRoom() {
  const relay$ = new Subject<string>();
  return async (
    version: Version,
    about: string,
    options: Options = {},
    link = { isCut: false },
  ) => {
    const { room } = await version.import<typeof Rooms>('rxraft/room');
    const { subjectChannel } = await version.import<typeof Channels>('rxraft/network/channel');
    const { memoryStore } = await version.import<typeof Memory>('rxraft/storage/memory');
    const link$ = Object.assign(relay$.pipe(filter(() => !link.isCut)), {
      next: (text: string) => link.isCut || relay$.next(text),
    });
    const tab = new Subscription();
    onTestFinished(() => tab.unsubscribe());
    const game = await new Promise<Game>((next, error) => {
      const room$ = room({
        name: 'game',
        about,
        channels: subjectChannel(link$),
        store: () => memoryStore(),
        reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
        initialState: 0,
        onWarning: () => undefined,
        ...options,
      });
      tab.add(room$.subscribe({ next, error }));
    });
    return { game, tab };
  };
}

const membersOf = async ({ members$ }: Game) =>
  (await firstValueFrom(members$))
    .map(({ about, isVoter, isOnline }) =>
      isOnline ? (isVoter ? about.toUpperCase() : about) : '?',
    )
    .join('');

describe('beside pages of the baseline', () => {
  it('an older leader gives a guest no vote, and takes a member that rejoins', async () => {
    const enter = newRoom();
    const { game: host } = await enter(baseline, 'a', { create: true });
    await host.dispatch(1);
    const { game: guest } = await enter(current, 'b', { mayVote: false });
    expect(await guest.dispatch(2)).toBe(3);
    const link = { isCut: true };
    const { game: rival } = await enter(current, 'c', { create: true }, link);
    await rival.dispatch(100);
    link.isCut = false;
    await rival.rejoin();
    expect(await rival.dispatch(4)).toBe(7);
    await expect.poll(() => membersOf(host), { timeout: 30_000 }).toBe('AbC');
  });

  it('a page with create joins their room, and votes', async () => {
    const enter = newRoom();
    const { game: host } = await enter(baseline, 'a', { create: true });
    await host.dispatch(1);
    const { game } = await enter(current, 'b', { create: true });
    expect(await game.dispatch(2)).toBe(3);
    await expect.poll(() => firstValueFrom(game.status$)).toMatchObject({ isReady: true });
    await expect.poll(() => membersOf(host)).toBe('AB');
  });

  it('older pages stay online in an idle room, and elect a leader when it goes', async () => {
    const enter = newRoom();
    const host = await enter(current, 'a', { create: true });
    const { game: b } = await enter(baseline, 'b');
    await b.dispatch(1);
    const { game: c } = await enter(baseline, 'c');
    await expect.poll(() => membersOf(c), { timeout: 30_000 }).toBe('ABC');
    await expect.poll(() => membersOf(b), { timeout: 30_000 }).toBe('ABC');
    let changes = -1;
    b.members$.subscribe(() => (changes += 1));
    await new Promise((resolve) => setTimeout(resolve, 9000));
    expect([changes, await membersOf(b)]).toEqual([0, 'ABC']);
    host.tab.unsubscribe();
    expect(await c.dispatch(2)).toBe(3);
  });
});

it.each([baseline, current])('old pages meet new ones at the relay of $number', async (server) => {
  const { relay } = await server.import<typeof Relay>('rxraft/relay');
  const url = await new Promise<string>((resolve, error) => {
    const running = relay({ listen: '127.0.0.1:0' }).subscribe({
      next: (event) => event.type === 'listening' && resolve(`${event.url}/game`),
      error,
    });
    onTestFinished(() => running.unsubscribe());
  });
  const enter = async (version: Version, about: string, create: boolean): Promise<Game> => {
    const { webSocketChannel } = await version.import<typeof Channels>('rxraft/network/channel');
    const channels = webSocketChannel(url, { webSocket: WebSocket });
    return (await newRoom()(version, about, { channels, create, timeoutMs: 60_000 })).game;
  };
  const host = await enter(baseline, 'a', true);
  const guest = await enter(current, 'b', false);
  expect([await guest.dispatch(1), await host.dispatch(2)]).toEqual([1, 3]);
});
