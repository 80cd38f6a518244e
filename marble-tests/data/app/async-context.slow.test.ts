/** An app starts only where the `enterWith` of one user's guard can't reach the next user. */
import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { freeAddresses } from '../../free-addresses.js';
import { newFolder } from './served.js';

async function start(flags: string[] = [], NODE_OPTIONS = '') {
  const [listen] = await freeAddresses(1);
  const program = `
    import { z } from 'zod';
    import { defineApp } from 'rxraft/app';
    import { startApp } from 'rxraft/app/node';
    const { app } = defineApp({ user: z.string(), tables: {} });
    const node = startApp(app({}), ${JSON.stringify({ listen, folder: newFolder() })});
    await node.started;
    await node.stop();`;
  const args = [...flags, '--input-type=module', '--eval', program];
  return spawnSync(process.execPath, args, {
    encoding: 'utf8',
    env: { ...process.env, NODE_OPTIONS },
  });
}

it.each([
  [['--no-async-context-frame'], ''],
  [[], '--no-async-context-frame'],
])('refuses to start with the flags %o and NODE_OPTIONS=%s', async (flags, options) => {
  const { status, stderr } = await start(flags, options);
  expect(status).toBe(1);
  expect(stderr).toMatch(/ConfigError.*without --no-async-context-frame/);
});

it('starts without that flag', async () => {
  expect(await start()).toMatchObject({ status: 0 });
});
