/** Runs the program and the commands of the guide to triggers. */
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { noop } from 'rxjs';
import type { App } from '../../../adapters/data/app/index.js';
import { triggerState } from '../../../adapters/data/app/index.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { freeAddresses } from '../../free-addresses.js';
import { Snippets } from '../../snippets.js';
import { cleanUp, temporaryFolder, until } from './cluster.js';
import { consoleBlocks, terminal } from './terminal.js';

const guide = new Snippets('docs/guides/triggers.md', 'trigger-guide');

const status = `$ rxraft status
a has the trigger revenue of orders, which has missed changes: repair what it
keeps, and run rxraft dismiss revenue. …
`;
const line = '{"key":"o9","record":{"cents":50}}';
const load = `$ echo '${line}' | rxraft import orders --triggers writes 2>&1
Triggers wrote to totals 1 time.
Imported 1 record.
`;

afterEach(cleanUp);
afterEach(() => guide.remove());

it('a total includes stored orders, and is repaired after a rollback', async () => {
  const [listen = ''] = await freeAddresses(1);
  const folder = temporaryFolder();
  const { shell, type } = terminal(folder, listen);
  const [first = '', allow = '', repair = '', ...rest] = consoleBlocks(guide.text);
  expect([...rest, ...guide.compileErrors()]).toEqual([]);
  const { shop } = await guide.start<{ shop: App }>(guide.programs[0] ?? '', 'shop');
  const earlier = { ...shop, procedures: {} };
  const start = (app: App) => startApp(app, { listen, folder, onWarning: noop });
  let node = start(earlier);
  onTestFinished(() => node.stop());
  const deploy = async (app: App) => {
    await node.stop();
    node = start(app);
    await node.read(noop);
  };

  await shell(`rxraft set orders/o1 '{"cents":700}'`);
  await deploy(shop);
  await until('the pass has ended', () =>
    node.read((db) => triggerState(db, 'revenue').isComplete),
  );
  expect(await type(first)).toEqual([0, 0]);
  await deploy(earlier);
  const order = `rxraft set orders/o3 '{"cents":300}'`;
  expect((await shell(order)).stderr).toContain('the leader lacks the trigger revenue');
  await deploy(shop);
  expect(await type(allow)).toEqual([0]);
  await deploy(earlier);
  await shell(order);
  await deploy(shop);
  await type(status);
  expect(await type(repair)).toEqual([0, 0]);
  expect(await type(load)).toEqual([0]);
  expect((await shell('rxraft run total')).stdout).toBe('1550\n');

  // The file has the total first, and then a changed order.
  await shell('(rxraft export totals; rxraft export orders | sed s/700/701/) > all.jsonl');
  const refused = await shell('rxraft import all.jsonl');
  expect(refused).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('--triggers none') as string,
  });
  const { stderr } = await shell('rxraft import all.jsonl --triggers none');
  expect(stderr).toBe('The triggers of orders (revenue) did not run.\nImported 5 records.\n');
  expect((await shell('rxraft run total')).stdout).toBe('1550\n');
});
