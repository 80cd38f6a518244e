/** A network without `onEvent` says once why it can't work. Real nodes run on fake timers. */
import type { Observable } from 'rxjs';
import { asyncScheduler, defer, filter, map, noop, Subject, tap } from 'rxjs';
import { webSocket } from 'rxjs/webSocket';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import { clock } from '../../adapters/clock/clock.js';
import { valueCodec } from '../../adapters/codec/values.js';
import type {
  Channel,
  ChannelNetworkOptions,
  TextSubject,
} from '../../adapters/network/channel/channel-network.js';
import { channelNetwork, subjectChannel } from '../../adapters/network/channel/channel-network.js';
import { relay } from '../../adapters/node/relay/relay.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { memoryStore } from '../../adapters/storage/memory-store.js';
import { clusterOf, loop, ofType, raft } from '../../lib/index.js';
import { marbles } from '../marbles.js';
import { cleanUp, Node, Site, until, vote } from './websocket-nodes.js';
import { portsTo } from './ports.js';

type Options = Partial<ChannelNetworkOptions<readonly string[], number>>;

let warnings: string[] = [];
beforeEach(() => {
  warnings = [];
  vi.spyOn(console, 'warn').mockImplementation((text: string) => {
    // The clock says for whom a node waits.
    if (!/ waits (for|until) /.test(text)) warnings.push(text);
  });
});
afterEach(async () => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  await cleanUp();
});

/** Node a leads whenever it has a majority. It takes a snapshot after each ten entries. */
function start(
  id: string,
  options: Options & Pick<ChannelNetworkOptions<never, never>, 'channels'>,
  initialVoters = id === 'c' ? [] : ['a', 'b'],
) {
  const { recovered, storage } = memoryStore<readonly string[], number>();
  const reducer = (count: number, text: string) => ({ state: count + 1, result: text });
  const machine = stateMachine({ reducer, initialState: 0, snapshotEvery: { entries: 10 } });
  const network = channelNetwork<readonly string[], number>({
    cluster: 'c',
    id,
    commands: valueCodec(),
    snapshots: valueCodec(),
    ...options,
  });
  const priority = id === 'a' ? 1 : 'never';
  const initial = initialVoters.length > 0 && { initialVoters };
  const core = raft({ id, ...initial, priority, limits: { trailingEntries: 0 }, ...recovered });
  const running = loop(core, {
    clock: clock(),
    storage,
    network,
    stateMachine: machine.adapter,
  }).subscribe();
  onTestFinished(() => running.unsubscribe());
  return { machine, running };
}

const fail = (): never => {
  throw new TypeError('wrong key');
};
const unreadable = { ...valueCodec<never>(), decode: fail };
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const through = (text$: Observable<unknown>, bus$: TextSubject) =>
  Object.assign(text$, { next: (text: string) => bus$.next(text) });

