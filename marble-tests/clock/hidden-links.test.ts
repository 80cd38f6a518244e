/** When pages leave a dead link, on timers that are throttled as those of Chromium. */
import { Subject } from 'rxjs';
import type { Subscription } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { connect } from '../../adapters/data/app/client/connect.js';
import { ticks } from '../../adapters/clock/ticks.js';
import { turnScheduler } from '../../adapters/clock/turn-scheduler.js';
import { watchThroughReconnects } from '../../adapters/data/key-value/watch-client.js';
import {
  subjectChannel,
  webSocketChannel,
} from '../../adapters/network/channel/channel-network.js';
import { nodeProtocol } from '../../adapters/node/replica/protocol.js';
import { Presence } from '../../adapters/node/room/presence.js';
import { room } from '../../adapters/node/room/room.js';
import type { WebSocketClass } from '../../adapters/node/rpc/connection.js';
import { webDialer } from '../../adapters/node/rpc/connection.js';
import { RpcClient } from '../../adapters/node/rpc/client.js';
import { memoryStore } from '../../adapters/storage/memory-store.js';
import { pass } from '../stepped-time.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
  vi.useRealTimers();
});

/** `exempt`: hidden, but not throttled, as a tab that plays sound. */
type Tab = 'visible' | 'hidden' | 'exempt';

/**
 * A timer of a hidden tab waits for the next full second. From the fifth timer of a chain on, it
 * waits for the next full minute. No timer fires during a pause.
 */
function openTab(tab: Tab, pause = { from: 0, to: 0 }): void {
  const { setTimeout: start, clearTimeout: clear } = globalThis;
  let depth = 0;
  const timerOf = (repeats: boolean) => (task: () => void, delayMs: number) => {
    const handle: { timer?: ReturnType<typeof start> } = {};
    const arm = (level: number): void => {
      const stepMs = level < 5 ? 1000 : 60_000;
      const dueAt = performance.now() + delayMs;
      const at = tab === 'hidden' ? (Math.floor(dueAt / stepMs) + 1) * stepMs : dueAt;
      const fire = (): void => {
        if (repeats) arm(level + 1);
        depth = level;
        task();
        depth = 0;
      };
      handle.timer = start(
        fire,
        (at > pause.from && at < pause.to ? pause.to : at) - performance.now(),
      );
    };
    arm(depth + 1);
    return handle;
  };
  const cancel = (handle?: { timer?: ReturnType<typeof start> }) => clear(handle?.timer);
  vi.stubGlobal('setTimeout', timerOf(false));
  vi.stubGlobal('setInterval', timerOf(true));
  vi.stubGlobal('clearTimeout', cancel);
  vi.stubGlobal('clearInterval', cancel);
  const visibilityState = tab === 'visible' ? 'visible' : 'hidden';
  vi.stubGlobal('document', { visibilityState, hidden: tab !== 'visible' });
  vi.spyOn(Math, 'random').mockReturnValue(0);
}

type SocketClass = typeof WebSocket & WebSocketClass;

const second = () => Math.round(performance.now() / 1000);
const hold = (running: Subscription) => onTestFinished(() => running.unsubscribe());
const url = 'ws://127.0.0.1:1';

/** Its sockets open, and then get nothing. `dials`: the second in which each was made. */
function silentServer() {
  const dials: number[] = [];
  class Socket {
    readyState = 1;
    onopen?: (event: object) => void;
    readonly send = vi.fn();
    readonly close = vi.fn();

    constructor() {
      dials.push(second());
      setImmediate(() => this.onopen?.({ target: this }));
    }
  }
  return { dials, webSocket: Socket as unknown as SocketClass };
}

const clients: Record<string, (webSocket: SocketClass) => void> = {
  'a channel': (webSocket) => hold(webSocketChannel(url, { webSocket }).subscribe()),
  'a channel with a short silenceMs': (webSocket) =>
    hold(webSocketChannel(url, { webSocket, silenceMs: 2000 }).subscribe()),
  'the client of an app': (webSocket) => onTestFinished(connect(url, { webSocket }).close),
  'a watch': (webSocket) => {
    const urls = [url, `${url}0`, `${url}1`, `${url}2`];
    const dialer = webDialer(urls, { webSocket });
    const key = new Uint8Array();
    const retryDelayMs = () => 50;
    const settings = { urls, dialer, key, isPrefix: true, from: 5, retryDelayMs };
    hold(watchThroughReconnects({ ...settings, timeoutMs: 600_000 }).subscribe());
  },
};

