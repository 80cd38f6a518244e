import { afterEach, expect, it } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { cleanUp, temporaryFolder } from '../../clusters/processes/cluster.js';
import { freeAddresses } from '../../free-addresses.js';

afterEach(cleanUp);

it('refuses a command that would load too many old records at once', async () => {
  const { app, command } = defineApp({ user: z.string(), tables: { texts: table(z.string()) } });
  const add = command.internal(z.number(), ({ db }, at) => db.texts.set(`${at}`, 'x'.repeat(1e6)));
  const blank = command.internal(z.number(), ({ db }, count) => {
    for (let at = 0; at < count; at += 1) db.texts.set(`${at}`, '');
  });
  const [a = ''] = await freeAddresses(1);
  const options = { id: 'a', nodes: { a }, folder: temporaryFolder(), timeoutMs: 60_000 };
  const node = startApp(app({ add, blank }), { ...options, onDisk: true, onWarning: () => null });
  try {
    for (let at = 0; at < 70; at += 1) await node.command.add(at);
    await expect(node.command.blank(70)).rejects.toMatchObject({ code: 'rxraft/limit' });
    await node.command.blank(10);
    await node.command.blank(70);
    expect(await node.read((db) => db.texts.values().join(''))).toBe('');
  } finally {
    await node.stop();
  }
});
