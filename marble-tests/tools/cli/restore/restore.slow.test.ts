/** `rxraft restore` and `resume` with the data of real nodes. */
import { readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { Command } from 'commander';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { cron } from '../../../../adapters/data/app/index.js';
import type { AppOptions } from '../../../../adapters/data/app/node.js';
import { startApp } from '../../../../adapters/data/app/node.js';
import { AdminClient } from '../../../../adapters/tools/cli/app/admin-client.js';
import { addAppCommands } from '../../../../adapters/tools/cli/app/commands.js';
import { addBackupCommands } from '../../../../adapters/tools/cli/restore/backup-commands.js';
import { replica } from '../../../../adapters/node/reducer/replica.js';
import * as positions from '../../../../adapters/node/server/start-position.js';
import { revisionAt } from '../../../../adapters/data/store/internal.js';
import { app, procedures, task } from '../../../data/app/journal.js';
import { newFolder, patiently } from '../../../data/app/served.js';
import { freeAddresses } from '../../../free-addresses.js';

const onHold = 'is on hold';

async function rxraft(...args: string[]): Promise<string> {
  let text = '';
  const write = (chunk: unknown, done?: unknown): boolean => {
    text += String(chunk);
    (done as (() => void) | undefined)?.();
    return true;
  };
  const spies = [process.stdout, process.stderr].map((to) =>
    vi.spyOn(to, 'write').mockImplementation(write),
  );
  const program = new Command();
  addBackupCommands(program);
  addAppCommands(program);
  try {
    await program.parseAsync(args, { from: 'user' });
    return text;
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
}

function restore(source: string, folder: string, ...flags: string[]): Promise<string> {
  return rxraft('restore', source, '--data', folder, '--id', 'a', '--cluster', 'copy', ...flags);
}

async function backUp(address: string): Promise<string> {
  const file = join(newFolder(), 'backup');
  await rxraft('backup', file, '--nodes', address);
  return file;
}

async function start(folder: string, options: AppOptions = { cluster: 'copy' }) {
  const mailed: string[] = [];
  const mail = task(z.string(), (_, letter) => Promise.resolve(mailed.push(letter)));
  const yearly = cron(
    '0 0 1 6 *',
    task(() => Promise.resolve(mailed.push('yearly'))),
  );
  const [a = ''] = await freeAddresses(1);
  const onWarning = vi.fn();
  const node = startApp(app({ ...procedures, mail, yearly }), {
    id: 'a',
    nodes: { a },
    folder,
    onWarning,
    timeoutMs: 20_000,
    ...options,
  });
  onTestFinished(node.stop);
  await node.read(() => null);
  const admin = new AdminClient({ nodes: [a], timeout: 20 });
  return {
    node,
    mailed,
    onWarning,
    ann: node.as('ann').command,
    run: (...args: string[]) => rxraft(...args, '--nodes', a),
    status: async () => (await fetch(`http://${a}/status`)).text(),
    text: () => admin.ask({ type: 'get', table: 'texts', key: 'ann' }),
  };
}

/** The tasks x and y are due an hour after it. */
async function backupWithWork(): Promise<string> {
  const { node, ann } = await start(newFolder(), {});
  for (const key of 'xy') await ann.plan([{ afterMs: 3_600_000, key }, 'mail', key]);
  return backUp(node.address).finally(node.stop);
}

it('holds the due work through a restart and a backup, until resume', async () => {
  const [file, folder] = [await backupWithWork(), newFolder()];
  const now = Date.now.bind(Date);
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + 400 * 86_400_000);
  onTestFinished(() => clock.mockRestore());
  const output = await restore(file, folder);
  expect(output).toMatch(/task mail +2 +0/);
  expect(output).toMatch(/cron yearly +1 +0/);

  const first = await start(folder);
  expect(await first.ann.note('n')).toBe('n');
  await expect(first.run('retry', 'mail/x')).rejects.toThrow('rxraft resume first');
  await first.run('cancel', 'mail/x');
  await first.run('skip', '$cron/yearly');
  await expect(first.run('skip', '$cron/yearly')).rejects.toThrow('no firing is due');
  const held = await backUp(first.node.address).finally(first.node.stop);

  const audit = join(newFolder(), 'audit');
  const second = await start(folder, { cluster: 'copy', audit });
  expect(await second.status()).toContain(onHold);
  expect(second.onWarning).toHaveBeenCalledWith(expect.stringContaining(onHold));
  expect(await second.run('resume')).toContain('The hold has ended');
  expect(await second.run('resume')).toContain('not on hold');
  expect(await second.status()).not.toContain(onHold);
  await expect.poll(() => [first.mailed, second.mailed], patiently).toEqual([[], ['y']]);
  await expect.poll(() => readFileSync(audit, 'utf8'), patiently).toMatch(/resume.*done/);

  const free = newFolder();
  expect(await restore(held, newFolder(), '--cluster', 'third')).toContain(onHold);
  expect(await restore(held, free, '--cluster', 'third', '--no-hold')).not.toContain(onHold);
  const third = await start(free, { cluster: 'third' });
  await expect.poll(() => third.mailed, patiently).toEqual(['y']);
});

it('holds the data of a folder, and begins after the later entries of the source', async () => {
  const [source, folder] = [newFolder(), newFolder()];
  const old = await start(source, {});
  await old.ann.note('a');
  const at = String((await old.text())?.revision);
  await old.ann.note('b');
  const lost = Number((await old.text())?.revision);
  await old.node.stop();
  expect(await restore(source, newFolder())).toContain(onHold);
  expect(await restore(source, newFolder(), '--at', at, '--no-hold')).not.toContain(onHold);
  const startPosition = vi.spyOn(positions, 'startPosition');
  onTestFinished(() => startPosition.mockRestore());
  expect(await restore(source, folder, '--at', at)).toContain(onHold);
  // No test can write the billion entries after which the new revisions would show it.
  const end = startPosition.mock.lastCall?.[0].index ?? 0;
  expect(revisionAt(end)).toBeGreaterThanOrEqual(lost);
  const copy = await start(folder);
  expect(await copy.status()).toContain(onHold);
  await copy.ann.note('c');
  const row = await copy.text();
  expect(row?.record).toBe('"ac"');
  expect(row?.revision).toBeGreaterThan(lost);
});

it('holds the work of a recovered app until resume, and only once', async () => {
  const folder = newFolder();
  const old = await start(folder, {});
  await old.ann.plan([{ afterMs: 3_600_000, key: 'x' }, 'mail', 'x']);
  await old.node.stop();
  const now = Date.now.bind(Date);
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + 7_200_000);
  onTestFinished(() => clock.mockRestore());
  expect(await rxraft('recover', '--data', folder, '--cluster', 'copy', '--yes')).toContain(onHold);

  const first = await start(folder);
  expect(await first.ann.note('n')).toBe('n');
  expect(await first.status()).toContain(onHold);
  expect(first.mailed).toEqual([]);
  await first.run('resume');
  await expect.poll(() => first.mailed, patiently).toContain('x');
  await first.node.stop();
  expect(await (await start(folder)).status()).not.toContain(onHold);
});

