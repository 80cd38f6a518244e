/** The client commands of `rxraft`: values, limits, conditions and exit codes. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createConnection, createServer } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { connect } from '../../../adapters/node/server/node-connection.js';
import { maxKeyBytes, maxValueBytes } from '../../../adapters/data/store/commands.js';
import type { ProcessResult } from './cluster.js';
import { cleanUp, Cluster, program, Run, temporaryFolder } from './cluster.js';
import { askOn, get } from './load.js';
import { inCampaign, sized } from '../../search.js';

let cluster: Cluster;
const client = (args: readonly string[], input?: Uint8Array): Promise<ProcessResult> =>
  cluster.client(args, input);

beforeAll(async () => {
  cluster = await Cluster.start();
});
afterAll(cleanUp);

describe('keys and values', () => {
  it.each([
    ['__proto__', 'polluted?'],
    ['', 'of the empty key'],
    ...inCampaign(['a text', 'blue'], ['constructor', '__proto__'], ['of the empty value', '']),
    ['ключ 🔑 \n\t', 'значение 🗝️\n'],
    ['--leading', '-5'],
  ])('%j: comes back as the same bytes', async (key, value) => {
    expect((await client(['put', '--', key, value])).code).toBe(0);
    for (const node of cluster.nodes.slice(sized({ gate: 2, campaign: 0 }))) {
      const ran = await new Run(['get', '--nodes', node, '--', key]).ended;
      expect([ran.code, ran.stdout.toString(), ran.stderr]).toEqual([0, value, '']);
    }
    expect((await client(['delete', '--', key])).code).toBe(0);
    expect((await client(['get', '--', key])).code).toBe(1);
  });

  it('may have any bytes, from the standard input or a file', async () => {
    const bytes = Buffer.from(Array.from({ length: 256 }, (_, i) => i));
    const key = bytes.toString('hex');
    expect((await client(['put', '--hex', key, '-'], bytes)).code).toBe(0);
    expect((await client(['get', '--hex', key])).stdout).toEqual(bytes);
    const file = join(temporaryFolder(), 'value');
    writeFileSync(file, bytes);
    expect((await client(['put', 'from a file', '--file', file])).code).toBe(0);
    expect((await client(['get', 'from a file'])).stdout).toEqual(bytes);
    expect((await client(['put', 'nothing', '-'], Buffer.alloc(0))).code).toBe(0);
    expect(await client(['get', 'nothing'])).toMatchObject({ code: 0, stdout: Buffer.alloc(0) });
  });

  it('may have up to 64 KiB and 1 MiB', async () => {
    const key = 'k'.repeat(maxKeyBytes);
    const value = randomBytes(maxValueBytes);
    expect((await client(['put', key, '-'], value)).code).toBe(0);
    expect((await client(['get', key])).stdout.equals(value)).toBe(true);
  });

  it('above the limit are refused with a clear message', async () => {
    const tooLong = randomBytes(maxValueBytes + 1);
    const value = await client(['put', 'long', '-'], tooLong);
    expect([value.code, value.stderr]).toEqual([
      1,
      `rxraft: standard input is too long: a value has at most ${maxValueBytes} bytes\n`,
    ]);
    const key = await client(['get', 'k'.repeat(maxKeyBytes + 1)]);
    expect(key.code).toBe(1);
    expect(key.stderr).toContain(`the limit is ${maxKeyBytes}`);
    expect((await client(['get', 'long'])).code).toBe(1);
  });

  it('above the limit are refused by a node, which keeps the connection open', async () => {
    const connection = await connect(cluster.nodes[0] ?? '', nodeProtocol());
    const key = Buffer.from('long');
    const value = Buffer.alloc(maxValueBytes + 1);
    const command = { type: 'put', key, value, condition: null } as const;
    expect(await askOn(connection, { type: 'command', command })).toEqual({
      type: 'refused',
      reason: 'tooLarge',
      text: `the value has ${value.length} bytes, and the limit is ${maxValueBytes}`,
    });
    const longKey = Buffer.alloc(2 * maxKeyBytes + 1);
    expect(await askOn(connection, { type: 'get', key: longKey, stale: true })).toMatchObject({
      reason: 'tooLarge',
    });
    expect(await askOn(connection, get('long'))).toEqual({ type: 'missing' });
    connection.close();
  });
});

describe('exit codes', () => {
  it('0 and 1: compare and set', async () => {
    const run = async (...args: string[]): Promise<number | null> => (await client(args)).code;
    expect(await run('put', 'x', 'a', '--if', 'nothing')).toBe(1);
    expect(await run('put', 'x', 'a', '--if-absent')).toBe(0);
    expect(await run('put', 'x', 'b', '--if-absent')).toBe(1);
    expect(await run('put', 'x', 'b', '--if', 'b')).toBe(1);
    expect(await run('put', 'x', 'b', '--if', 'a')).toBe(0);
    expect(await run('delete', 'x', '--if', 'a')).toBe(1);
    expect((await client(['get', 'x'])).stdout.toString()).toBe('b');
    expect(await run('delete', 'x', '--if', 'b')).toBe(0);
    expect(await run('delete', 'x')).toBe(1);
    const refused = await client(['put', 'x', 'a', '--if', '']);
    expect(refused.stderr).toBe('x: the value is different or missing; nothing was changed\n');
  });

  it('1: key not found, or no node reachable', async () => {
    expect(await client(['get', 'nowhere'])).toMatchObject({
      code: 1,
      stderr: 'nowhere: not found\n',
    });
    const unreachable = await new Run(['get', 'x', '--nodes', '127.0.0.1:1']).ended;
    expect(unreachable.code).toBe(1);
    expect(unreachable.stderr).toContain('127.0.0.1:1');
    expect(unreachable.stderr).toContain('ECONNREFUSED');
    expect((await new Run(['status', '--nodes', '127.0.0.1:1']).ended).code).toBe(1);
  });

  it.each([
    [['frobnicate'], "unknown command 'frobnicate'"],
    [['help', 'pt'], "unknown command 'pt'\n(Did you mean put?)"],
    [['put'], "missing required argument 'key'"],
    [['put', 'x'], 'the value is missing'],
    [['put', 'x', 'y', '--file', 'z'], 'exclude each other'],
    [['put', 'x', 'y', '--if', 'z', '--if-absent'], 'exclude each other'],
    [['get', 'x', 'y'], 'too many arguments'],
    [['get', 'x', '--nodes', 'nonsense'], '"nonsense" is not an address'],
    [['get', 'x', '--timeout', 'soon'], 'a number of seconds'],
    [['get', '--hex', 'xyz'], 'is not hexadecimal'],
    [['start', '--ports', '7101,7101'], 'listed twice'],
    [['start', '--ports', '99999'], '"127.0.0.1:99999" is not an address'],
    [['start', '--snapshot-every', '0'], 'a whole number of at least 1'],
    [['start', '--election-timeout-ms', '2s'], 'milliseconds above 0'],
    [['node'], "required option '--data <folder>'"],
    [['node', '--id', 'a', '--data', 'x', '--listen', '0.0.0.0:7101'], '--insecure'],
    [['node', '--id', '', '--data', 'x', '--listen', '127.0.0.1:1'], '--id'],
    [['node', '--id', 'a', '--data', 'x', '--listen', 'nowhere'], '--listen'],
    [['node', '--id', 'a', '--data', 'x', '--listen', '127.0.0.1:1', '--peers', 'b'], '--peers'],
    [['node', '--id', 'a', '--data', 'x', '--listen', '127.0.0.1:1'], 'Or use --alone'],
    [['node', '--id', 'a', '--data', 'x', '--listen', '127.0.0.1:1', '--join', 'b'], '"b" is not'],
    [
      [
        ...['node', '--id', 'a', '--data', 'x', '--listen', '127.0.0.1:1'],
        ...['--join', '127.0.0.1:2', '--peers', 'b=127.0.0.1:3'],
      ],
      'exclude each other',
    ],
    [['add', 'n4'], "missing required argument 'host:port'"],
    [['add', 'n4', 'nowhere'], '"nowhere" is not an address'],
    [['add', '', '127.0.0.1:1'], 'is not a node id'],
    [['remove'], "missing required argument 'id'"],
  ])('2: %j', async (args, message) => {
    const ran = await new Run(args, { folder: temporaryFolder() }).ended;
    expect([ran.code, ran.stdout.length]).toEqual([2, 0]);
    expect(ran.stderr).toContain(message);
  });

  it('3: outcome unknown, when the leader loses its majority during a put', async () => {
    const { leader, followers } = await cluster.live();
    const signal = (name: NodeJS.Signals): void => {
      for (const { pid } of followers) process.kill(pid, name);
    };
    const { hostname: host, port } = new URL(`http://${leader.address}`);
    const proxy = createServer((client) => {
      signal('SIGSTOP');
      const node = createConnection(Number(port), host);
      for (const each of [client, node]) each.on('error', () => undefined);
      client.pipe(node).pipe(client);
    });
    await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
    const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    const ran = await new Run(['put', 'lost', 'x', '--nodes', address]).ended;
    signal('SIGCONT');
    proxy.close();
    expect([ran.code, ran.stdout.length]).toEqual([3, 0]);
    expect(ran.stderr).toContain('it may or may not have been done');
    await cluster.live();
  });
});

describe('help and status', () => {
  it('prints help for --help and without a command', async () => {
    const help = await new Run(['--help']).ended;
    expect([help.code, help.stderr]).toEqual([0, '']);
    expect(help.stdout.toString()).toContain('Exit codes: 0 done, 1 refused or not found');
    const none = await new Run([]).ended;
    expect(none.code).toBe(2);
    expect(none.stderr).toMatch(/^Examples:.*Usage: rxraft/s);
    expect((await new Run(['--version']).ended).stdout.toString()).toMatch(/^\d+\.\d+\.\d+\n$/);
  });

  it('groups all commands by task, and names no release', async () => {
    const help = (await new Run(['--help']).ended).stdout.toString();
    expect(help.match(/^[A-Z].*:$/gm)).toEqual([
      'Examples:',
      'Options:',
      'Run nodes:',
      'Operate a cluster:',
      'Read and change data:',
      'Operate an app:',
      'Back up and recover:',
      'Learn and test:',
    ]);
    expect(help).not.toMatch(/release|key-value store/);
  });

  it('prints help of at most 80 columns for every command', async () => {
    const helpTexts = fileURLToPath(new URL('../../releases/help-texts.mjs', import.meta.url));
    const { stdout } = await new Run([program], { program: helpTexts }).ended;
    const texts = JSON.parse(stdout.toString()) as [command: string[], help: string][];
    expect(texts.length).toBeGreaterThan(9);
    const lines = texts.flatMap(([, help]) => help.split('\n'));
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
  });

  it('lists every node, also unreachable ones and those not in --nodes', async () => {
    const { leader, followers } = await cluster.live();
    const one = await new Run(['status', '--nodes', leader.address]).ended;
    for (const { id, pid } of [leader, ...followers]) {
      expect(one.stdout.toString()).toMatch(new RegExp(`^${id} .* ${pid} `, 'm'));
    }
    expect(one.stdout.toString()).toMatch(new RegExp(`^${leader.id} .* leader `, 'm'));
    const json = await client(['status', '--json']);
    expect(JSON.parse(json.stdout.toString())).toMatchObject({
      nodes: cluster.nodes.map((address) => ({ address, reachable: true, membership: 'voter' })),
    });
    const [follower] = followers;
    // Otherwise `rxraft start` may restart the node before the status has asked it.
    cluster.run.process.kill('SIGSTOP');
    process.kill(follower?.pid ?? 0, 'SIGKILL');
    const without = await client(['status']).finally(() => cluster.run.process.kill('SIGCONT'));
    expect(without.code).toBe(0);
    expect(without.stdout.toString()).toMatch(
      new RegExp(`^${follower?.id} +${follower?.address} +- +unreachable$`, 'm'),
    );
    await cluster.live();
  });
});
