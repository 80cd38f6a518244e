/** Each way to continue a watch, on the same cluster and on another one. */
import { first, firstValueFrom } from 'rxjs';
import { afterAll, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import type { KeyValueStore, WatchOptions } from '../../../adapters/data/key-value/client.js';
import { keyValueClient } from '../../../adapters/data/key-value/client.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { freeAddresses } from '../../free-addresses.js';
import { cleanUp, Run, temporaryFolder, untilReady } from './cluster.js';

/** The stream up to its first values. */
async function events(address: string, query: string, id = ''): Promise<string> {
  const options = { headers: { 'last-event-id': id }, signal: AbortSignal.timeout(30_000) };
  const { body } = await fetch(`http://${address}/kv/?all&watch&${query}`, options);
  let text = '';
  for await (const chunk of body as unknown as AsyncIterable<Uint8Array>) {
    text += Buffer.from(chunk).toString();
    if (/"key".*\n\n$/s.test(text)) break;
  }
  return text;
}

/** A cluster, and the position before its last write. */
async function start(writes: number) {
  const [address = ''] = await freeAddresses(1);
  const node = keyValueNode({ id: 'a', nodes: { a: address }, folder: temporaryFolder() });
  await untilReady([address]);
  const client = keyValueClient([address], { webSocket: WebSocket });
  for (let count = 0; count < writes; count += 1) await node.put('early', 'v');
  const { revision: after, history = '' } = await client.list();
  const ids = (await events(address, 'after=0')).match(/(?<=^id: ).*/gm) ?? [];
  await node.put('late', 'v');
  return { address, node, client, ids, position: { after, history, id: ids.at(-1) ?? '' } };
}

const [short, long] = await Promise.all([start(1), start(20)]);

afterAll(async () => {
  for (const { client, node } of [short, long]) {
    client.close();
    await node.stop();
  }
  await cleanUp();
});

async function typed(store: KeyValueStore<string, string>, options: WatchOptions): Promise<string> {
  const event$ = store
    .watch$({ all: true }, options)
    .pipe(first(({ type }) => type === 'current' || type === 'changes'));
  return JSON.stringify(await firstValueFrom(event$));
}

describe.each<[string, (on: typeof short, position: typeof short.position) => Promise<string>]>([
  ['an EventSource', ({ address }, { id }) => events(address, 'after=0&history', id)],
  [
    'a query',
    ({ address }, { after, history }) => events(address, `after=${after}&history=${history}`),
  ],
  ['a client', ({ client }, { after, history }) => typed(client, { after, history })],
  ['a node', ({ node }, { after, history }) => typed(node, { after, history })],
  [
    'the command line',
    async ({ address }, { after, history }) => {
      const position = ['--from', String((after + 1) / 4096), '--history', history];
      const run = new Run(['watch', '--json', '--nodes', address, ...position]);
      await run.waitForOutput(/"late".*\n/);
      return run.output;
    },
  ],
])('%s', (_, resume) => {
  const bare = { after: long.position.after, history: '', id: String(long.position.after) };
  it.each([
    ['changes in its own history', long, long.position, false],
    ['changes after a revision alone', long, bare, false],
    ['current values of a longer history', long, short.position, true],
    ['current values of a shorter history', short, long.position, true],
    ['current values after a revision that does not exist', short, bare, true],
  ])('gets the %s', async (_title, cluster, position, isCurrent) => {
    const text = await resume(cluster, position);
    const has = ['"current"', '"early"', '"late"'].map((word) => text.includes(word));
    expect(has, text).toEqual([isCurrent, isCurrent, true]);
    expect(text).toContain(`"history":"${cluster.position.history}"`);
    if (cluster === short) expect(text).not.toContain(`"revision":${position.after}`);
  });
});

it('each id is the revision as a number, and each list names the history', async () => {
  const { after, history } = long.position;
  expect([long.ids[0], ...long.ids.map(Number)]).toEqual([String(after), after, after]);
  const page: unknown = await (await fetch(`http://${long.address}/kv/?all`)).json();
  expect([page, await long.node.list()]).toMatchObject([{ history }, { history }]);
});

it('a watch over HTTP keeps to its range', async () => {
  expect(await events(long.address, 'after=0&start=f')).toContain('"values":[{"key":"late"');
});
