/** The programs and commands of docs/guides/key-value.md, and other uses of these commands. */
import { execFile, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { keyValueClient } from '../../../adapters/data/key-value/client.js';
import { freeAddresses } from '../../free-addresses.js';
import { Snippets } from '../../snippets.js';
import { cleanUp, Cluster, program, temporaryFolder } from './cluster.js';

const page = new Snippets('docs/guides/key-value.md', 'key-value-page');
const [clientText = '', nodeText = '', keyvText = ''] = page.programs;
const { nodes } = await Cluster.start();
const store = keyValueClient(nodes, { webSocket: WebSocket });
const folder = temporaryFolder();

afterAll(async () => {
  store.close();
  page.remove();
  await cleanUp();
});

/** The exit code, and both outputs without the progress of a slow run. */
function shell(line: string, input = ''): [number | null, string] {
  const script = `exec 2>&1; rxraft() { "${process.execPath}" "${program}" "$@"; }; ${line}`;
  const env = { ...process.env, RXRAFT_NODES: nodes.join() };
  const options = { cwd: folder, env, input, timeout: 60_000 };
  const { status, stdout } = spawnSync('bash', ['-o', 'pipefail', '-c', script], options);
  return [status, stdout.toString().replace(/^(Exporting: .*|.* so far)\n/gm, '')];
}

it.each([
  ['client', clientText],
  ['node', nodeText],
  ['keyv', keyvText],
])('the example of the %s has the results in its comments', async (name, text) => {
  const [free = ''] = await freeAddresses(1);
  const effects = `
    await expect.poll(() => [...balances.values()]).toEqual(['70', '130']);
    await expect.poll(() => store.get('online/ann')).toBe('yes');`;
  const checked = text
    .replace(/127\.0\.0\.1:710(\d)/g, (_, n: string) => nodes[Number(n) - 1] ?? '')
    .replace('127.0.0.1:7001', free)
    .replace('./data', folder)
    .replace(/^(.*); \/\/ → (.*)$/gm, 'expect($1).toEqual($2);')
    .replace('// At the end of the program:', effects);
  expect(checked).toContain('expect(');
  await page.start(`import { expect } from 'vitest';\n${checked}`, name);
});

it('the commands print what the page shows', async () => {
  const steps = [...page.text.matchAll(/^\$ (.*)\n([^$`]*)/gm)];
  const timeless = (text: string): string => text.replace(/":\d+/g, '":0');
  expect(steps).toHaveLength(9);
  for (const [, line = '', shown = ''] of steps) {
    const [code, output] = shell(line);
    expect([code, timeless(output)], line).toEqual([0, timeless(shown)]);
  }
  expect(await store.getEntry('user/2')).toHaveProperty('expiresAt');
});

it('exports several pages of any bytes as they were imported', () => {
  const lines = [
    ...Array.from({ length: 4500 }, (_, at) => `{"key":"x/${at + 1000}","value":"é${at}"}\n`),
    '{"key":"x/a\\u001b","value":"\\ufeff\\u009b\\n"}\n',
    '{"key":{"base64":"eC//"},"value":{"base64":"AP8="}}\n',
  ].join('');
  expect(shell('rxraft import', lines)).toEqual([0, 'Imported 4,502 keys.\n']);
  expect(shell('rxraft export --prefix x/')).toEqual([0, `${lines}Exported 4,502 keys.\n`]);
  expect(shell('rxraft list x/ --count')).toEqual([0, '4502\n']);
  expect(shell('rxraft list x/ --limit 2001 | tail -1')).toEqual([0, 'x/3000\n']);
  expect(shell('rxraft list x/ --json | true')).toEqual([0, '']);
  expect(shell('rxraft export | true')).toEqual([1, expect.stringContaining('ended before')]);
});

it('exports one revision while transfers go on, also into a slow pipe', async () => {
  const [count, padding] = [6000, ' '.repeat(500)];
  const put = (at: number, cents: number) => ({
    put: `t/${at + 1000}`,
    value: `${cents}${padding}`,
  });
  for (let first = 0; first < count; first += 1000) {
    const operations = Array.from({ length: 1000 }, (_, at) => put(first + at, 0));
    await store.transaction({ operations });
  }
  const env = { ...process.env, RXRAFT_NODES: nodes.join() };
  const rxraft = `"${process.execPath}" "${program}" export --prefix t/`;
  const slowly = '{ head -c 1 >/dev/null; sleep 3; cat; }';
  const script = `${rxraft} | ${slowly} > t.txt; ${rxraft} --sqlite t.db`;
  const exported = promisify(execFile)('bash', ['-eo', 'pipefail', '-c', script], {
    cwd: folder,
    env,
  });
  for (let cents = 1; exported.child.exitCode === null; cents += 1) {
    await store.transaction({ operations: [put(0, -cents), put(count - 1, cents)] });
  }
  await exported;
  const values = readFileSync(join(folder, 't.txt'), 'utf8').matchAll(/"value":"(-?\d+)/g);
  const cents = Array.from(values, ([, text]) => Number(text));
  expect(cents).toHaveLength(count);
  expect(cents.at(-1)).toBeGreaterThan(0);
  expect(cents.reduce((sum, each) => sum + each)).toBe(0);
  const database = new DatabaseSync(join(folder, 't.db'));
  const total = database.prepare('select count(*) as count, sum(value) as sum from keys').get();
  database.close();
  expect(total).toEqual({ count, sum: 0 });
});

it.each([
  ['put taken b --ttl 9 --if-absent', 1, 'taken: the key exists already'],
  ['put taken b --ttl 9 --if b', 1, 'taken: the value is different'],
  ['put taken b --ttl 0', 2, 'seconds, above 0'],
  [`put taken b --if $'caf\\xe9'`, 2, 'not UTF-8'],
  ['delete --prefix ""', 2, 'use --all'],
  ['list ""', 2, 'leave the prefix out'],
  ['export --prefix ""', 2, 'leave the prefix out'],
  ['watch --prefix ""', 2, 'leave the prefix out'],
  ['delete taken --prefix t', 2, 'give one of'],
  [`txn <<< '{"checks":[{"key":"taken","absent":true}],"operations":[]}'`, 1, '"failedCheck":0'],
  [`txn <<< '{"check":[],"operations":[{"delete":"taken"}]}'`, 1, 'no field "check"'],
])('%s changes nothing', async (line, code, text) => {
  await store.put('taken', 'a');
  expect(shell(`rxraft ${line}`)).toEqual([code, expect.stringContaining(text)]);
  expect(await store.get('taken')).toBe('a');
});

it.each([
  ['rxraft backup - | { sleep 1; cat; } > piped && rxraft verify piped', 0, 'piped: complete'],
  ['mkfifo p; cat p > got & rxraft backup p && wait && rxraft verify got', 0, 'got: complete'],
  ['ln -s far link; rxraft backup link && test -L link && rxraft verify far', 0, 'far: complete'],
  ['rxraft backup - > /dev/full', 1, 'ENOSPC'],
  ['rxraft verify -', 1, 'save it to a file'],
  ['echo a | rxraft put in --file - && rxraft get in > /dev/full', 1, 'ENOSPC'],
])('%s ends with %i', (line, code, text) => {
  expect(shell(line)).toEqual([code, expect.stringContaining(text)]);
});

it('restored files belong to the owner of the folder, also if root runs the command', () => {
  const restore = 'rxraft backup b && rxraft restore b --id a --data own';
  expect(shell(`mkdir own; chown 65534 own; ${restore}`)[0]).toBe(0);
  expect(shell('stat -c %u own own/* | sort -u | wc -l')).toEqual([0, '1\n']);
});

it('Ctrl-C removes the incomplete file, and keeps the earlier one', () => {
  const cwd = temporaryFolder();
  const module = new URL('../node/server/output-file.js', pathToFileURL(program));
  const script = `import { writeOutputFile } from '${module.href}';
    await writeOutputFile('file', async (write) => write(Buffer.from('old')));
    await writeOutputFile('file', (write) => {
      write(Buffer.from('new'));
      process.kill(process.pid, 'SIGINT');
      return new Promise((resolve) => setTimeout(resolve, 30_000));
    });`;
  const { signal } = spawnSync(process.execPath, ['--input-type=module', '-e', script], { cwd });
  expect([signal, ...shell(`cat "${cwd}"/*`)]).toEqual(['SIGINT', 0, 'old']);
});
