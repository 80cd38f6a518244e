/** Types the commands of "The operator in production", while clients post and follow the feed. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { request, type IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { Subscription, type Observable } from 'rxjs';
import { webSocket } from 'rxjs/webSocket';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { feedUrl, followFeed, type Bookmark, type Frame } from '../../../examples/feed/feed.js';
import { initialState, reducerOf, type Post } from '../../../examples/feed/model.js';
import { cleanUp, until } from './cluster.js';
import { blocksOf, startFeedExample, type FeedExample } from './feed-example.js';

let example: FeedExample;
const clientsRun = new Subscription();

/** The first blocks start the server node and the example, and define `feed`. */
const blocks = blocksOf('sh').slice(3);

function typeNext(part: string): Promise<string> {
  const block = blocks.shift() ?? '';
  expect(block).toContain(part);
  return example.type(block);
}

const open = (url: string, after: Bookmark | null): Observable<Frame> =>
  webSocket<Frame>({ url: feedUrl(url, after), WebSocketCtor: WebSocket as never });

/** Applies a feed, as the page does. A gap or a repeat would shift the numbers of its posts. */
class Client {
  state = initialState;
  cluster = '';
  readonly markers: string[] = [];
  readonly nodes = new Set<string>();
  readonly posts: (Post & { cluster: string })[] = [];

  constructor(frame$: Observable<Frame>) {
    clientsRun.add(frame$.subscribe({ next: (frame) => this.apply(frame), error: () => null }));
  }

  private apply(frame: Frame): void {
    if (!('cursor' in frame)) return void this.nodes.add(frame.node);
    const { cluster } = frame;
    this.cluster = cluster;
    if ('state' in frame) {
      this.markers.push(cluster);
      this.state = frame.state;
      return;
    }
    this.state = reducerOf(2)(this.state, frame.command).state;
    if (frame.command.type !== 'post') return;
    this.posts.push({ cluster, number: this.state.count, text: frame.command.text });
  }
}

let clients: Client[] = [];
/** The cluster that gets posts. A new one gets none until the test has checked its state. */
let loaded = '';
let sent = 0;
let highest = 0;
/** The texts of acknowledged posts, by cluster and number. */
const acknowledged = new Map<string, string>();
const acknowledgedTwice: string[] = [];

/** Never repeats a post. It waits for slow clients, so that none of them needs a marker. */
async function write(): Promise<void> {
  for (; !clientsRun.closed; await sleep(20)) {
    const cluster = example.cluster();
    if (cluster !== loaded || clients.some(({ state }) => highest - state.count > 500)) continue;
    const body = `post ${(sent += 1)}`;
    const number = await fetch(`${example.urls[sent % 6] ?? ''}/posts`, { method: 'POST', body })
      .then(async (response) => ({ isOk: response.ok, text: await response.text() }))
      .then(({ isOk, text }) => (isOk ? Number(text) : null))
      .catch(() => null);
    if (number === null) continue;
    if (acknowledged.has(`${cluster} ${number}`)) acknowledgedTwice.push(body);
    acknowledged.set(`${cluster} ${number}`, body);
    if (cluster === loaded) highest = Math.max(highest, number);
  }
}

/** Waits until further posts are acknowledged, and each client has them. */
async function goesOn(): Promise<void> {
  const goal = highest + 30;
  const hasAll = ({ cluster, state }: Client): boolean => cluster === loaded && state.count >= goal;
  await until('the feed goes on', async () => highest >= goal && clients.every(hasAll));
}

const differing = (cluster: string, posts: readonly Post[]): Post[] =>
  posts.filter(({ number, text }) => (acknowledged.get(`${cluster} ${number}`) ?? text) !== text);

/** Each client gets the state of the new cluster, which has at least the first `count` posts. */
async function continuesFrom(count: number): Promise<void> {
  const cluster = example.cluster();
  expect(cluster).not.toBe(loaded);
  const hasAll = (each: Client): boolean => each.cluster === cluster && each.state.count >= count;
  await until(`the new cluster has ${count} posts`, async () => clients.every(hasAll));
  for (const { state } of clients) expect(differing(loaded, state.latest)).toEqual([]);
  [loaded, highest] = [cluster, count];
  await goesOn();
}