describe('on a Subject', () => {
  let bus$ = new Subject<string>();
  const onBus = (id: string, options: Options = {}) =>
    start(id, { channels: subjectChannel(bus$), ...options });
  beforeEach(() => {
    vi.useFakeTimers();
    bus$ = new Subject();
  });

  /** Two voters, and the learner c, which has not started. */
  async function twoWith(commands: readonly string[]) {
    const [a, b] = [onBus('a'), onBus('b')];
    await pass(3000);
    const config = { ...clusterOf(['a', 'b']), nonVoters: ['c'] };
    await Promise.all([a.machine.changeConfig(config), pass(100)]);
    for (const command of commands) await Promise.all([a.machine.dispatch(command), pass(100)]);
    return { a, b };
  }
  const twelve = Array.from({ length: 12 }, () => 'x');

  it('a node without an answer warns after ten seconds, once for each outage', async () => {
    onBus('a');
    await pass(9000);
    expect(warnings).toEqual([]);
    await pass(60_000);
    expect(warnings).toEqual([
      expect.stringMatching(/^rxraft: a has had no answer from b for 10 seconds.*subject.*pipe/),
    ]);
    const b = onBus('b');
    await pass(5000);
    b.running.unsubscribe();
    await pass(60_000);
    expect(warnings).toHaveLength(2);
  });

  it('the warning names a peer of another cluster', async () => {
    onBus('a');
    onBus('b', { cluster: 'other' });
    await pass(12_000);
    expect(warnings).toEqual([expect.stringContaining('it has refused b: cluster')]);
  });

  it.each<[string, Options, readonly string[]]>([
    ['commands', { commands: unreadable }, ['x']],
    ['a snapshot', { snapshots: unreadable }, twelve],
  ])("a node that can't decode %s warns once", async (_, options, commands) => {
    await twoWith(commands);
    onBus('c', options);
    await pass(60_000);
    expect(warnings).toEqual([
      expect.stringMatching(/^rxraft: c drops what a sends .*same codecs/),
    ]);
  });

  it('the warning is not repeated if snapshots bring the node forward', async () => {
    const { a } = await twoWith([]);
    const c = onBus('c', { commands: unreadable });
    for (const command of [...twelve, ...twelve, ...twelve]) {
      await Promise.all([a.machine.dispatch(command), pass(500)]);
    }
    expect(c.machine.state).toBeGreaterThan(20);
    expect(warnings).toEqual([expect.stringContaining('c drops what a sends')]);
  });

  it('a late node that receives but can not send warns once', async () => {
    await twoWith(['x']);
    start('c', { channels: subjectChannel(through(bus$.asObservable(), new Subject())) });
    await pass(90_000);
    expect(warnings).toEqual([expect.stringMatching(/c has asked a for missing entries.*pipe/)]);
  });

  it('a node warns once if its channel cuts long texts', async () => {
    await twoWith(['x'.repeat(2000)]);
    onBus('c', {
      channels: subjectChannel(
        through(
          bus$.pipe(
            map((text) => text.slice(0, 1000)),
            (cut$) => defer(() => cut$),
          ),
          bus$,
        ),
      ),
    });
    await pass(60_000);
    expect(warnings).toEqual([expect.stringMatching(/^rxraft: c gets unreadable frames.* a\. /)]);
  });

  it('a cluster that works is quiet: with a dead node, other traffic, a late node and a pause', async () => {
    await twoWith(twelve);
    const traffic = setInterval(() => bus$.next('a chat message'), 1000);
    await pass(30_000);
    clearInterval(traffic);
    const c = onBus('c');
    await pass(5000);
    vi.setSystemTime(Date.now() + 3_600_000);
    await pass(30_000);
    expect([c.machine.state, warnings]).toEqual([12, []]);
  });

  it('a single voter, and a network with onEvent, are quiet', async () => {
    start('a', { channels: subjectChannel(new Subject()) }, ['a']);
    onBus('a', { onEvent: () => undefined });
    await pass(60_000);
    expect(warnings).toEqual([]);
  });
});

it('on a port, a refused snapshot is reported before the leader sends it again', async () => {
  vi.useFakeTimers();
  const frame$ = new Subject<{ to: string; data: unknown }>();
  const port = (from: string, to: string): Channel => ({
    postMessage: (data) => void setTimeout(() => frame$.next({ to: `${from}${to}`, data })),
    addEventListener: (type, listener) =>
      type === 'message' &&
      frame$.pipe(filter((each) => each.to === `${to}${from}`)).subscribe(listener),
    removeEventListener: () => undefined,
  });
  const a = start('a', { channels: portsTo({ b: port('a', 'b') }) }, ['a']);
  await pass(3000);
  for (let count = 0; count < 12; count += 1) await a.machine.dispatch('x');
  await a.machine.changeConfig({ ...clusterOf(['a']), nonVoters: ['b'] });
  start('b', { channels: portsTo({ a: port('b', 'a') }), snapshots: unreadable }, []);
  await pass(15_000);
  expect(warnings).toEqual([expect.stringContaining('b drops what a sends')]);
});

