/**
 * Clients of a server that sends invalid answers: each request ends with a result or a documented
 * error, no connection or memory is leaked, and the clients work again with a correct server.
 */
import type { MonoTypeOperatorFunction, Observable } from 'rxjs';
import {
  catchError,
  EMPTY,
  filter,
  firstValueFrom,
  from,
  Subscription,
  take,
  throwError,
  timeout,
} from 'rxjs';
import { afterEach, expect, it, vi } from 'vitest';
import { WebSocket } from 'ws';
import { client } from '../../adapters/node/reducer/client.js';
import { DecodeError } from '../../adapters/codec/values.js';
import type { WebSocketClass } from '../../adapters/node/rpc/connection.js';
import { withCluster } from '../../adapters/tools/cli/shell/client-commands.js';
import { askStore } from '../../adapters/data/key-value/ask.js';
import { nodeDialer } from '../../adapters/node/server/node-connection.js';
import { watchThroughReconnects } from '../../adapters/data/key-value/watch-client.js';
import { adminOutcome } from '../../adapters/tools/cli/cluster/cluster-commands.js';
import type { KeyRequest } from '../../adapters/tools/cli/keys/key-commands.js';
import { keyOutcome } from '../../adapters/tools/cli/keys/key-commands.js';
import { clusterReport, formatReport } from '../../adapters/tools/cli/cluster/status.js';
import { keyValueClient } from '../../adapters/data/key-value/client.js';
import { RequestError } from '../../adapters/errors.js';
import { observe } from '../../adapters/node/reducer/observe.js';
import { Random } from '../../adapters/tools/testing/simulation/faults.js';
import { cleanUp, Run, until } from '../clusters/processes/cluster.js';
import { get, put } from '../clusters/processes/load.js';
import { memoryInUse } from '../memory.js';
import { correctResult, correctState, HostileServer } from './hostile-server.js';
import { seed } from '../search.js';

const total = Number(process.env['RXRAFT_FUZZ_INPUTS'] ?? 2_000_000);
const rounds = Math.max(10, Math.ceil(total / 20_000));
const requestsEach = 8;

/** The memory may grow by so many MiB. */
const maxGrowthMiB = 16;

const timeoutMs = 100;
const reconnectDelayMs = { minimum: 1, maximum: 10 };
const webSocket = WebSocket as unknown as WebSocketClass;
const clientOptions = { webSocket, timeoutMs, reconnectDelayMs, connectTimeoutMs: timeoutMs };
const observeOptions = {
  webSocket,
  reconnectDelayMs,
  idleTimeoutMs: timeoutMs,
  rollbackTimeoutMs: 20,
};
const reducer = (state: unknown): { state: unknown; result: null } => ({ state, result: null });

/** On a busy machine a request times out many times before one is answered. */
const testTimeoutMs = 120_000;

let server: HostileServer | null = null;
afterEach(async () => {
  await cleanUp();
  await server?.close();
});

const ownAddresses = new URL('own-addresses.mjs', import.meta.url).href;
await import(ownAddresses);

/** This process, and those that it starts, can then dial no other address. */
async function openServer(stream: number): Promise<HostileServer> {
  server = await new HostileServer(Random.of(seed, stream)).open();
  vi.stubEnv('OWN_ADDRESSES', server.address);
  vi.stubEnv('NODE_OPTIONS', `--import ${ownAddresses}`);
  return server;
}

/** The three clients of the package, over one server. */
function openClients(address: string) {
  const urls = [address, address];
  const store = keyValueClient(urls, clientOptions);
  const replica = client<unknown, unknown>(urls, clientOptions);
  const observed = observe<unknown, unknown, unknown>(urls, { ...observeOptions, reducer });
  const close = (): void => {
    store.close();
    replica.close();
  };
  return { store, replica, observed, close };
}
type Clients = ReturnType<typeof openClients>;

/** Resolves after a result or a documented error. */
async function settles(send: Promise<unknown>): Promise<void> {
  try {
    await send;
  } catch (error) {
    if (!(error instanceof RequestError) && !(error instanceof DecodeError)) throw error;
  }
}

function sendRequests({ store, replica }: Clients, number: number): Promise<void>[] {
  const key = `${number}`;
  return [
    ...[store.put(key, 'x'), store.get(key), store.delete(key), store.compareAndSet(key, 'x', 'y')],
    ...[replica.dispatch(key), replica.dispatch(key, { requestId: key })],
  ].map(settles);
}

/** Control characters, except for line breaks: text of a server must not control the terminal. */
const controlCharacters = /[^\P{Cc}\n]/u;

const requests = [
  get('x'),
  put('x', 'y'),
  { type: 'status' },
  { type: 'snapshot' },
  { type: 'remove', id: 'a' },
] as const;