async function servedCertificate(): Promise<string> {
  const ca = readFileSync(join(example.folder, 'data/feed/certs/ca.pem'));
  const socket = connectTls({ host: '127.0.0.1', port: example.peerPorts[0], ca });
  await once(socket, 'secureConnect');
  const { fingerprint256 } = socket.getPeerCertificate();
  socket.destroy();
  return fingerprint256;
}

beforeAll(async () => {
  example = await startFeedExample();
});

afterAll(async () => {
  clientsRun.unsubscribe();
  example.kill();
  await cleanUp();
});

it('each snippet after the server node is in the example', () => {
  const folder = new URL('../../../examples/feed/', import.meta.url);
  const bare = (code: string): string => code.replace(/\s*\/\/ .*|^ +/gm, '');
  const source = readdirSync(folder)
    .filter((name) => name.endsWith('.ts'))
    .map((name) => bare(readFileSync(new URL(name, folder), 'utf8')))
    .join('\n');
  expect(
    blocksOf('ts')
      .slice(2)
      .filter((block) => !source.includes(bare(block))),
  ).toEqual([]);
});

it('refuses bad input and wrong steps, and no node ends', async () => {
  const [url = ''] = example.urls;
  const pids = await example.type('feed pid a; feed pid b; feed pid c');
  const statusOf = async (path: string, init?: RequestInit): Promise<number> =>
    (await fetch(url + path, init)).status;
  const headers = { origin: 'http://other.example' };
  expect(await statusOf('/posts', { method: 'POST', body: '' })).toBe(400);
  expect(await statusOf('/posts', { method: 'POST', body: 'x'.repeat(201) })).toBe(400);
  expect(await statusOf('/posts', { method: 'POST', body: 'x', headers })).toBe(403);
  expect(await statusOf('/backup', { method: 'POST' })).toBe(404);
  await expect(once(new WebSocket(feedUrl(url, null), { headers }), 'open')).rejects.toThrow();

  const talker = new WebSocket(`${feedUrl(url, null)}?cursor=%&cluster=`);
  await once(talker, 'open');
  talker.send('x'.repeat(1000));
  await once(talker, 'close');
  for (const text of [
    'nonsense\r\n\r\n',
    'POST /posts HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\nx',
  ]) {
    await once(
      connect(Number(new URL(url).port), '127.0.0.1')
        .end(text)
        .resume(),
      'close',
    );
  }

  writeFileSync(join(example.folder, 'cut.backup'), 'x');
  const steps = {
    'feed replace a c': 'c is not a new id',
    'feed replace e d': 'e is not a voter',
    'feed recover a a,b,c': 'a still runs',
    'feed restore cut.backup a,b,c': 'cut.backup is not a backup',
    'feed clear': 'release 1 does not know the command clear',
  };
  for (const [step, cause] of Object.entries(steps)) {
    await expect(example.type(step)).rejects.toThrow(cause);
  }
  expect(statSync(join(example.folder, 'data/feed/a.sock')).mode & 0o077).toBe(0);
  expect(await example.type('feed pid a; feed pid b; feed pid c')).toBe(pids);
});

