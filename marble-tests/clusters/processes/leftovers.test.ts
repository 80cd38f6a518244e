/** What commands leave in their folders after Ctrl-C, and after sudo. */
import { spawnSync } from 'node:child_process';
import { chownSync, readdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { fromRedux, replica } from '../../../adapters/node/reducer/replica.js';
import { freeAddresses } from '../../free-addresses.js';
import { cleanUp, program, temporaryFolder } from './cluster.js';

afterEach(cleanUp);

const interrupt = `process.kill(process.pid, 'SIGINT')`;

function moduleOf(text: string): string {
  const path = join(temporaryFolder(), 'module.cjs');
  writeFileSync(path, text);
  return path;
}

it('certs completes its files after Ctrl-C', () => {
  const folder = temporaryFolder();
  const hook = moduleOf(`const watcher = require('node:fs').watch('${folder}', () => {
    watcher.close();
    ${interrupt};
  }).unref();`);
  const line = ['--require', hook, program, 'certs', folder, '--peers', 'a=h:1'];
  expect(spawnSync(process.execPath, line).signal).toBe('SIGINT');
  expect(readdirSync(folder).sort()).toEqual(['a', 'ca.key', 'ca.pem', 'operator']);
});

it('rehearse leaves no lock after Ctrl-C', async () => {
  const folder = temporaryFolder();
  const nodes = { a: (await freeAddresses(1)).join() };
  const sum = fromRedux((state: number, by: number) => state + by, 0);
  const node = replica({ id: 'a', nodes, folder, timeoutMs: 50_000, ...sum });
  await node.dispatch(1);
  await node.stop();
  const names = readdirSync(folder);
  const reducer = moduleOf(`const previous = { initialState: 0, reducer: () => ${interrupt} };
    module.exports = { ...previous, version: 2, previous };`);
  const line = [program, 'rehearse', '--data', folder, '--reducer', reducer];
  expect(spawnSync(process.execPath, line).signal).toBe('SIGINT');
  expect(readdirSync(folder)).toEqual(names);
});

it('a link that changes during a command gives no other files away', () => {
  const [folder, other] = [temporaryFolder(), temporaryFolder()];
  const link = join(temporaryFolder(), 'current');
  symlinkSync(folder, link);
  writeFileSync(join(other, 'file'), '');
  if (process.getuid?.() === 0) chownSync(folder, 65_534, 65_534);
  const reducer = moduleOf(`require('node:fs').unlinkSync('${link}');
    require('node:fs').symlinkSync('${other}', '${link}');`);
  spawnSync(process.execPath, [program, 'rehearse', '--data', link, '--reducer', reducer]);
  expect(statSync(join(link, 'file')).uid).toBe(process.getuid?.());
});
