/** The command line against an app, as docs/guides/operating-an-app.md has it. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Snippets } from '../../snippets.js';
import { cleanUp, program, Run, temporaryFolder } from './cluster.js';

const snippets = new Snippets('docs/guides/app-data.md', 'app-commands');
const page = readFileSync(
  new URL('../../../docs/guides/operating-an-app.md', import.meta.url),
  'utf8',
);
const folder = temporaryFolder();
const env = { RXRAFT_NODES: '' };
const seat = '{"owner":"bob","since":0,"isPaid":true}';

beforeAll(async () => {
  const main = `import { startApp } from 'rxraft/app/node';
    await startApp(seats).started;
    console.log('started');`;
  const app = snippets.compile(`${snippets.programs[0]}\n${main}`, 'main');
  await new Run([], { program: app, folder }).waitForOutput(/started/);
  const { stderr } = await new Run(['tables'], { folder }).ended;
  env.RXRAFT_NODES = new URL(stderr.replace('Dashboard:', '')).host;
});

afterAll(() => cleanUp().finally(() => snippets.remove()));

it('runs the commands of the manual', async () => {
  const blocks = [...page.matchAll(/```sh\n([^`]*)/g)]
    .map(([, block = '']) => block)
    .filter((block) => block.includes('rxraft import'));
  const script = `rxraft() { node "${program}" "$@"; }\n${blocks.join('')}`;
  const options = { cwd: folder, env: { ...process.env, ...env } };
  const { stdout, stderr } = await promisify(execFile)('sh', ['-ec', script], options);
  expect(stdout).toMatch(/^seats +0 +byOwner\(owner, since\)$/m);
  expect(stdout).toMatch(/^\{"owner":"ann",/m);
  expect(stdout).toContain(`seats/A2\t${seat}\n$timers/release/A1\t`);
  expect(stderr).toMatch(/Exported 2 records at revision [1-9].*\nImported 2 records/);
});

it('imports a row of CSV, and a document of MongoDB', async () => {
  const document = { _id: 'A8', name: 'di', since: { $date: '2030-01-31T08:00:00Z' } };
  const script = `rxraft() { node "${program}" "$@"; }
    printf 'seat,owner,since,isPaid\\nA7,cy,0,t\\n' > seats.csv
    rxraft import seats seats.csv --key seat
    echo '${JSON.stringify([{ ...document, isPaid: false, __v: 0 }])}' |
      rxraft import seats --key _id --rename name=owner --types since=ms --ignore __v --missing
    rxraft get seats/A7
    rxraft get seats/A8`;
  const options = { cwd: folder, env: { ...process.env, ...env } };
  const { stdout } = await promisify(execFile)('sh', ['-ec', script], options);
  expect(stdout).toContain('{"owner":"cy","since":0,"isPaid":true}');
  expect(stdout).toContain('{"owner":"di","since":1896076800000,"isPaid":false}');
});

it('holds, counts and cancels the work, as the manual does', async () => {
  const block = /```sh\n(rxraft hold[^`]*)/.exec(page)?.[1] ?? '';
  const before = `rxraft run hold A3 --as '{"id":"cy"}'`;
  const script = `rxraft() { node "${program}" "$@"; }\n${before}\n${block}rxraft list '$timers/'`;
  const options = { cwd: folder, env: { ...process.env, ...env } };
  const { stdout } = await promisify(execFile)('sh', ['-ec', script], options);
  expect(stdout).toMatch(/is on hold: no timer, task or cron runs.*^release +1$/ms);
  expect(stdout).toMatch(/^Cancelled 1 of release\.\nThe hold has ended[^\n]*\n$/m);
  expect(stdout).not.toContain('$timers/');
  expect(readFileSync(`${folder}/old.jsonl`, 'utf8')).toContain('"key":"release/A3"');
});

it.each([
  ['cancel --all release/A1', 2, 'a name without a key'],
  ['cancel release', 1, 'add --all'],
  ['cancel --all relase', 1, 'no timer, command or task has the name "relase"'],
  ['import seats --triggers off', 2, 'all, writes, none'],
  ['import seats', 0, 'Imported 1 record.'],
  ['list seats/ --reverse --limit 1 --json', 0, `{"table":"seats","key":"B1","record":${seat}}`],
  [`put seats/B1 ${seat} --if {}`, 1, 'the record is different'],
  [`delete seats/B1 --if ${seat}`, 0, /^$/],
  [`set "seats/\\u0000" ${seat}`, 0, /^$/],
  ['list seats/ --limit 1', 0, '"seats/\\u0000"'],
  ['import seats none.csv --key id', 1, "the input can't be read"],
  ['import --key id', 2, 'TABLE FILE'],
  ['get seats', 2, 'TABLE/KEY'],
  ['export seat out.jsonl', 1, 'the app has seats'],
  ['export nightly', 1, 'Write a file as ./NAME'],
  ['export ./nightly', 0, /of all tables at revision \d+ to .\/nightly/],
  ['export seats --prefix seats/A', 0, /at revision \d+ to seats/],
  ['run mine', 1, '--as'],
])('rxraft %s exits with %i', async (line, code, output) => {
  const input = Buffer.from(`\ufeff\r\n{"key":"B1","record":${seat}}\r\n`, 'utf16le');
  const run = new Run(line.split(' '), { folder, env, input });
  expect((await run.ended).code).toBe(code);
  expect(run.output).toMatch(output);
});
