/** A room's options, its store, and what it takes from the channel. */
import {
  concatMap,
  defer,
  delay,
  firstValueFrom,
  ignoreElements,
  lastValueFrom,
  map,
  merge,
  mergeMap,
  NEVER,
  of,
  range,
  retry,
  Subject,
  switchMap,
  take,
  takeUntil,
  throwError,
  timer,
} from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Listener } from '../../../adapters/network/channel/options.js';
import { subjectChannel } from '../../../adapters/network/channel/channel-network.js';
import type { Member, Room, RoomOptions } from '../../../adapters/node/room/room.js';
import { encodeAbout } from '../../../adapters/node/room/about.js';
import { identify, randomId } from '../../../adapters/node/room/identity.js';
import { ConfigError, room } from '../../../adapters/node/room/room.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import { marbles } from '../../marbles.js';
import { outcomeOf, pass, settle } from '../../stepped-time.js';
import { sums } from './group.js';

type Options = Partial<RoomOptions<number, number, number, unknown>>;

const newDisk = () => new MemoryDisk<Uint8Array, Uint8Array>();
const found = (options: Options = {}) =>
  room({
    ...sums,
    create: true,
    channels: NEVER,
    store: () => memoryStore(),
    onWarning: () => undefined,
    ...options,
  });
const addOne = switchMap((each: Room<number, number, number, unknown>) => each.dispatch$(1));

it(
  'switchMap returns to a room, also at once',
  marbles((m) => {
    const disks = { r: newDisk(), b: newDisk() };
    const name$ = m.cold<'r' | 'b'>('r-b-r-r-');
    const expected = '               1-1-2-3-';
    const room$ = name$.pipe(
      switchMap((name) => found({ name, store: () => memoryStore(disks[name]) })),
    );
    m.expect(
      room$.pipe(
        addOne,
        map((sum) => String(sum)),
      ),
      '^ 1s !',
    ).toBeObservable(expected);
  }),
);

it(
  "a room's streams end with its subscription",
  marbles((m) => {
    const room$ = found().pipe(takeUntil(m.cold('---x')));
    const end$ = room$.pipe(
      mergeMap(({ state$, members$, status$ }) => merge(state$, members$, status$)),
      ignoreElements(),
    );
    m.expect(end$).toBeObservable('---|');
  }),
);

it(
  'a diagram says that it needs the option store',
  marbles((m) => {
    const text = 'IndexedDB and promises do not run in a marble diagram';
    const error = new ConfigError(
      'store',
      `${text}: pass a store, as in store: () => memoryStore()`,
    );
    m.expect(room({ ...sums, channels: NEVER })).toBeObservable('#', {}, error);
  }),
);

it(
  'a command is what it was at the call',
  marbles((m) => {
    const reducer = (_: string, { text }: { text: string }) => ({ state: text, result: text });
    const options = { name: 'chat', channels: NEVER, create: true, initialState: '' };
    const result$ = room({ ...options, reducer, store: memoryStore(newDisk()) }).pipe(
      switchMap(({ dispatch, dispatch$ }) => {
        const form = { text: 'a' };
        const both$ = merge(dispatch(form), dispatch$(form));
        form.text = '';
        return both$;
      }),
    );
    m.expect(result$, '^ 1s !').toBeObservable('(aa)');
  }),
);

