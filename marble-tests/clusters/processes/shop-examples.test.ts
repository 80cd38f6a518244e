/** Starts each program of examples/shop as a user does, and types the commands that it suggests. */
import { fileURLToPath } from 'node:url';
import { afterEach, expect, it } from 'vitest';
import { freeAddresses } from '../../free-addresses.js';
import { cleanUp, Run, temporaryFolder } from './cluster.js';
import { terminal } from './terminal.js';

const program = fileURLToPath(new URL('../../../examples/shop/start.mjs', import.meta.url));

afterEach(cleanUp);

async function tryExample(name: string) {
  const [listen = '', web = ''] = await freeAddresses(2);
  const env = {
    PORTS: listen.split(':')[1] ?? '',
    PAGES: web.split(':')[1] ?? '',
    TMPDIR: temporaryFolder(),
  };
  const run = new Run([name], { program, env });
  await run.waitForOutput(/Ctrl-C/);
  const commands = run.output.match(/^ {2}.*/gm) ?? [];
  const { shell } = terminal(temporaryFolder(), listen);
  const script = commands.join(' && ').replaceAll('npx rxraft', 'rxraft');
  const { code, stdout, stderr } = await shell(script);
  expect(code, stderr).toBe(0);
  return { run, stdout, shell };
}

it('revenue reports an order in its month', async () => {
  expect((await tryExample('revenue')).stdout).toContain('["2030-01",{"cents":500}]');
});

it('feed delivers an order', async () => {
  const { run } = await tryExample('feed');
  await run.waitForOutput(/Delivered {"number":1,"key":"o1"/);
});

it('tenants deletes the order of a deleted tenant', async () => {
  const { shell } = await tryExample('tenants');
  await expect.poll(() => shell('rxraft export orders')).toMatchObject({ code: 0, stdout: '' });
});

it('checkout refunds a wrong amount', async () => {
  const { run } = await tryExample('checkout');
  await run.waitForOutput(/Refunded p1 with the key refund-p1/);
});

it('rest makes an order', async () => {
  expect((await tryExample('rest')).stdout).toBe('1');
});

it('lists the examples if the name is unknown', async () => {
  const { code, stderr } = await new Run(['other'], { program }).ended;
  expect([code, stderr]).toEqual([1, expect.stringContaining('revenue, feed, tenants')]);
});
