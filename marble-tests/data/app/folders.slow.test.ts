/** The folder and the backup of an app with other programs, and the readiness of its node. */
import { join } from 'node:path';
import { Command } from 'commander';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { addBackupCommands } from '../../../adapters/tools/cli/restore/backup-commands.js';
import { byteCodec } from '../../../adapters/codec/values.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { numberKey, toBytes } from '../../../adapters/data/store/keys.js';
import { freeAddresses } from '../../free-addresses.js';
import { ann } from './notes.js';
import { newFolder, patiently, start } from './served.js';

async function rxraft(...args: string[]): Promise<string> {
  const output = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const program = new Command();
  addBackupCommands(program);
  try {
    await program.parseAsync(args, { from: 'user' });
    return output.mock.calls.join('');
  } finally {
    output.mockRestore();
  }
}

async function place() {
  const [a = ''] = await freeAddresses(1);
  return { id: 'a', nodes: { a }, folder: newFolder(), cluster: 'app', timeoutMs: 20_000 };
}

it.each(['restart', 'restore', 'recover'])('is no plain store after a %s', async (how) => {
  const [options, file] = [await place(), join(newFolder(), 'backup')];
  const node = start(options);
  await node.as(ann).command.add();
  await rxraft('backup', file, '--nodes', node.address);
  await node.stop();
  if (how !== 'restart') {
    if (how === 'restore') options.folder = newFolder();
    options.cluster = 'next';
    const args = how === 'restore' ? [file, '--id', 'a'] : ['--yes'];
    const output = await rxraft(how, ...args, '--data', options.folder, '--cluster', 'next');
    expect(output).toContain('startApp(app, { id: "a", cluster: "next", folder: "');
    expect(output).not.toContain('rxraft node');
  }
  const store = keyValueNode({ ...options, onWarning: vi.fn() });
  const put = store.put('notes/x', 'junk').catch(() => 'refused');
  await expect(store.started).rejects.toThrow('this is the data of an app');
  expect(await put).toBe('refused');
  await store.stop().catch(() => undefined);
  const again = start(options);
  expect(await again.as(ann).command.add()).toBe(2);
  expect(await again.read((db) => db.notes.count())).toBe(0);
});

it('lets no client of a plain store mark it as an app', async () => {
  const store = keyValueNode({ ...(await place()), values: byteCodec });
  onTestFinished(store.stop);
  const link = toBytes(numberKey(7) + numberKey(1));
  await expect(store.put('$chain', link)).rejects.toThrow('marks the data of an app');
  await store.put('$chain', toBytes('sixteen letters.'));
  expect(await store.get('$chain')).toHaveLength(16);
});

it('is not ready during a migration, unless the check excludes that', async () => {
  const options = { ...(await place()), onError: vi.fn(), onWarning: vi.fn() };
  const old = start(options);
  await old.as(ann).command.write(['k', 'v']);
  await old.stop();
  const tables = { notes: table(z.string(), { migrations: { broken: () => 5 } }) };
  onTestFinished(startApp(defineApp({ user: z.string(), tables }).app({}), options).stop);
  const ask = async (query: string): Promise<string> => {
    const answer = await fetch(`http://${options.nodes.a}/readyz${query}`);
    return `${answer.status} ${await answer.text()}`;
  };
  await expect.poll(() => ask(''), patiently).toMatch(/^503.*broken of notes: 0 of 1 .*failed/);
  await expect.poll(() => ask('?exclude=migrations'), patiently).toMatch(/^200/);
  expect(await ask('?exclude=leader')).toMatch(/^400/);
});
