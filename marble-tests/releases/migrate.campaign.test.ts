/** Migrates the data of release 0.1 with real processes. */
import { spawnSync } from 'node:child_process';
import { chownSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { migrate } from '../../adapters/tools/cli/migrate/migrate.js';
import { replica } from '../../adapters/node/reducer/replica.js';
import {
  cleanUp,
  freePorts,
  program,
  stopAll,
  temporaryFolder,
  untilReady,
} from '../clusters/processes/cluster.js';
import { expectCounted, oldCounter } from './first-counter.js';
import { current, first } from './versions.js';

afterEach(cleanUp);

const oldProgram = 'dist/adapters/key-value/command-line.js';

it('continues after a real SIGKILL at each of its moves', async () => {
  const options = await oldCounter();
  const hook = `import files from 'node:fs/promises';
    import { syncBuiltinESMExports } from 'node:module';
    const { rename } = files;
    files.rename = async (from, to) => {
      await rename(from, to);
      if (!to.includes('migration.part')) process.kill(process.pid, 'SIGKILL');
    };
    syncBuiltinESMExports();`;
  const preload = `--import=data:text/javascript,${encodeURIComponent(hook)}`;
  const line = [preload, program, 'migrate', '--data', options.folder];
  if (process.getuid?.() === 0) chownSync(options.folder, 65_534, 65_534);
  let kills = 0;
  while (kills < 30 && spawnSync(process.execPath, line).signal === 'SIGKILL') kills += 1;
  expect(kills).toBeGreaterThan(5);
  const names = ['', ...readdirSync(options.folder, { recursive: true, encoding: 'utf8' })];
  expect(new Set(names.map((name) => statSync(join(options.folder, name)).uid)).size).toBe(1);
  await expectCounted(replica(options));
});

it('the cluster of rxraft start, and an added node, run with their old command lines', async () => {
  const data = temporaryFolder();
  const ports = await freePorts(4);
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const [contact = '', , , added = ''] = addresses;
  const lines = [
    ['start', '--data', data, '--ports', ports.slice(0, 3).join(), '--snapshot-every', '3'],
    ['node', '--id', 'n4', '--data', join(data, 'n4'), '--listen', added, '--join', contact],
  ];
  const runs = lines.map((line) => first.start(line, oldProgram));
  await runs[0]?.waitForOutput(/Ctrl-C/);
  await runs[1]?.waitForOutput(/listens/);
  const adding = () => first.start(['add', 'n4', added, '--nodes', contact], oldProgram).ended;
  await expect.poll(adding).toMatchObject({ code: 0 });
  const write = (key: number, request: RequestInit) =>
    expect
      .poll(async () => (await fetch(`http://${contact}/kv/${key}`, request)).status, {
        timeout: 30_000,
      })
      .toBeLessThan(500);
  const values = ['a', 'b', 'c', 'd', 'e', 'f'].map((letter) => letter.repeat(100_000));
  for (const [key, body] of values.entries()) await write(key, { method: 'PUT', body });
  await write(0, { method: 'DELETE' });
  await expect(migrate(join(data, 'n1'))).rejects.toMatchObject({ reason: 'locked' });
  await stopAll(runs);

  expect((await current.rxraft('migrate', '--data', data)).match(/is migrated/g)).toHaveLength(4);
  const restarted = lines.map((line) => current.start(line));
  await untilReady(addresses);
  await write(values.push('new') - 1, { method: 'PUT', body: 'new' });
  for (const address of addresses) {
    const read = async (_: string, key: number) => {
      const answer = await fetch(`http://${address}/kv/${key}`);
      return answer.ok ? answer.text() : answer.status;
    };
    await expect.poll(() => Promise.all(values.map(read))).toEqual([404, ...values.slice(1)]);
  }
  await stopAll(restarted);
});
