/** Calls that a program makes at once, while its node needs long to load snapshot and log. */
import { setTimeout as sleep } from 'node:timers/promises';
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { Store } from '../../../adapters/data/store/internal.js';
import { newFolder } from '../app/served.js';
import { freeAddresses } from '../../free-addresses.js';

const { command, app } = defineApp({ user: z.string(), tables: { prices: table(z.number()) } });
const shop = app({ set: command.internal(z.number(), ({ db }, n) => db.prices.set('tea', n)) });

/** The node has no file yet, and its load ends after `wait`. */
async function restarted(wait: () => Promise<unknown>, more: { timeoutMs?: number } = {}) {
  const [listen = ''] = await freeAddresses(1);
  const options = { listen, folder: newFolder(), onWarning: () => undefined };
  const first = startApp(shop, { ...options, timeoutMs: 60_000 });
  await first.command.set(1);
  await first.stop();
  const restore = vi.spyOn(Store.prototype, 'restore');
  restore.mockImplementation(async function (this: Store, pieces) {
    restore.mockRestore();
    const replace = await this.restore(pieces);
    await wait();
    return replace;
  });
  const node = startApp(shop, { ...options, ...more, onDisk: true });
  onTestFinished(node.stop);
  return node;
}

it('keeps a command and changes$ beyond the 5 seconds that a call waits for a leader', async () => {
  const node = await restarted(() => sleep(12_000));
  const change = firstValueFrom(node.changes$('prices'));
  expect(await Promise.allSettled([change, node.command.set(2)])).toMatchObject([
    { value: { before: 1, after: 2 } },
    { status: 'fulfilled' },
  ]);
});

it('ends a command at a timeoutMs that the program has set', async () => {
  const node = await restarted(() => new Promise(() => undefined), { timeoutMs: 300 });
  await expect(node.command.set(2)).rejects.toMatchObject({ code: 'rxraft/unavailable' });
});
