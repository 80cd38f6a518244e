/** Runs the stories of docs/RECOVERY.md with its commands, on three processes under load. */
import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { promisify } from 'node:util';
import { afterAll, expect, it } from 'vitest';
import { freeAddresses } from '../free-addresses.js';
import { Snippets } from '../snippets.js';
import { cleanUp, program, Run, temporaryFolder, until } from './cluster.js';

const snippets = new Snippets('docs/RECOVERY.md', 'recovery-guide');
const folder = temporaryFolder();
const [a = '', b = '', c = '', restored = ''] = await freeAddresses(4);
const here = (text: string) => text.replaceAll(/\/(backup|var)\//g, `${folder}/$1/`);

const app = snippets.compile(
  `import { cron, defineApp, table } from 'rxraft/app';
  import { startApp } from 'rxraft/app/node';
  import { z } from 'zod';
  const tables = { customers: table(z.object({ email: z.string() })) };
  const { app, command, task } = defineApp({ user: z.string(), tables });
  const shop = app({
    add: command.internal(z.string(), ({ db }, id) => db.customers.set(id, { email: id })),
    wipe: command.internal(({ db }) => {
      for (const id of db.customers.keys()) db.customers.delete(id);
    }),
    order: command.internal(({ schedule }) => {
      for (const key of ['o1', 'o2']) schedule({ key }, 'abort', key);
    }),
    abort: task(z.string(), async (_, id) => console.log('refund', id)),
    digest: cron('* * * * * *', command.internal(() => {})),
  });
  const { writes, ...options } = JSON.parse(process.argv[2]);
  const node = ${here(snippets.programs[0] ?? '').trim()}
  await node.started;
  console.log('started');
  const add = (id: string) => node.command.add(id).then(() => console.log('added', id), () => {});
  for (let count = 0; writes; count += 1) {
    // The leader runs both in one slice, and so mostly within one millisecond.
    await Promise.all([add('c' + count), count === 20 && node.command.wipe()]);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }`,
  'shop',
);

async function start(options: object) {
  const run = new Run([JSON.stringify({ timeoutMs: 20_000, ...options })], {
    program: app,
    folder,
  });
  await run.waitForOutput(/started/);
  return run;
}

function blocksOf(title: string) {
  const section = snippets.text.split('\n## ').find((text) => text.startsWith(title)) ?? '';
  return Array.from(section.matchAll(/```sh\n([^`]*)/g), ([, block = '']) => here(block));
}

async function sh(commands = 'false', nodes = [a, b, c]) {
  const script = `set -eo pipefail\nrxraft() { node "${program}" "$@"; }\n${commands}`;
  const env = { ...process.env, RXRAFT_NODES: nodes.join() };
  return (await promisify(execFile)('bash', ['-c', script], { cwd: folder, env })).stdout;
}

afterAll(() => cleanUp().finally(() => snippets.remove()));

it('brings a table back into the running cluster, and then survives its loss', async () => {
  const nodes = { a, b, c };
  const runs = await Promise.all([
    start({ id: 'a', nodes, writes: true }),
    start({ id: 'b', nodes }),
    start({ id: 'c', nodes }),
  ]);
  await runs[0].waitForOutput(/added c21/);
  await sh(`rxraft set customers/c8 '{"email":"later"}'
    rxraft set customers/c9 '{"email":"wrong"}'`);

  const [history, bringBack = ''] = blocksOf('I deleted a table');
  let versions = '';
  await until('the deletion', async () => (versions = await sh(history)).includes('deleted'));
  const [, revision] = /^\S+Z\t\d+\t\{.*\}\n\S+Z\t(\d+)\tdeleted\n$/.exec(versions) ?? [];
  const before = (block = 'false') => block.replaceAll('5734399', String(Number(revision) - 1));
  expect(await sh(before(bringBack))).toMatch(/^customers +\d\d/m);
  await sh(before(blocksOf('I overwrote a record')[0]));
  const added = Array.from(runs[0].output.matchAll(/added (\w+)\n/g), ([, key]) => key);
  const expected = added.map((key) => {
    const record = { email: key === 'c8' ? 'later' : key };
    return JSON.stringify({ table: 'customers', key, record });
  });
  const lostOn = async (addresses: string[]) => {
    const lines = await sh('rxraft export customers', addresses);
    return expected.filter((line) => !lines.includes(line));
  };
  expect(await lostOn([a, b, c])).toEqual([]);

  const drill = await sh(blocksOf('A drill')[0]);
  expect(drill.match(/: complete$/gm)).toHaveLength(3);
  expect(drill).toContain('on hold');

  const archived = here('rxraft export customers --from /backup/shop');
  await until('the archive', async () => {
    const lines = await sh(archived);
    return expected.every((line) => lines.includes(line));
  });
  for (const run of runs) run.kill('SIGKILL');
  await Promise.all(runs.map((run) => run.ended));
  rmSync(`${folder}/data`, { recursive: true });
  const [restore, , resume] = blocksOf('All machines are gone');
  expect(await sh(restore)).toContain('cron digest');
  const copy = await start({ cluster: 'shop2', folder: here('/var/lib/shop'), listen: restored });
  await sh('rxraft run order', [restored]);
  expect(await lostOn([restored])).toEqual([]);
  await sh(resume, [restored]);
  await copy.waitForOutput(/refund o2/);
  expect(copy.output).not.toContain('refund o1');
}, 180_000);