it('the warning on MessagePorts names neither a relay nor a subject', async () => {
  vi.useFakeTimers();
  const channel = { postMessage: noop, addEventListener: noop, removeEventListener: noop };
  start('a', { channels: portsTo({ b: channel }) });
  await pass(60_000);
  expect(warnings).toEqual([expect.stringMatching(/seconds\. Check .* a channel reaches them$/)]);
});

it(
  'a diagram is quiet',
  marbles((m) => {
    const { running } = start('a', { channels: subjectChannel(new Subject()) });
    m.cold('60s x').subscribe(() => running.unsubscribe());
    m.flush();
    expect(warnings).toEqual([]);
  }),
);

/** Ten seconds of this scheduler pass within one. */
const hurried = {
  now: () => 10 * Date.now(),
  schedule: asyncScheduler.schedule.bind(asyncScheduler),
};

describe('over WebSockets', () => {
  it('the warning has the reason of a refused handshake', async () => {
    const site = new Site();
    await Promise.all([site.open('a'), site.open('b')]);
    const a = new Node(site, 'a', { onEvent: undefined as never, scheduler: hurried });
    new Node(site, 'b', { token: 'secret' });
    await until(() => (a.send('b', vote('a')), warnings.length > 0), 'the warning');
    expect(warnings).toEqual([expect.stringMatching(/a has had no answer from b .*token/)]);
  });

  it('both ends report a snapshot that is refused three times', async () => {
    const site = new Site();
    await Promise.all([site.open('a'), site.open('b')]);
    const a = new Node(site, 'a', { onEvent: undefined as never });
    new Node(site, 'b', { onEvent: undefined as never, snapshots: unreadable as never });
    const snapshot = {
      position: { term: 1, index: 5 },
      config: clusterOf(['a', 'b']),
      data: Uint8Array.of(1),
    };
    const counts: number[] = [];
    for (let tries = 1; tries <= 5; tries += 1) {
      a.action$.next({ type: 'installSnapshot', to: 'b', term: 1, snapshot });
      await until(() => a.inputs.length === tries, 'the end of the transfer');
      counts.push(warnings.length);
    }
    expect(counts).toEqual([0, 0, 2, 2, 2]);
    expect(warnings).toEqual([
      expect.stringMatching(/b drops what a sends \(wrong key\)/),
      expect.stringMatching(/a can't get its snapshot to b/),
    ]);
  });

  async function relayUrl(): Promise<string> {
    let url = '';
    const running = relay({ listen: '127.0.0.1:0' })
      .pipe(ofType('listening'))
      .subscribe((event) => (url = event.url));
    onTestFinished(() => running.unsubscribe());
    await until(() => url !== '', 'the relay');
    return `${url}/c`;
  }
  const socketTo = (url: string) => webSocket<string>({ url, WebSocketCtor: WebSocket as never });

  it('nodes on the pipe of a WebSocketSubject warn', async () => {
    const url = await relayUrl();
    for (const id of ['a', 'b'])
      start(id, {
        channels: subjectChannel(socketTo(url).pipe(tap(() => undefined)) as never),
        scheduler: hurried,
      });
    await until(() => warnings.length > 0, 'the warning');
    expect(warnings).toEqual([expect.stringContaining("WebSocketSubject's pipe sends nothing")]);
  });

  it('nodes that log as the comment of subjectChannel shows take commands', async () => {
    const url = await relayUrl();
    const logged: string[] = [];
    const [a] = ['a', 'b'].map((id) => {
      const socket$ = socketTo(url);
      const received$ = defer(() => socket$).pipe(tap((text) => logged.push(text)));
      return start(id, { channels: subjectChannel(through(received$, socket$)) });
    });
    await vi.waitFor(async () => a?.machine.dispatch('x'), 60_000);
    expect(logged).toContainEqual(expect.stringContaining('piece'));
  });
});