it('lists the pending work, and asks nothing, even at a terminal', async () => {
  const file = await backupWithWork();
  const { isTTY } = process.stdout;
  const stdin = vi.spyOn(process, 'stdin', 'get');
  onTestFinished(() => {
    stdin.mockRestore();
    process.stdout.isTTY = isTTY;
  });
  process.stdout.isTTY = true;
  stdin.mockReturnValue(Object.assign(Readable.from([]), { isTTY: true }) as never);
  expect(await restore(file, newFolder())).toMatch(/mail +0 +2[^]*is on hold/);
});

it('refuses --hold for the backup of a reducer', async () => {
  const [a = ''] = await freeAddresses(1);
  const node = replica({
    id: 'a',
    nodes: { a },
    folder: newFolder(),
    initialState: 0,
    reducer: (sum: number, more: number) => ({ state: sum + more, result: null }),
  });
  onTestFinished(node.stop);
  await node.dispatch(1);
  const [file, folder] = [await backUp(a), newFolder()];
  await expect(restore(file, folder, '--hold')).rejects.toThrow("can't be held");
  expect(await restore(file, folder)).toContain('replica()');
});

it('refuses --data within the source, also through a link', async () => {
  const [source, link] = [newFolder(), join(newFolder(), 'link')];
  symlinkSync(source, link);
  for (const folder of [source, join(source, 'x/y'), join(link, 'x')]) {
    await expect(restore(source, folder)).rejects.toThrow('choose a folder outside');
  }
  expect(readdirSync(source)).toEqual([]);
});