it('no step of the page loses a post that its source had, and each feed is exact', async () => {
  await example.type('feed leader');
  expect(await typeNext('/posts')).toMatch(/1\n$/);
  expect(await typeNext('/readyz')).toMatch(/ready\n[^]*voter . lags by \d+/);

  loaded = example.cluster();
  const clusters = [loaded];
  clients = example.urls.slice(0, 3).map((url) => new Client(followFeed([url], open)));
  await until('all know the members', async () => clients.every(({ nodes }) => nodes.size > 0));
  const writers = Array.from({ length: 8 }, write);
  await goesOn();

  await typeNext('kill -9 $(feed pid $leader)');
  await goesOn();
  await expect.poll(() => clients.some(({ nodes }) => nodes.size > 1)).toBe(true);
  await example.type('leader=$(feed leader); feed stop $leader; feed start $leader');
  await goesOn();

  const before = await servedCertificate();
  await typeNext('--days 400');
  const renewed = new X509Certificate(readFileSync(`${example.folder}/data/feed/certs/a/node.pem`));
  expect(renewed.fingerprint256).not.toBe(before);

  await typeNext('rm -r data/feed/current/c');
  expect((await fetch(`${example.urls[2] ?? ''}/readyz`)).status).toBe(200);
  await goesOn();
  expect(await typeNext('feed replace c d')).toContain('d has replaced c');
  await goesOn();
  await expect.poll(servedCertificate, { interval: 250 }).toBe(renewed.fingerprint256);

  const inBackup = highest;
  await typeNext('feed backup');
  await goesOn();
  await typeNext('feed restore');
  await continuesFrom(inBackup);
  clusters.push(loaded);

  const ofSurvivor = new Client(open(example.urls[0] ?? '', null));
  await until('a has posts', async () => ofSurvivor.posts.length > 0);
  await typeNext('rm -r data/feed/current/b');
  await expect.poll(async () => (await fetch(`${example.urls[0] ?? ''}/readyz`)).status).toBe(503);
  expect(await typeNext('feed logs')).toMatch(/^a: term \d+, index \d+\n$/);
  await typeNext('feed recover');
  await continuesFrom(ofSurvivor.state.count);
  clusters.push(loaded);

  await typeNext('|| break');
  await expect.poll(() => example.type('feed status')).toMatch(/(version 2[^]*){3}/);
  expect(await typeNext('feed clear')).toContain('Cleared 20 posts');
  await goesOn();
  await expect(example.type('feed stop f; feed node f')).rejects.toThrow('version 2');
  await example.type('RELEASE=2 feed start f');
  await goesOn();
  expect(blocks).toEqual([]);

  const last = loaded;
  loaded = '';
  const ofRepaired = new Client(followFeed([example.urls[5] ?? ''], open));
  const states = (): unknown[] => [ofRepaired, ...clients].map(({ state }) => state);
  await expect.poll(() => new Set(states().map((state) => JSON.stringify(state))).size).toBe(1);
  clientsRun.unsubscribe();
  await Promise.all(writers);

  expect(ofRepaired.cluster).toBe(last);
  expect(acknowledgedTwice).toEqual([]);
  for (const { markers, posts } of clients) {
    // The last one is for version 2.
    expect(markers).toEqual([...clusters, last]);
    for (const cluster of clusters) {
      const own = posts.filter((post) => post.cluster === cluster);
      expect(differing(cluster, own)).toEqual([]);
      expect(new Set(own.map(({ text }) => text)).size).toBe(own.length);
    }
  }
}, 600_000);

it('drops a client that does not read', async () => {
  const url = example.urls['abcdef'.indexOf((await example.type('feed leader')).trim())] ?? '';
  const socket = new WebSocket(feedUrl(url, null));
  await once(socket, 'open');
  socket.pause();
  // As JSON, these posts have 15 MB, more than the buffers of the node and of the system.
  let left = 12_000;
  async function post(): Promise<void> {
    while (left-- > 0) {
      const call = request(`${url}/posts`, { method: 'POST' }).end('\x01'.repeat(200));
      const [response] = (await once(call, 'response')) as [IncomingMessage];
      await response.toArray();
    }
  }
  await Promise.all(Array.from({ length: 64 }, post));
  socket.resume();
  await expect.poll(() => socket.readyState).toBe(WebSocket.CLOSED);
});

it('a replaced node is stopped, its id stays used, and recover takes only the newest log', async () => {
  await example.type('RELEASE=2 feed replace e d');
  expect(readdirSync(join(example.folder, 'data/feed/current'))).toEqual(['a', 'd', 'f']);
  await expect(example.type('feed pid e')).rejects.toThrow('e does not run');
  await expect(example.type('feed replace d e')).rejects.toThrow('e is not a new id');
  await example.type('feed stop f && feed clear && feed stop');
  await expect(example.type('feed recover f a,d,f')).rejects.toThrow('has a newer log');
  await example.type('RELEASE=2 feed start a d f');
});

it('Ctrl-C stops all nodes, also those of the second terminal', async () => {
  example.pressCtrlC();
  await expect.poll(() => example.type('feed status || true')).toContain('no node runs');
});
