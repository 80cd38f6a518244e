/** Runs the commands and the program of docs/guides/security.md. */
import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freeAddresses } from '../../free-addresses.js';
import { Snippets } from '../../snippets.js';
import type { ProcessResult } from './cluster.js';
import { cleanUp, program, Run, temporaryFolder } from './cluster.js';

const page = new Snippets('docs/guides/security.md', 'security');
const blocks = page.text.match(/(?<=```sh\n)[^`]*/g) ?? [];
const unused = new Set(blocks);
const folder = temporaryFolder();
const token = 'a-token-of-the-backup';
const env: Record<string, string> = { RXRAFT_CERTS: join(folder, 'certs/operator') };
let addresses: string[];

const run = (args: readonly string[], more = {}): Promise<ProcessResult> =>
  new Run(args, { folder, env: { ...env, ...more } }).ended;

const auditFile = (at: number): string => `audit${at || ''}.jsonl`;

function withOwnAddresses(text: string): string {
  return text.replace(/10\.0\.0\.(\d):7101/g, (_, n: string) => addresses[Number(n) - 1] ?? '');
}

/** Runs the first block that has this text, with the variables that earlier blocks exported. */
async function runBlock(text: string): Promise<string> {
  const block = blocks.find((each) => each.includes(text)) ?? 'false';
  unused.delete(block);
  const script = `. ./variables\n${withOwnAddresses(block)}\nexport -p > variables`;
  const PATH = `${folder}/bin:${process.env['PATH']}`;
  return (await promisify(execFile)('sh', ['-ec', script], { cwd: folder, env: { PATH } })).stdout;
}

beforeAll(async () => {
  addresses = await freeAddresses(3);
  env['RXRAFT_NODES'] = addresses.join();
  mkdirSync(join(folder, 'bin'));
  const command = `#!/bin/sh\nexec "${process.execPath}" "${program}" "$@"`;
  writeFileSync(join(folder, 'bin/rxraft'), command, { mode: 0o755 });
  writeFileSync(join(folder, 'variables'), '');
  writeFileSync(join(folder, 'tokens'), `# A comment\n${token} backup read\n`);
  for (const name of ['PEERS', 'ANN', 'BILLING']) await runBlock(`export ${name}`);
});
afterAll(async () => {
  await cleanUp();
  page.remove();
});

it('the program of the manual compiles', () => {
  expect(page.programs).toHaveLength(1);
  expect(page.compileErrors()).toEqual([]);
});

it('the commands of the manual start a cluster in which each client has its rights', async () => {
  const operating = new Snippets('docs/guides/production.md', 'security').text;
  const [, start = ''] = /^rxraft (node --id n1[^`]*)```/m.exec(operating) ?? [];
  const nodes = addresses.map((address, at) => {
    const own = start.replace(/\bn1(?!=)/g, `n${at + 1}`).replace(/(?<=listen )\S+/, address);
    const args = withOwnAddresses(own)
      .replace('/var/lib/rxraft', `store-${at}`)
      .match(/[^\s\\]+/g);
    return new Run([...(args ?? []), '--tokens', 'tokens', '--audit', auditFile(at)], { folder });
  });
  await Promise.all(nodes.map((node) => node.waitForOutput(/leads|follows/)));
  // On a busy machine, the status may first report a slow disk.
  await expect.poll(() => runBlock('rxraft status')).toMatch(/^Healthy: /m);
  expect(await runBlock('prometheus=metrics')).toContain('# HELP rxraft_');
  await runBlock('web=write');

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
    [{ RXRAFT_CERTS: 'certs/prometheus' }, 'has the role metrics'],
    [{ RXRAFT_CERTS: 'other/operator' }, 'is from another authority'],
  ] as const) {
    const { stdout } = await run(['status', '--json'], given);
    expect(stdout.toString()).toMatch(new RegExp(`^{"verdict":"No access to [^"]*${cause}`));
  }

  const { stderr } = await run(['login'], { ...bearer, RXRAFT_TOKEN: 'wrong' });
  expect(stderr).toContain(`${addresses[0]}: this node needs a certificate or a token`);

  // As a browser does: the cookie comes with the link.
  const [, link = ''] = /^open(https:.*)/.exec(await runBlock('rxraft login')) ?? [];
  const jar = ['-sk', '-b', 'jar', '-c', 'jar'];
  const curl = (url: string): string =>
    execFileSync('curl', [...jar, url], { cwd: folder, encoding: 'utf8' });
  expect(curl(link)).toContain('url=/dashboard/');
  expect(curl(new URL('/status', link).href)).toContain('"verdict": "Healthy');

  const audit = addresses
    .map((_, at) => readFileSync(join(folder, auditFile(at)), 'utf8'))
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
    ...addresses.map(() => 'prometheus: GET /client: forbidden'),
    'web: put color: forbidden',
    'web: put shop/2: done',
  ]);
  const [shown = ''] = /(?<=```json\n).*/.exec(page.text) ?? [];
  const fixedPart = (line: string): string => line.trim().replace(/"(at|from)":"[^"]*"/g, '$1');
  expect(fixedPart(await runBlock('grep'))).toBe(fixedPart(shown));

  // The app of the manual takes the address of the first node.
  for (const node of nodes) node.process.kill('SIGKILL');
  await Promise.all(nodes.map((node) => node.ended));
  const source = `${page.programs.join('')}await node.read(() => console.log('ready'));`;
  const app = new Run([], { folder, program: page.compile(withOwnAddresses(source), 'shop') });
  await app.waitForOutput(/ready/);
  await runBlock('Bearer $BILLING');
  expect((await run(['get', 'paid/17'], bearer)).stdout.toString()).toBe('true\n');
  expect(await runBlock('apiKeys/mail')).toContain('key-1234');
  expect((await run(['get', 'apiKeys/mail'], bearer)).stderr).toContain('admin');
  expect([...unused]).toEqual([]);
});
