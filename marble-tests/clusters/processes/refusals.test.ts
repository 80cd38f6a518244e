/** Invalid data folders, used ports and hostile frames are refused without damage. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect as connectTcp, createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { encodeHello } from '../../../adapters/network/websocket/handshake.js';
import { cleanUp, Cluster, freePorts, isAlive, Run, temporaryFolder } from './cluster.js';
import { get, Load, LoadClient, put } from './load.js';

afterEach(cleanUp);

/** Starts one node, stores so many values, and stops it. Returns its folder and arguments. */
async function storedFolder(values: number): Promise<{ folder: string; node: string[] }> {
  const folder = join(temporaryFolder(), 'a');
  const [port] = await freePorts(1);
  const listen = `127.0.0.1:${port}`;
  const node = ['node', '--alone', '--id', 'a', '--data', folder, '--listen', listen];
  const run = new Run(node);
  await run.waitForOutput(/leads in term/);
  const client = new LoadClient([listen]);
  for (let i = 0; i < values; i += 1) {
    expect(await client.ask(put(`key ${i}`, 'v'.repeat(1000)))).toEqual({ type: 'done' });
  }
  client.close();
  expect(await run.stop('SIGTERM')).toMatchObject({ code: 0, stderr: '' });
  return { folder, node };
}

function contentOf(folder: string): Record<string, string> {
  const names = readdirSync(folder);
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(folder, name), 'hex')]));
}

describe('a data folder', () => {
  it('is refused if it is damaged', async () => {
    const { folder, node } = await storedFolder(50);
    const path = join(folder, 'log-0000000001');
    const bytes = readFileSync(path);
    // In the middle of the 50 values.
    bytes.fill(0x55, 25_000, 25_064);
    writeFileSync(path, bytes);
    for (let attempt = 0; attempt < 2; attempt += 1) {
      const ran = await new Run(node).ended;
      expect(ran.code).toBe(1);
      expect(ran.stderr).toMatch(/^rxraft: .*rxraft-\w+\/a/);
      expect(ran.stdout.length).toBe(0);
    }
  });

  it('is refused and not changed if it belongs to another node or cluster', async () => {
    const { folder, node } = await storedFolder(3);
    const begin = await new Run(node.map((arg) => (arg === 'a' ? 'b' : arg))).ended;
    expect(begin.code).toBe(1);
    expect(begin.stderr).toContain(folder);
    const other = await new Run([...node, '--cluster', 'another']).ended;
    expect(other.code).toBe(1);
    expect(other.stderr).toContain(folder);
    const run = new Run(node);
    await run.waitForOutput(/leads in term/);
    const client = new LoadClient([node.at(-1) ?? '']);
    expect((await client.ask(get('key 2'))).type).toBe('value');
    client.close();
  });

  it('is refused and not changed if it has other files', async () => {
    const folder = temporaryFolder();
    writeFileSync(join(folder, 'holiday.jpg'), 'a picture');
    mkdirSync(join(folder, 'letters'));
    const [port] = await freePorts(1);
    const args = [
      'node',
      '--alone',
      '--id',
      'a',
      '--data',
      folder,
      '--listen',
      `127.0.0.1:${port}`,
    ];
    const ran = await new Run(args).ended;
    expect(ran.code).toBe(1);
    expect(ran.stderr).toMatch(/it holds other things, such as (holiday.jpg|letters)/);
    expect(readdirSync(folder).sort()).toEqual(['holiday.jpg', 'letters']);
  });

  it('is refused if it is a file', async () => {
    const path = join(temporaryFolder(), 'file');
    writeFileSync(path, 'text');
    const [port] = await freePorts(1);
    const args = ['node', '--alone', '--id', 'a', '--data', path, '--listen', `127.0.0.1:${port}`];
    const ran = await new Run(args).ended;
    expect([ran.code, readFileSync(path, 'utf8')]).toEqual([1, 'text']);
    expect(ran.stderr).toContain(path);
  });

  it('is refused if another process uses it, which continues', async () => {
    const { folder, node } = await storedFolder(3);
    const run = new Run(node);
    await run.waitForOutput(/leads in term/);
    const [port] = await freePorts(1);
    const second = await new Run([...node.slice(0, -1), `127.0.0.1:${port}`]).ended;
    expect(second.code).toBe(1);
    expect(second.stderr).toMatch(new RegExp(`${folder}: another process, .* holds it`));
    const client = new LoadClient([node.at(-1) ?? '']);
    expect((await client.ask(get('key 2'))).type).toBe('value');
    client.close();
  });
});

describe('a port in use', () => {
  it('is reported, and the data is not changed', async () => {
    const { folder, node } = await storedFolder(3);
    const before = contentOf(folder);
    const server = createServer();
    const port = Number((node.at(-1) ?? '').split(':')[1]);
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
    const ran = await new Run(node).ended;
    await new Promise((resolve) => server.close(resolve));
    expect(ran.code).toBe(1);
    expect(ran.stderr).toContain(`127.0.0.1:${port} is in use`);
    expect(contentOf(folder)).toEqual(before);
  });
});