describe('on fake timers', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  it.each<[RegExp, object]>([
    [/^name: /, { name: '' }],
    [/^name: /, { name: null }],
    [/^channels: pass webSocketChannel/, { channels: 'ws://relay' }],
    [/^channels: .* omit peer/, { channels: of({ peer: 'b' }) }],
    [/^about: .* 1024 bytes/, { about: 'x'.repeat(1024) }],
    [/^about: /, { about: () => 'Ann' }],
    [/^store: this is not a store/, { store: newDisk() }],
    [/^store: there is no IndexedDB/, { store: undefined }],
    [/^timeoutMs: /, { timeoutMs: -1 }],
  ])('a wrong option is named: %s', async (message, options) => {
    vi.stubGlobal('indexedDB', undefined);
    onTestFinished(() => void vi.unstubAllGlobals());
    const error = await outcomeOf(lastValueFrom(defer(() => found(options))));
    expect(error).toBeInstanceOf(ConfigError);
    expect((error as Error).message).toMatch(message);
  });

  it('retry opens the room again after its channel has failed', async () => {
    const disk = newDisk();
    const channels = timer(2500).pipe(mergeMap(() => throwError(() => new Error('no relay'))));
    const sum$ = found({ channels, store: () => memoryStore(disk) }).pipe(
      retry(),
      switchMap(({ state$, dispatch$ }) => merge(state$.pipe(ignoreElements()), dispatch$(1))),
      take(3),
    );
    expect(await settle(lastValueFrom(sum$))).toBe(3);
    await pass(100);
    expect(vi.getTimerCount()).toBe(0);
  });

  it('the store of another room is refused, closed and unchanged', async () => {
    const disk = newDisk();
    await settle(firstValueFrom(found({ store: memoryStore(disk) }).pipe(addOne)));
    const store = memoryStore(disk);
    const close = vi.spyOn(store, 'close');
    await expect(firstValueFrom(found({ name: 'other', store }))).rejects.toMatchObject({
      reason: 'foreign',
    });
    expect(close).toHaveBeenCalledOnce();
    expect(disk.recovered).toEqual(store.recovered);
  });

  it('a store that opens after the subscription has ended is closed', async () => {
    const store = memoryStore(newDisk());
    const close = vi.spyOn(store, 'close');
    found({ store: Promise.resolve(store) })
      .subscribe()
      .unsubscribe();
    await pass(0);
    expect(close).toHaveBeenCalledOnce();
  });

  it('the store keeps the id, the history and the vote in the format room1', async () => {
    const disk = newDisk();
    await settle(firstValueFrom(found({ store: memoryStore(disk) }).pipe(addOne)));
    const { votedFor } = disk.recovered;
    expect(votedFor).toMatch(/^room1 \d+ (\w{14}) \w{14} \1$/);
    const { identity, store } = identify(memoryStore(disk), 'sums');
    expect(store.recovered.votedFor).toBe(identity.id);
  });

  it('the first write of a new history saves its name, also without a new term', async () => {
    const disk = newDisk();
    await settle(firstValueFrom(found({ store: memoryStore(disk) }).pipe(addOne)));
    const { identity, store } = identify(memoryStore(disk), 'sums');
    identity.history = randomId();
    const write = { sequence: 1, hardState: null, entries: null, snapshot: null };
    await lastValueFrom(store.storage(of({ type: 'persist' as const, ...write })));
    const reopened = identify(memoryStore(disk), 'sums');
    expect(reopened.identity).toEqual(identity);
    expect(reopened.store.recovered).toMatchObject({ currentTerm: 1, votedFor: identity.id });
  });

  it('the others see an about as it was at the call, and a new one after a return', async () => {
    const channels = subjectChannel(new Subject());
    const disk = newDisk();
    let members: readonly Member<unknown>[] = [];
    const host = found({ channels, snapshotEvery: { entries: 2 } })
      .pipe(switchMap(({ members$ }) => members$))
      .subscribe((each) => (members = each));
    onTestFinished(() => host.unsubscribe());
    await pass(2000);
    for (const nickname of ['Zoë ]:1\n🎲', 'x'.repeat(900)]) {
      const about = { nickname, since: new Date(7) };
      const guest$ = found({ channels, about, create: false, store: memoryStore(disk) });
      about.nickname = '';
      const guest = guest$.subscribe();
      await pass(1000);
      guest.unsubscribe();
      expect(members.map((each) => each.about)).toEqual([undefined, { ...about, nickname }]);
    }
  });

  it('a newcomer with an edited reducer is noticed within seconds', async () => {
    const channels = subjectChannel(new Subject());
    const others$ = merge(found({ channels }), found({ channels, create: false }));
    const others = others$
      .pipe(
        delay(10_500),
        mergeMap(({ dispatch }) => dispatch(1)),
      )
      .subscribe();
    onTestFinished(() => others.unsubscribe());
    await pass(11_000);
    const reducer = (sum: number, by: number) => ({ state: sum + 10 * by, result: sum });
    const edited$ = found({ channels, reducer, create: false });
    expect(await outcomeOf(lastValueFrom(edited$))).toMatchObject({ name: 'StateDiffers' });
  });

  it('a join sends little more than the state, however often that was replaced', async () => {
    const relay$ = new Subject<string>();
    const reducer = (_: string, text: string) => ({ state: text, result: null });
    const member = (create: boolean) =>
      room({
        name: 'text',
        channels: subjectChannel(relay$),
        reducer,
        initialState: '',
        create,
        store: memoryStore(newDisk()),
      });
    const host = member(true)
      .pipe(
        switchMap(({ dispatch }) =>
          range(200).pipe(concatMap((at) => dispatch(String(at).padEnd(20_000)))),
        ),
      )
      .subscribe();
    onTestFinished(() => host.unsubscribe());
    await pass(5000);
    let sent = 0;
    relay$.subscribe((text) => (sent += text.length));
    const text = await settle(
      firstValueFrom(member(false).pipe(switchMap(({ state$ }) => state$))),
    );
    expect(text.trim()).toBe('199');
    expect(sent).toBeLessThan(500_000);
  });

  it('malformed announcements add no member, and a flood adds no voter', async () => {
    let receive: Listener = () => undefined;
    const channel = {
      postMessage: () => undefined,
      addEventListener: (_: string, listener: Listener) => (receive = listener),
      removeEventListener: () => undefined,
    };
    let members: readonly Member<unknown>[] = [];
    const host = found({ channels: of({ channel, peer: null }) })
      .pipe(switchMap(({ members$ }) => members$))
      .subscribe((each) => (members = each));
    onTestFinished(() => host.unsubscribe());
    await pass(2000);
    const valid = {
      type: 'announcement',
      cluster: 'sums',
      from: randomId(),
      history: null,
      about: encodeAbout('Ann'),
      isLeaving: false,
      isLeader: false,
      lacksMajority: false,
      appliedIndex: 1000,
      lastPosition: { term: 0, index: 0 },
      version: 2,
      initial: 0,
      members: null,
    };
    const changes = [
      ...Object.keys(valid).map((key) => ({ [key]: {} })),
      ...['\xc1', '\ud801', 'x'.repeat(2000)].map((about) => ({ about })),
      { from: 'history' },
    ];
    for (const data of [null, 7, ...changes.map((each) => ({ ...valid, ...each }))])
      receive({ data });
    await pass(1000);
    expect(members).toHaveLength(1);
    for (let count = 0; count < 1000; count += 1) receive({ data: { ...valid, from: randomId() } });
    await pass(2000);
    expect([members.length, members.filter(({ isVoter }) => isVoter).length]).toEqual([32, 1]);
    await pass(20_000);
    expect(members).toHaveLength(1);
  });
});
