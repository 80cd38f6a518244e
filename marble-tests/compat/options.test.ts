/** Renamed options have their effect, and errors name them as the program did. */
import { ignoreElements, NEVER } from 'rxjs';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { byteCodec } from '../../adapters/codec/values.js';
import { bareReplica } from '../../adapters/compat/paths/bare-replica.js';
import { client } from '../../adapters/compat/paths/client.js';
import { clock } from '../../adapters/compat/paths/clock.js';
import { raft } from '../../adapters/compat/core.js';
import { keyValueClient } from '../../adapters/compat/paths/key-value-client.js';
import { machine } from '../../adapters/compat/paths/machine.js';
import { observe } from '../../adapters/compat/paths/observe.js';
import type { CallerOptions } from '../../adapters/compat/options.js';
import { rates } from '../../adapters/compat/paths/recipes/rate-lease.js';
import { wsNetwork } from '../../adapters/compat/paths/ws-network.js';
import { memoryStore } from '../../adapters/storage/memory-store.js';

afterEach(() => void vi.useRealTimers());

const node = { ...rates, id: 'a', initialVoters: ['a'], network: ignoreElements() };
const limits = ['blockBytes', 'blockCommands', 'commandBytes', 'waiters', 'waitingBytes'];
type Row = [field: string, create: () => unknown];

it.each<Row>([
  ...limits.map((name): Row => [name, () => machine({ ...rates, limits: { [name]: -1 } })]),
  ['patienceMs', () => bareReplica({ ...node, store: memoryStore(), patienceMs: -1 })],
  ['electionTimeoutMs.spread', () => clock({ electionTimeoutMs: { minimum: 500, spread: -1 } })],
  ['limits.heartbeatsAlone', () => raft({ id: 'a', limits: { heartbeatsAlone: -1 } })],
])('a ConfigError has the field %s', (field, create) => {
  expect(create).toThrow(expect.objectContaining({ name: 'ConfigError', field }));
});

it.each([
  ['maxStrangers', 0, 'maxPendingHandshakes'],
  ['reconnectMs', { minimum: 0, maximum: 1 }, 'reconnectDelayMs'],
])('wsNetwork passes on %s', async (name, value, now) => {
  const codecs = { commands: byteCodec, snapshots: byteCodec };
  const options = { cluster: 'c', id: 'a', peers: () => undefined, sockets: NEVER, ...codecs };
  const creating = Promise.resolve().then(() => wsNetwork({ ...options, [name]: value }));
  await expect(creating).rejects.toThrow(name);
  await expect(creating).rejects.toHaveProperty('cause.message', expect.stringContaining(now));
});

const urls = ['node.invalid:1'];
const reconnecting = { reconnectMs: { minimum: 4000, maximum: 4000 }, random: () => 0.5 };

/** Sockets in virtual time that never connect. */
function fakeSockets(refuses: boolean) {
  vi.useFakeTimers();
  const onDial = vi.fn();
  class Socket {
    binaryType = '';
    readyState = 0;
    bufferedAmount = 0;
    onopen = null;
    onerror = null;
    onmessage = null;
    onclose: ((event: object) => void) | null = null;
    send = vi.fn();
    close = vi.fn();

    constructor() {
      onDial();
      if (refuses) setTimeout(() => this.onclose?.({ code: 1006, reason: '' }), 1);
    }
  }
  return { webSocket: Socket, onDial };
}

describe.each([
  [
    'client',
    (options: CallerOptions) => {
      const { dispatch, close } = client(urls, options);
      onTestFinished(close);
      return () => dispatch(1).catch((error: unknown) => error);
    },
  ],
  [
    'keyValueClient',
    (options: CallerOptions) => {
      const store = keyValueClient(urls, options);
      onTestFinished(() => store.close());
      return () => store.get('key').catch((error: unknown) => error);
    },
  ],
])('%s', (_, create) => {
  it('has no more requests under way than maxUnderway', async () => {
    const ask = create({ ...fakeSockets(false), maxUnderway: 1 });
    void ask();
    const second = ask();
    await vi.advanceTimersByTimeAsync(10_000);
    expect(await second).toMatchObject({ name: 'Overloaded' });
  });

  it('waits for reconnectMs', async () => {
    const { webSocket, onDial } = fakeSockets(true);
    void create({ webSocket, ...reconnecting })();
    await vi.advanceTimersByTimeAsync(5000);
    expect(onDial).toHaveBeenCalledTimes(2);
  });
});

it('observe leaves a node after silenceMs, and waits for reconnectMs', async () => {
  const { webSocket, onDial } = fakeSockets(false);
  const { state$, status$ } = observe(urls, { ...rates, webSocket, ...reconnecting, silenceMs: 7 });
  const errors: unknown[] = [];
  status$.subscribe(({ error }) => errors.push(error));
  const following = state$.subscribe();
  await vi.advanceTimersByTimeAsync(5000);
  following.unsubscribe();
  expect(errors).toContain('the node sent nothing for 7 ms');
  expect(onDial).toHaveBeenCalledTimes(2);
});