/** Opens a WebSocket, sends the frames, and waits until it is closed, at most 4 s. */
async function hostile(
  url: string,
  frames: readonly (Uint8Array | string)[],
  options: { protocol?: string; origin?: string } = {},
): Promise<string> {
  const { protocol, origin } = options;
  const socket = new WebSocket(url, protocol === undefined ? [] : [protocol], {
    ...(origin === undefined ? {} : { origin }),
  });
  const end = new Promise<string>((resolve) => {
    socket.on('close', (code, reason) => resolve(`${code} ${reason.toString()}`));
    socket.on('error', (error) => resolve(error.message));
    socket.on('open', () => {
      for (const frame of frames) socket.send(frame);
    });
  });
  const ended = await Promise.race([end, sleep(4000, 'still open')]);
  socket.terminate();
  return ended;
}

async function rawBytes(port: number, bytes: Uint8Array): Promise<void> {
  const socket = connectTcp(port, '127.0.0.1');
  socket.on('error', () => undefined);
  // Without reading, the socket would never emit 'close'.
  socket.resume();
  socket.end(bytes);
  await new Promise((resolve) => socket.on('close', resolve));
}

describe('a disk that is full', () => {
  it('ends the node with an error, and keeps all acknowledged writes', async () => {
    const folder = join(temporaryFolder(), 'a');
    const [port] = await freePorts(1);
    const listen = `127.0.0.1:${port}`;
    const node = ['node', '--alone', '--id', 'a', '--data', folder, '--listen', listen];
    // No file may grow beyond the 32 MiB that the log reserves.
    const run = new Run(node, { fileBlocks: 65_536 });
    await run.waitForOutput(/leads in term/);
    const client = new LoadClient([listen]);
    const acknowledged: string[] = [];
    for (let i = 0; acknowledged.length === i; i += 1) {
      const answer = await client.ask(put(`key ${i}`, `${i}`.repeat(500_000)));
      if (answer.type === 'done') acknowledged.push(`key ${i}`);
    }
    client.close();
    const ran = await run.ended;
    expect(ran.code).toBe(1);
    expect(ran.stderr).toMatch(/^rxraft: .*no space left: make room on this disk/);
    expect(acknowledged.length).toBeGreaterThan(1);

    const again = new Run(node);
    await again.waitForOutput(/leads in term/);
    const reader = new LoadClient([listen]);
    for (const key of acknowledged) expect((await reader.ask(get(key))).type).toBe('value');
    reader.close();
  });
});

// deployment/bad-frames.test.ts checks in virtual time that they cause no election.
describe('hostile frames of clients and peers', () => {
  it('are refused while other clients are served', async () => {
    const cluster = await Cluster.start();
    const before = await cluster.live();
    const load = new Load(cluster.nodes, 'a', 4, 1);
    const client = { protocol: nodeProtocol().name };
    const [node = ''] = cluster.nodes;
    const url = `ws://${node}`;

    const origin = 'http://evil.example';
    expect(await hostile(`${url}/client`, [], { ...client, origin })).toContain('403');
    expect(await hostile(`${url}/peer`, [], { origin })).toContain('403');
    expect(await hostile(`${url}/client`, [])).toContain('400');
    expect(await hostile(`${url}/client?cluster=other`, [], client)).toContain('409');
    expect(await hostile(`${url}/elsewhere`, [])).toContain('404');
    expect(await hostile(`${url}/client`, ['text'], client)).toMatch(/^1007 /);
    expect(await hostile(`${url}/client`, [Buffer.alloc(0)], client)).toMatch(/^1007 /);
    expect(await hostile(`${url}/client`, [Buffer.alloc(17 << 20)], client)).toMatch(/^1009|reset/);
    const deep = Buffer.alloc(1 << 20, 0x91);
    expect(await hostile(`${url}/client`, [deep], client)).toMatch(/^1007 /);
    const ids = { from: 'constructor', to: 'n1' };
    const hello = encodeHello({
      cluster: 'n1,n2,n3',
      ...ids,
      use: 'messages',
      token: '',
      voters: '',
    });
    expect(await hostile(`${url}/peer`, [hello])).toContain('sender');

    const garbage = Array.from({ length: 150 }, (_, i) => randomBytes(1 + ((i * 7) % 300)));
    await Promise.all([
      ...garbage.map((frame, i) =>
        hostile(`ws://${cluster.nodes[i % 3]}/client`, [frame, frame], client),
      ),
      ...garbage.map((frame, i) => hostile(`ws://${cluster.nodes[i % 3]}/peer`, [frame, hello])),
      ...garbage.map((bytes, i) => rawBytes(cluster.ports[i % 3] ?? 0, bytes)),
    ]);

    await load.more(1);
    await load.stop();
    expect(await load.check()).toEqual([]);
    const after = await cluster.live();
    const pids = ({ leader, followers }: typeof after): number[] =>
      [leader, ...followers].map(({ pid }) => pid).sort();
    expect(pids(after)).toEqual(pids(before));
    expect(pids(after).every(isAlive)).toBe(true);
  });
});

it.each(['', 'node', 'put', 'certs'])('the help of rxraft %s fits 60 columns', async (name) => {
  const terminal = 'Object.assign(process.stdout,{isTTY:true,columns:60})';
  const env = { NODE_OPTIONS: `--import=data:text/javascript,${terminal}` };
  const { stdout } = await new Run([name, '--help'].filter(Boolean), { env }).ended;
  const lines = stdout.toString().split('\n');
  expect(lines.length).toBeGreaterThan(10);
  expect(lines.filter((line) => line.length > 60)).toEqual([]);
});
