/** Runs the commands of the chapter "Certificates" in docs/SECURITY.md. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freeAddresses } from '../free-addresses.js';
import type { ProcessResult } from './cluster.js';
import { cleanUp, Run, temporaryFolder } from './cluster.js';

const docs = fileURLToPath(new URL('../../docs/', import.meta.url));
const manual = ['OPERATING', 'SECURITY']
  .map((page) => readFileSync(`${docs}${page}.md`, 'utf8'))
  .join('\n');
const folder = temporaryFolder();
const token = 'a-token-of-the-backup';
const env: Record<string, string> = { RXRAFT_CERTS: join(folder, 'certs/operator') };
let addresses: string[];

const run = (args: readonly string[], more = {}): Promise<ProcessResult> =>
  new Run(args, { folder, env: { ...env, ...more } }).ended;

/** With the addresses and folders of this test. */
function argumentsOf(command: string): string[] {
  const here = command
    .replace(/10\.0\.0\.(\d):7101/g, (_, n: string) => addresses[Number(n) - 1] ?? '')
    .replace('/var/lib', folder);
  return [...here.matchAll(/'([^']*)'|(\S+)/g)].map(([, quoted, plain]) => quoted ?? plain ?? '');
}

beforeAll(async () => {
  addresses = await freeAddresses(3);
  env['RXRAFT_NODES'] = addresses.join();
  writeFileSync(
    join(folder, 'tokens'),
    `# Made with: openssl rand -hex 16\n${token} backup read\n`,
  );
});
afterAll(cleanUp);

it('the commands of the manual start a cluster in which each client has its rights', async () => {
  const [, block = ''] = /## Certificates\n\n```sh\n([^`]*)```/.exec(manual) ?? [];
  const commands = [...block.matchAll(/^rxraft (.*)$/gm)].map(([, command = '']) => command);
  expect(commands.map((each) => each.split(' ')[0])).toEqual(['certs', 'put', 'status', 'login']);
  const [certs = '', put = '', status = '', login = ''] = commands;
  expect(await run(argumentsOf(certs))).toMatchObject({ code: 0, stderr: '' });

  const [, start = ''] = /^rxraft (node --id n1[^`]*)```/m.exec(manual) ?? [];
  const nodes = addresses.map((address, at) => {
    const own = start.replace(/\bn1(?!=)/g, `n${at + 1}`).replace(/(?<=listen )\S+/, address);
    const args = argumentsOf(own.replace('\\\n', '').replace('lib/rxraft', `lib/${at}`));
    return new Run([...args, '--tokens', 'tokens', '--audit', `audit-${at}`], { folder });
  });
  await Promise.all(nodes.map((node) => node.waitForOutput(/leads|follows/)));
  expect(await run(argumentsOf(put))).toMatchObject({ code: 0, stderr: '' });
  expect((await run(argumentsOf(status))).stdout.toString()).toMatch(/^Healthy: /);

  await run(['put', 'shop/1', 'shut', '--if', 'other']);
  await run(['backup', 'today.backup']);

  const web = { RXRAFT_CERTS: join(folder, 'certs/web') };
  expect((await run(['get', 'shop/1'], web)).stdout.toString()).toBe('open');
  expect((await run(['put', 'color', 'blue'], web)).stderr).toContain('only keys that begin with');
  const bearer = { RXRAFT_CERTS: join(folder, 'certs'), RXRAFT_TOKEN: token };
  expect((await run(['get', 'shop/1'], bearer)).stdout.toString()).toBe('open');
  expect((await run(['put', 'shop/1', 'x'], bearer)).stderr).toContain('has the role read');
  const none = { RXRAFT_CERTS: '' };
  expect((await run(['get', 'shop/1'], none)).stderr).toContain('this client needs --certs');
  await run(['certs', 'other', '--peers', 'n1=127.0.0.1:1']);
  for (const [given, cause] of [
    [none, 'this client needs --certs'],
    [{ ...bearer, RXRAFT_TOKEN: 'wrong' }, 'needs a certificate or a token'],
    [{ RXRAFT_CERTS: 'other/operator' }, 'is from another authority'],
  ] as const) {
    const { stdout } = await run(['status', '--json'], given);
    expect(stdout.toString()).toMatch(new RegExp(`^{"verdict":"No access to [^"]*${cause}`));
  }

  const { stderr } = await run(['login'], { ...bearer, RXRAFT_TOKEN: 'wrong' });
  expect(stderr).toContain(`${addresses[0]}: this node needs a certificate or a token`);

  // As a browser does: the cookie comes with the link.
  const [link = ''] = (await run(argumentsOf(login))).stdout.toString().split('\n');
  const jar = ['-sk', '-b', 'jar', '-c', 'jar'];
  const curl = (url: string): string =>
    execFileSync('curl', [...jar, url], { cwd: folder, encoding: 'utf8' });
  expect(curl(link)).toContain('url=/dashboard/');
  expect(curl(new URL('/status', link).href)).toContain('"verdict": "Healthy');

  const audit = addresses
    .map((_, at) => readFileSync(join(folder, `audit-${at}`), 'utf8'))
    .join('');
  const lines = audit.trim().split('\n');
  const records = lines.map(
    (line) => JSON.parse(line) as Record<'who' | 'what' | 'outcome', string>,
  );
  expect(records.map(({ who, what, outcome }) => `${who}: ${what}: ${outcome}`).sort()).toEqual([
    'backup: put shop/1: forbidden',
    'operator: backup: begun',
    'operator: put shop/1: conflict',
    'operator: put shop/1: done',
    'web: put color: forbidden',
  ]);
});
