/** Runs the commands of changing-an-app.md and mistaken-migration/, and compares their output. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import type { App } from '../../../adapters/data/app/index.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { freeAddresses } from '../../free-addresses.js';
import { Snippets } from '../../snippets.js';
import { consoleBlocks, terminal } from './terminal.js';

const guide = new Snippets('docs/guides/changing-an-app.md', 'migration-guide');
const fixture = (name: string): string =>
  readFileSync(new URL(`mistaken-migration/${name}`, import.meta.url), 'utf8');
const mistaken = fixture('shop.mjs');
const corrected = mistaken.replace('old.active', 'old.isActive');
const blocks = consoleBlocks(guide.text);
const [firstRehearsal = '', correction = ''] = blocks;
const rehearsal = fixture('rehearsal.txt');
const wayBack = fixture('way-back.txt');
const folder = dirname(guide.write('', 'shop', 'js'));
const [listen = ''] = await freeAddresses(1);
const { shell, type } = terminal(folder, listen);

afterEach(() => guide.remove());

function start<A extends App>(app: A) {
  const logged: string[] = [];
  const node = startApp(app, {
    listen,
    folder: join(folder, 'data'),
    archive: { folder: join(folder, 'archive') },
    onWarning: (text) => logged.push(text),
  });
  onTestFinished(node.stop);
  return { node, log: () => logged.join('\n') };
}

async function fill(): Promise<void> {
  const tables = { customers: table(z.object({ email: z.string(), isActive: z.boolean() })) };
  const { app, command } = defineApp({ user: z.string(), tables });
  const add = command.internal(({ db }) => {
    db.customers.set('c1', { email: 'ann@example.com', isActive: true });
    db.customers.set('c2', { email: 'bob', isActive: true });
    db.customers.set('c3', { email: 'cy@example.com', isActive: false });
  });
  const { node } = start(app({ add }));
  await node.command.add();
  await node.stop();
}

async function deploy(code: string, name: string) {
  return start((await guide.start<{ shop: App }>(code, name)).shop);
}

it('the guide rehearses its migration on a backup, and deploys it', async () => {
  const code = guide.programs.find((text) => text.startsWith('// priced.ts')) ?? '';
  guide.compile(code, 'priced');
  const Seat = z.object({ owner: z.string(), since: z.number(), isPaid: z.boolean() });
  const { app, command } = defineApp({ user: z.string(), tables: { seats: table(Seat) } });
  const add = command.internal(({ db }) => {
    for (const id of ['A1', 'C1']) db.seats.set(id, { owner: 'ann', since: 5, isPaid: true });
  });
  const old = start(app({ add }));
  await old.node.command.add();
  expect(await type(firstRehearsal)).toEqual([0, 0]);
  await old.node.stop();

  const { node, log } = start((await guide.start<{ priced: App }>(code, 'deployed')).priced);
  await expect.poll(log).toContain('addPrice of seats is complete: 2 changed');
  await node.stop();
});

it('a rehearsal shows the mistake, and brings back what its deploy has deleted', async () => {
  expect(blocks).toHaveLength(2);
  const printed = vi.spyOn(console, 'log').mockReturnValue();
  await fill();
  guide.write(mistaken, 'shop', 'js');
  expect(await type(rehearsal)).toEqual([1]);

  const { node, log } = await deploy(mistaken, 'mistaken');
  await expect.poll(log).toContain('is complete');
  const revision = /--at (\d+)/.exec(log())?.[1] ?? '';
  const line = fixture('log.txt').trim();
  expect(log()).toContain(line.replaceAll('28672', revision));
  await node.stop();

  const last = await deploy(corrected, 'corrected');
  guide.write(`console.log('hello'); setInterval(() => {}, 1000);\n${corrected}`, 'shop', 'js');
  expect(await type(wayBack.replaceAll('28672', revision))).toEqual([0, 1, 0, 0, 0, 0, 0]);
  expect(printed).not.toHaveBeenCalled();
  const { stderr } = await shell(`rxraft export customers --from archive --at ${revision} |
    rxraft import --missing --triggers writes`);
  expect(stderr).toContain('does not say that it has passed the migration addDomain of customers');
  await last.node.stop();
});

it('the operator corrects a record', async () => {
  await fill();
  const { node, log } = await deploy(corrected, 'corrected');
  await expect.poll(log).toContain('rxraft get customers/c2');
  expect(await type(correction)).toEqual([0, 0]);
  await expect.poll(log).toContain('is complete: 2 changed, 0 unchanged, 1 DELETED');
  await node.stop();
});

it('a module that calls startApp starts no node', async () => {
  const call = `import { startApp } from 'rxraft/app/node';
    startApp(shop, { listen: '${listen}' })`;
  guide.write(mistaken + call, 'server', 'js');
  const { stderr } = await shell('rxraft rehearse --app server.js --from archive');
  expect(stderr).toContain('a rehearsal must not start a node');
  expect(existsSync(join(folder, 'data'))).toBe(false);
});
