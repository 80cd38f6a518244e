/** The pages of counter-app.mjs. */
import { on, once } from 'node:events';
import { combineLatest, firstValueFrom, map, type Observable } from 'rxjs';
import { expect, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import type { ServerFrame } from '../../adapters/data/app/wire/frames.js';
import { temporaryFolder, until, untilReady } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { current, type Version } from './versions.js';
import type { Workload } from './workloads.js';

export interface Page {
  readonly command: { readonly add: (by: number) => Promise<number> };
  readonly query: {
    readonly receipts: () => Observable<number>;
    readonly lines: () => Observable<string[]>;
  };
  close(): void;
}

export const program = 'marble-tests/releases/counter-app.mjs';
const urlOf = (address: string): string => `ws://127.0.0.2:${address.split(':')[1]}/live`;

/** Starts one node. Resolves with its URL for pages. */
async function startCounter(version: Version): Promise<string> {
  const [address = ''] = await freeAddresses(1);
  version.start(['--id', 'a', '--data', temporaryFolder(), '--listen', address], program);
  await untilReady([address]);
  return urlOf(address);
}

/** Throws unless the lines count down from the first. */
function countIn(lines: readonly string[]): number {
  const count = Number(lines[0]?.slice('line '.length));
  expect(lines).toEqual(Array.from({ length: 50 }, (_, at) => `line ${count - at}`));
  return count;
}

/** In each step, four pages add 1 at the same time. Two of them run each of these versions. */
export async function appWorkload(one: Version, other = one): Promise<Workload> {
  const clients = await Promise.all(
    [one, other, one, other].map((version) =>
      version.import<{ connect(urls: string[], options: object): Page }>('rxraft/app/client'),
    ),
  );
  const steps = (count: number): number => count / clients.length;
  return {
    name: 'an app',
    program,
    writesPerStep: clients.length,
    connect(addresses) {
      const options = { webSocket: WebSocket, timeoutMs: 60_000 };
      const pages = clients.map((client) => client.connect(addresses.map(urlOf), options));
      onTestFinished(() => pages.forEach((page) => page.close()));
      const { query } = pages[0] as Page;
      return {
        increment: async () =>
          steps(Math.max(...(await Promise.all(pages.map(({ command }) => command.add(1)))))),
        // The timer of each command writes one receipt.
        read: async () => steps(await firstValueFrom(query.receipts())),
        // Since 0.4, a page gets these lines as patches.
        value$: combineLatest(pages.slice(0, 2).map((page) => page.query.lines())).pipe(
          map((values) => steps(Math.min(...values.map(countIn)))),
        ),
      };
    },
  };
}

const add = { type: 'command', name: 'add', input: 2, requestId: 'r' };
const conversation = [
  { type: 'ping' },
  { type: 'subscribe', name: 'count', minRevision: 1 },
  add,
  add,
  { ...add, sequence: 1 },
  { type: 'unsubscribe', id: 1 },
  { ...add, requestId: undefined, id: 'text' },
  { ...add, requestId: 'refused', input: -1 },
  { ...add, requestId: 'invalid', input: 'two' },
  { type: 'command', name: 'confirm', input: 1 },
  { type: 'subscribe', name: 'other' },
  { type: 'other' },
].map((frame, id) => ({ id, ...frame }));

/** What a node answers to a page without a client library. Each line is one field of a frame. */
export async function framesOf(version: Version): Promise<string[]> {
  const url = await startCounter(version);
  const socket = new WebSocket(url);
  const messages = on(socket, 'message');
  await once(socket, 'open');
  const facts: string[] = [];
  for (const sent of conversation) {
    socket.send(JSON.stringify(sent));
    for (let at = 1, isAnswered = sent.type === 'unsubscribe'; !isAnswered; at += 1) {
      const [data] = (await messages.next()).value as [Buffer];
      const frame = JSON.parse(data.toString()) as ServerFrame;
      facts.push(...fieldsOf(frame).map((field) => `${JSON.stringify(sent)} ${at}: ${field}`));
      isAnswered = frame.id === sent.id;
    }
  }
  socket.terminate();
  const [code] = (await once(new WebSocket(`${url}?guest`), 'close')) as [number];
  return [...facts, `without a user: closed with ${code}`];
}

function fieldsOf(frame: object): string[] {
  return Object.entries(frame).flatMap(([name, value]: [string, unknown]) => {
    // Whether a value and a result share a step depends on timing.
    if (name === 'more') return [];
    // A new cluster names its history at random, and after its start.
    if (name === 'history') return [];
    if (name === 'error') return fieldsOf(value as object).map((field) => `error.${field}`);
    const varies = name === 'revision' || name === 'message';
    return `${name} ${varies ? typeof value : JSON.stringify(value)}`;
  });
}

/** Waits until the trigger of `--trigger` runs for each write. */
export async function untilTriggerRuns([address]: readonly string[]): Promise<void> {
  const status = async (): Promise<string> => (await fetch(`http://${address}/status`)).text();
  await until('the trigger has begun', async () => (await status()).includes('"active"'));
}

/** The trigger has run once for each of these commands, and no node reports missed changes. */
export async function expectTriggerTotal(
  addresses: readonly string[],
  total: number,
): Promise<void> {
  const seen = await current.rxraft('get', 'counts/seen', '--nodes', addresses.join());
  expect(seen).toBe(`${total}\n`);
  for (const address of addresses) {
    expect(await (await fetch(`http://${address}/status`)).text()).not.toContain('has missed');
  }
}
