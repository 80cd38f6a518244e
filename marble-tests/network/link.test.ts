/** Whether a channel reaches its relay, and a URL that is made for each connection. */
import type { Observable } from 'rxjs';
import {
  defer,
  distinctUntilChanged,
  ignoreElements,
  map,
  merge,
  NEVER,
  of,
  Subject,
  switchMap,
  takeUntil,
  throwError,
  timer,
} from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { PeerChannel } from '../../adapters/network/channel/channel-network.js';
import {
  subjectChannel,
  webSocketChannel,
} from '../../adapters/network/channel/channel-network.js';
import { linkOf } from '../../adapters/network/channel/link.js';
import { marbles } from '../marbles.js';
import { pass } from '../stepped-time.js';

/** A relay without other clients. Each step takes 10 ms. */
function fakeRelay(answersPings: boolean, openEvent = (target: object): unknown => ({ target })) {
  const relay = { state: 'up' as 'up' | 'down' | 'frozen', urls: [] as string[] };
  const sockets = new Set<FakeSocket>();
  class FakeSocket {
    readyState = 0;
    onopen?: (event: unknown) => void;
    onclose?: (event: object) => void;
    onmessage?: (event: object) => void;

    constructor(url: string) {
      relay.urls.push(url);
      sockets.add(this);
      timer(10).subscribe(() => {
        if (relay.state === 'down') this.onclose?.({ code: 1006 });
        if (relay.state !== 'up') return;
        this.readyState = 1;
        this.onopen?.(openEvent(this));
      });
    }

    send(text: string) {
      const data = `"rxraft1 relay pong ${text.split(' ')[1]}"`;
      if (answersPings && relay.state === 'up') {
        timer(10).subscribe(() => this.onmessage?.({ data }));
      }
    }

    close() {
      sockets.delete(this);
    }
  }
  const set = (state: typeof relay.state) => {
    relay.state = state;
    if (state === 'down') for (const each of sockets) each.onclose?.({ code: 1006 });
  };
  const options = { webSocket: FakeSocket, random: () => 0.5 };
  const reconnectDelayMs = { minimum: 1000, maximum: 1000 };
  return { relay, set, options: { ...options, reconnectDelayMs } };
}

const stateOf = (channels: Observable<PeerChannel>) =>
  defer(() => {
    const { channel$, isConnected$ } = linkOf(channels);
    return merge(isConnected$, channel$.pipe(ignoreElements()));
  }).pipe(
    map((isConnected) => (isConnected ? 't' : 'f')),
    distinctUntilChanged(),
  );

const url = 'ws://relay.example';

describe('a lone page', () => {
  it(
    'keeps its connection to a relay that answers pings',
    marbles((m) => {
      const { relay, options } = fakeRelay(true);
      m.expect(stateOf(webSocketChannel(url, options)), '^ 90s !').toBeObservable('f 9ms t');
      m.flush();
      expect(relay.urls).toHaveLength(1);
    }),
  );

  it(
    'stays connected while it renews its connection to a relay that only forwards',
    marbles((m) => {
      const { relay, options } = fakeRelay(false);
      m.expect(stateOf(webSocketChannel(url, options)), '^ 30s !').toBeObservable('f 9ms t');
      m.flush();
      expect(relay.urls).toHaveLength(3);
    }),
  );

  it.each([true, false])('notices a restart of the relay (it answers pings: %s)', (answers) =>
    marbles((m) => {
      const { set, options } = fakeRelay(answers);
      m.cold('1s d 99ms u', { d: 'down', u: 'up' } as const).subscribe(set);
      const state$ = stateOf(webSocketChannel(url, options));
      m.expect(state$, '^ 9s !').toBeObservable('f 9ms t 989ms f 759ms t');
    })(),
  );

  it.each([
    [true, 'f 9ms t 2989ms f'],
    [false, 'f 9ms t 14739ms f'],
  ])('notices a link that is silently lost (the relay answers pings: %s)', (answers, expected) =>
    marbles((m) => {
      const { set, options } = fakeRelay(answers);
      m.cold('500ms z').subscribe(() => set('frozen'));
      m.expect(stateOf(webSocketChannel(url, options)), '^ 40s !').toBeObservable(expected);
    })(),
  );

  it(
    'notices that as soon with a long silenceMs',
    marbles((m) => {
      const { set, options } = fakeRelay(true);
      m.cold('500ms z').subscribe(() => set('frozen'));
      const state$ = stateOf(webSocketChannel(url, { ...options, silenceMs: 60_000 }));
      m.expect(state$, '^ 40s !').toBeObservable('f 9ms t 2989ms f');
    }),
  );

  it(
    'knows the state behind an operator from the first channel on',
    marbles((m) => {
      const { set, options } = fakeRelay(true);
      m.cold('1s d').subscribe(() => set('down'));
      const channels = of(url).pipe(switchMap((each) => webSocketChannel(each, options)));
      m.expect(stateOf(channels), '^ 9s !').toBeObservable('t 999ms f');
    }),
  );

  it(
    'counts a Subject as connected, except until three seconds after an error',
    marbles((m) => {
      const { options } = fakeRelay(false);
      const failing$ = timer(1000).pipe(switchMap(() => throwError(() => new Error('lost'))));
      const tries = [failing$, NEVER];
      const subject = () =>
        Object.assign(
          defer(() => tries.shift() ?? NEVER),
          { next() {} },
        );
      const state$ = stateOf(subjectChannel(subject, options));
      m.expect(state$, '^ 9s !').toBeObservable('t 999ms f 3749ms t');
    }),
  );
});

it.each<[string, (target: object) => unknown]>([
  ['an event with a target', (target) => ({ target })],
  ['an event whose target is null', () => new Event('open')],
  ['an object without a target', () => ({})],
  ['no event', () => undefined],
])('a class of sockets may open with %s', (_, openEvent) =>
  marbles((m) => {
    const { options } = fakeRelay(true, openEvent);
    const channel$ = webSocketChannel(url, options).pipe(map(() => 'c'));
    m.expect(channel$, '^ 30s !').toBeObservable('20ms c');
  })(),
);

describe('a function for the URL', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  it('is called for each connection, and again if it fails or hangs', async () => {
    const { relay, set, options } = fakeRelay(true);
    const answers = [
      () => `${url}/?ticket=1`,
      () => Promise.reject(new Error('no ticket')),
      () => Promise.resolve('<html>secret'),
      () => new Promise<never>(() => undefined),
      () => Promise.resolve(new URL(`${url}/?ticket=2`)),
    ];
    const losses: string[] = [];
    const end$ = new Subject<void>();
    onTestFinished(() => end$.next());
    const onLost = (cause: string) => losses.push(cause);
    webSocketChannel(() => answers.shift()?.() ?? '', { ...options, onLost })
      .pipe(takeUntil(end$))
      .subscribe();
    await pass(1000);
    set('down');
    set('up');
    await pass(30_000);
    expect(relay.urls).toEqual([`${url}/?ticket=1`, `${url}/?ticket=2`]);
    expect(losses).toEqual([
      'closed with code 1006',
      'no ticket',
      'the URL of the relay is invalid: use ws://host:port or wss://host/path',
      'no connection',
    ]);
  });

  it('opens no socket if it answers after the subscription has ended', async () => {
    const { relay, options } = fakeRelay(true);
    webSocketChannel(async () => url, options)
      .subscribe()
      .unsubscribe();
    await pass(1000);
    expect(relay.urls).toEqual([]);
  });
});
