/** The commands that read past data, on the folders and backups of an app and a store. */
import { once } from 'node:events';
import { cpSync, readdirSync, symlinkSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { receiveBackup } from '../../../adapters/node/server/backup.js';
import { freeAddresses } from '../../free-addresses.js';
import { inCampaign } from '../../search.js';
import { cleanUp, Run, startProcess, temporaryFolder, until } from './cluster.js';

const folder = temporaryFolder();
const env = { RXRAFT_NODES: '', TMPDIR: temporaryFolder() };
const ann = { since: new Date(0), photo: Uint8Array.of(255) };
const { command, app } = defineApp({
  user: z.string(),
  tables: {
    users: table(z.object({ since: z.date(), photo: z.instanceof(Uint8Array) }), { secret: true }),
    notes: table(z.string()),
  },
});
const shop = app({
  fill: command.internal(({ db }) => {
    db.users.set('änn', ann);
    for (let at = 0; at < 900; at += 1) db.notes.set(`n${at}`, 'x'.repeat(1000));
  }),
  wipe: command.internal(({ db }) => void db.users.delete('änn')),
});
let before = '';

const optionsOf = (name: string) => ({ folder: join(folder, name), listen: env.RXRAFT_NODES });
const rxraft = (line: string, input: Uint8Array = Buffer.of()) =>
  new Run(line.replace('BEFORE', before).split(' '), { folder, env, input });

beforeAll(async () => {
  env.RXRAFT_NODES = (await freeAddresses(1)).join();
  const node = startApp(shop, optionsOf('app'));
  await node.command.fill();
  before = new Date().toISOString();
  await receiveBackup(env.RXRAFT_NODES, join(folder, 'backup'), 30_000);
  await until('the clock has moved', async () => Date.now() > Date.parse(before));
  await node.command.wipe();
  await node.stop();
  const store = keyValueNode({
    folder: join(folder, 'store'),
    id: 'a',
    nodes: { a: env.RXRAFT_NODES },
  });
  await store.put('session', 'ann', { ttlMs: 3_600_000 });
  await store.put('color', 'deleted');
  await store.delete('color');
  await store.put('color', '\u001bred');
  await store.stop();
  cpSync(join(folder, 'store'), join(folder, 'cut'), { recursive: true });
  truncateSync(join(folder, 'cut/log-0000000001'), 200);
  symlinkSync('app/new', join(folder, 'link'));
});

afterAll(cleanUp);

type Case = [line: string, code: number, output: string | RegExp];

it.each<Case>([
  ['tables --from app --at BEFORE', 0, /notes +900 +-\nusers +1 /],
  ['history users/änn --from app', 0, /Z\t\d+\t\{"since":\{"\$date".*\n.*Z\t\d+\tdeleted\n/],
  ['history color --from store', 0, /\t"deleted"\n.*\tdeleted\n.*\t"\\u001bred"\n/],
  ['export --from store', 0, /"key":"session","value":"ann","expiresAt":\d+\}/],
  ['export usres --from backup', 1, /no table "usres".*has notes, users/],
  ['export notes link --from app', 2, 'would change app'],
  ['get users/änn --at BEFORE', 2, '--at needs --from'],
  ['verify --from app', 0, /app: complete\n {2}covers revision/],
  ['verify cut', 1, 'log-0000000001'],
  ...inCampaign<Case>(
    ['history users/änn --from backup --json', 0, /^\{"time":null,"revision":\d+,"record":\{/m],
    ['history color --from store --json', 0, /"value":"deleted"\}\n.*"deleted":true\}\n/],
    ['history users/bob --from app', 1, 'not found'],
    ['get session --from store', 0, 'ann'],
    ['get size --from store', 1, 'size: not found'],
    ['get notes/none --from app', 1, 'notes/none: not found'],
    ['list notes/ --reverse --limit 2 --from app', 0, 'notes/n99\nnotes/n98\n'],
    ['list --count --from store', 0, /^2$/m],
    ['list --raw --from app', 0, '$chain'],
    ['export all.jsonl --from backup --secrets', 0, /901 records of all tables .* to all.jsonl/],
    ['export some.jsonl --from backup', 0, /900 records .*\nLeft out the secret tables users/],
    ['export ./backup --from backup', 2, 'would change backup'],
    ['export color --from store', 2, './color'],
    ['tables --from store', 1, 'rxraft list'],
    ['verify', 2, 'give one path'],
  ),
])('rxraft %s exits with %i', async (line, code, output) => {
  const run = rxraft(line);
  expect((await run.ended).code).toBe(code);
  expect(run.output).toMatch(output);
  expect(readdirSync(env.TMPDIR)).toEqual([]);
});

it('brings a record of a secret table back, with its date and bytes', async () => {
  const { stdout } = await rxraft('export users --from app --at BEFORE').ended;
  const node = startApp(shop, optionsOf('live'));
  onTestFinished(() => node.stop());
  await node.started;
  expect((await rxraft('import --missing', stdout).ended).code).toBe(0);
  expect(await node.read((db) => db.users.get('änn'))).toEqual(ann);
});

it.each([
  ['Ctrl-C at a full pipe', [null, 'SIGINT']],
  ['a closed pipe', [1, null]],
])('%s ends an export, and leaves no temporary data', async (_, end) => {
  const child = startProcess(['export', '--from', 'app'], { folder, env });
  await once(child.stdout, 'readable');
  if (end[1] === 'SIGINT') child.kill('SIGINT');
  else child.stdout.destroy();
  expect(await once(child, 'exit')).toEqual(end);
  child.stdout.destroy();
  expect(readdirSync(env.TMPDIR)).toEqual([]);
});

it('Ctrl-C during the writing of a file lets the reader around it clean up', async () => {
  const cwd = temporaryFolder();
  const server = new URL('../../../dist/adapters/node/server/', import.meta.url).href;
  const script = `import { writeFile } from 'node:fs/promises';
    import { interruptible } from '${server}interrupt.js';
    import { writeOutputFile } from '${server}output-file.js';
    await interruptible(() => writeOutputFile('file', () => {
      process.kill(process.pid, 'SIGINT');
      return new Promise((resolve) => setTimeout(resolve, 30_000));
    }).finally(() => writeFile('cleaned', '')));`;
  const run = new Run([script], { folder: cwd, nodeFlags: ['--input-type=module'], program: '-e' });
  expect([(await run.ended).signal, readdirSync(cwd)]).toEqual(['SIGINT', ['cleaned']]);
});
