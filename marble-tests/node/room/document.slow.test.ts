/** Runs the programs of docs/guides/rooms.md. */
import 'fake-indexeddb/auto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import type { Observable } from 'rxjs';
import {
  delayWhen,
  firstValueFrom,
  lastValueFrom,
  mergeMap,
  NEVER,
  startWith,
  switchMap,
  take,
  tap,
} from 'rxjs';
import { afterAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import type { Member, Room } from '../../../adapters/node/room/room.js';
import { room } from '../../../adapters/node/room/room.js';
import { memoryStore } from '../../../adapters/storage/memory-store.js';
import { Snippets } from '../../snippets.js';
import { fakeLocks } from '../../storage/fake-locks.js';
import { sums } from './group.js';

const page = new Snippets('docs/guides/rooms.md', 'rooms');
// browser/room-guide.test.ts runs the second program, and relay/rooms.slow.test.ts the last three.
const [entering = '', , ofRoom = ''] = page.programs;

afterAll(() => page.remove());

type Enter = (...values: unknown[]) => {
  room$: Observable<Room<number, number, number>>;
  sum$: Observable<number>;
  members$: Observable<Member[]>;
};

it('shares one member, refuses a second tab, and returns to its data', async () => {
  vi.stubGlobal('navigator', { locks: fakeLocks() });
  vi.stubGlobal('WebSocket', WebSocket);
  const relay = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => {
    relay.close();
    vi.unstubAllGlobals();
  });
  await once(relay, 'listening');
  const url = `ws://127.0.0.1:${(relay.address() as AddressInfo).port}`;
  const { enter } = await page.start<{ enter: Enter }>(entering, 'enter');
  const { room$, sum$, members$ } = enter(url, 'Ann', true);
  const open = sum$.subscribe();
  expect(await (await firstValueFrom(room$)).dispatch(42)).toBe(42);
  await expect.poll(() => firstValueFrom(members$)).toMatchObject([{ about: { nickname: 'Ann' } }]);
  await expect(firstValueFrom(enter(url, 'Ann', true).room$)).rejects.toThrow('share one');
  open.unsubscribe();
  expect(await firstValueFrom(sum$)).toBe(42);
  await lastValueFrom(room$.pipe(mergeMap(({ leave }) => leave())));
  expect(await firstValueFrom(sum$)).toBe(42);
});

it('narrates each move, after one value of state$', async () => {
  const lines: string[] = [];
  const narrate = ({ state$, applied$ }: Room<number, number, number>) =>
    state$
      .pipe(
        take(1),
        switchMap((state) => applied$.pipe(startWith({ isSnapshot: true, state } as const))),
      )
      .subscribe((each) => {
        lines.push(
          each.isSnapshot ? `the sum is ${each.state}` : `${each.command} more makes ${each.state}`,
        );
      });
  const room$ = room({ ...sums, channels: NEVER, create: true, store: () => memoryStore() });
  await firstValueFrom(
    room$.pipe(
      tap((game) => narrate(game)),
      delayWhen(({ state$ }) => state$),
      mergeMap(({ dispatch }) => Promise.all([dispatch(2), dispatch(3)])),
    ),
  );
  expect(lines).toEqual(['the sum is 0', '2 more makes 2', '3 more makes 5']);
});

describe('the diagram', async () => {
  // A diagram throws where something is wrong; vitest requires an assertion.
  beforeEach(() => expect(ofRoom).toContain('expectObservable('));
  await page.start(ofRoom, 'diagram');
});