/** Does the same as the command line, without printing. */
async function command(address: string, number: number): Promise<void> {
  const send = requests[number % requests.length] ?? get('x');
  const nodes = [address, address];
  const { exitCode, text } = await withCluster({ nodes, timeoutMs }, async (cluster) =>
    send.type === 'status' || send.type === 'snapshot' || send.type === 'remove'
      ? adminOutcome(send, await cluster.ask(send))
      : keyOutcome(send as KeyRequest, await askStore(cluster, send)),
  );
  expect([0, 1, 3]).toContain(exitCode);
  expect(text ?? '').not.toMatch(controlCharacters);
  if (number % requests.length !== 0) return;
  expect(formatReport(await clusterReport([address], timeoutMs))).not.toMatch(controlCharacters);
}

/** Fails with the name of what is missing. */
function inTime<T>(what: string): MonoTypeOperatorFunction<T> {
  return timeout({
    first: testTimeoutMs,
    with: () => throwError(() => new Error(`timeout: ${what}`)),
  });
}

function ignoreErrors(event$: Observable<unknown>): Subscription {
  return event$.pipe(catchError(() => EMPTY)).subscribe();
}

async function round(hostile: HostileServer, lasting: Clients): Promise<void> {
  const fresh = openClients(hostile.address);
  const nodes = [hostile.address];
  const watch = { key: Buffer.from(''), isPrefix: true, from: null };
  const options = {
    timeoutMs,
    retryDelayMs: () => 5,
    idleTimeoutMs: timeoutMs,
    dialer: nodeDialer({}),
  };
  const watching = new Subscription();
  watching.add(ignoreErrors(fresh.observed.state$));
  watching.add(ignoreErrors(fresh.store.watch$({ all: true })));
  watching.add(ignoreErrors(watchThroughReconnects({ urls: nodes, ...watch, ...options })));
  for (let number = 0; number < requestsEach; number += 1) {
    const each = [fresh, lasting].flatMap((clients) => sendRequests(clients, number));
    await Promise.all([...each, command(hostile.address, number)]);
  }
  watching.unsubscribe();
  fresh.close();
}

/** Checks that all clients work once the server answers correctly. */
async function expectToWork({ store, replica, observed }: Clients): Promise<void> {
  const answered = async (send: () => Promise<unknown>): Promise<unknown> => {
    let answer: unknown;
    const hasAnswered = async (): Promise<boolean> => {
      answer = await send().catch(() => null);
      return answer !== null;
    };
    await until('an answer', hasAnswered, testTimeoutMs);
    return answer;
  };
  expect(await answered(() => store.get('x'))).toBe(correctState);
  expect(await answered(() => store.delete('x'))).toBe('done');
  expect(await answered(() => replica.dispatch('x'))).toBe(correctResult);
  const isCorrect = filter((state) => state === correctState);
  await firstValueFrom(observed.state$.pipe(isCorrect, inTime('a correct state')));
  await firstValueFrom(store.watch$({ all: true }).pipe(take(1), inTime('a correct watch')));
}

it(`hostile servers, RXRAFT_SEED=${seed}: each request ends, and clients recover`, async () => {
  const hostile = await openServer(0);
  const lasting = openClients(hostile.address);
  const watching = ignoreErrors(lasting.observed.state$);
  let before = 0;
  for (let number = 0; number < rounds; number += 1) {
    if (number === Math.ceil(rounds / 10)) before = await memoryInUse();
    hostile.isCorrect = false;
    // Fails when a request never ends.
    await firstValueFrom(from(round(hostile, lasting)).pipe(inTime('the end of a round')));
    hostile.isCorrect = true;
    hostile.closeConnections();
    await expectToWork(lasting);
    hostile.closeConnections();
  }
  watching.unsubscribe();
  lasting.close();
  await until('all connections are closed', async () => hostile.connections === 0);
  expect((await memoryInUse()) - before).toBeLessThan(maxGrowthMiB);
  console.log(`${hostile.sent.toLocaleString('en')} inputs in ${rounds} rounds`);
}, 3_600_000);

it(`hostile servers, RXRAFT_SEED=${seed}: each command ends with a message`, async () => {
  const hostile = await openServer(1);
  const commands = [['get', 'x'], ['put', 'x', 'y'], ['status'], ['snapshot'], ['remove', 'a']];
  const flags = ['--nodes', hostile.address, '--timeout', '0.5'];
  for (let number = 0; number < rounds / 10; number += 1) {
    const watch = new Run(['watch', ...flags]);
    const runs = commands.map(([name = '', ...rest]) => new Run([name, ...flags, ...rest]));
    for (const run of runs) {
      const { code, stderr } = await run.ended;
      expect([0, 1, 3]).toContain(code);
      expect(stderr).not.toMatch(controlCharacters);
      expect(stderr).not.toMatch(/^ {4}at /m);
    }
    const { stderr } = await watch.stop('SIGINT');
    expect(stderr).not.toMatch(controlCharacters);
    expect(stderr).not.toMatch(/^ {4}at /m);
  }
  console.log(`${hostile.sent.toLocaleString('en')} inputs to commands`);
}, 3_600_000);