describe('after a silence', () => {
  // A hidden tab loses a second at the first tick of a connection, and one at the backoff.
  it.each<[string, Record<'visible' | 'hidden', number[]>]>([
    ['a channel', { visible: [0, 11, 22, 33], hidden: [0, 13, 26, 39] }],
    ['a channel with a short silenceMs', { visible: [0, 2, 4, 7], hidden: [0, 5, 10, 15] }],
    ['the client of an app', { visible: [0, 6, 14, 26], hidden: [0, 8, 18, 32] }],
    ['a watch', { visible: [0, 2, 4, 6], hidden: [0, 4, 8, 12] }],
  ])('%s connects again in these seconds', async (name, { visible, hidden }) => {
    const dialsIn = async (tab: Tab) => {
      vi.unstubAllGlobals();
      vi.useRealTimers().useFakeTimers();
      openTab(tab);
      const { dials, webSocket } = silentServer();
      clients[name]?.(webSocket);
      await pass(70_000);
      return dials.slice(0, 4);
    };
    const found = [await dialsIn('visible'), await dialsIn('exempt'), await dialsIn('hidden')];
    expect(found).toEqual([visible, visible, hidden]);
  });

  it.each<Tab>(['visible', 'hidden'])('a request of a %s tab times out in time', async (tab) => {
    openTab(tab);
    const dialer = webDialer([url], silentServer());
    const query = { request: { type: 'status' }, leaderInfo: () => null } as const;
    const client = new RpcClient([url], nodeProtocol(), query, { dialer });
    onTestFinished(() => client.close());
    const ends: number[] = [];
    client.send({ type: 'readIndex' }, client.scheduler.now(), () => ends.push(second()));
    await pass(20_000);
    expect(ends).toEqual([10]);
  });
});

it('a hidden tab goes on trying a connection that fails at once', async () => {
  openTab('hidden');
  const subject = vi.fn((): never => {
    throw new Error('offline');
  });
  hold(subjectChannel(subject).subscribe());
  await pass(20_500);
  expect(subject).toHaveBeenCalledTimes(21);
});

it.each<[Tab, number]>([
  ['visible', 20],
  ['hidden', 19],
])('in 20 seconds, the presence of a room in a %s tab counts %i ticks', async (tab, count) => {
  openTab(tab);
  const onTick = vi.spyOn(Presence.prototype, 'onTick');
  const room$ = room({
    name: 'game',
    create: true,
    channels: subjectChannel(new Subject()),
    store: () => memoryStore(),
    initialState: 0,
    reducer: (state: number) => ({ state, result: null }),
  });
  hold(room$.subscribe());
  await pass(20_500);
  expect(onTick).toHaveBeenCalledTimes(count);
});

describe('ticks', () => {
  async function ticksOf(periodMs: number, count: number): Promise<string> {
    const seen: string[] = [];
    const onTick = (periods: number) =>
      seen.push(`${(performance.now() / 1000).toFixed(1)}:${Math.round(periods)}`);
    hold(ticks(periodMs, turnScheduler).subscribe(onTick));
    await pass(40_000);
    return seen.slice(0, count).join(' ');
  }

  it.each<[Tab, number, number, string]>([
    ['visible', 200, 1400, '0.2:1 0.4:1 1.4:1 1.6:1 1.8:1'],
    ['exempt', 200, 1400, '0.2:1 0.4:1 1.4:1 1.6:1 1.8:1'],
    ['exempt', 200, 30_000, '0.2:1 0.4:1 30.0:1 30.2:1 30.4:1'],
    ['hidden', 200, 0, '1.0:1 2.0:5 3.0:5 4.0:5 5.0:5'],
    ['hidden', 200, 30_000, '30.0:1 31.0:1 32.0:5 33.0:5 34.0:5'],
    ['hidden', 1000, 0, '2.0:1 3.0:1 4.0:1 5.0:1 6.0:1'],
  ])(
    'in a tab that is %s, of %i ms, with a pause until %i ms: %s',
    async (tab, periodMs, to, expected) => {
      openTab(tab, { from: 500, to });
      expect(await ticksOf(periodMs, 5)).toBe(expected);
    },
  );

  it('leave no timer if they end before a hidden tab has set it again', async () => {
    openTab('hidden');
    ticks(1000, turnScheduler).subscribe().unsubscribe();
    await pass(10);
    expect(vi.getTimerCount()).toBe(0);
  });
});

it('fake timers run in a hidden tab without a turn of the event loop', () => {
  vi.useRealTimers().useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  vi.stubGlobal('document', { visibilityState: 'hidden' });
  const work = vi.fn();
  turnScheduler.schedule(work, 100);
  vi.advanceTimersByTime(100);
  expect(work).toHaveBeenCalledOnce();
});
