/** The command line of an operator, while an app is upgraded. */
import { expect } from 'vitest';
import { temporaryFolder, untilReady } from '../cluster/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import type { Version } from './versions.js';
import { current } from './versions.js';

/** Starts the leader `a` of the release and `b` of this version, and counts to 2. */
export async function operateUnder(release: Version): Promise<(line: string) => Promise<string>> {
  const [a = '', b = ''] = await freeAddresses(2);
  const start = (version: Version, id: string, address: string): unknown =>
    version.start(
      ['--id', id, '--data', temporaryFolder(), '--listen', address, '--peers', `a=${a},b=${b}`],
      'marble-tests/releases/counter-app.mjs',
    );
  start(release, 'a', a);
  start(current, 'b', b);
  await untilReady([a, b]);
  const rxraft = (line: string): Promise<string> =>
    current.rxraft(...line.split(' '), '--nodes', `${b},${a}`);
  await rxraft('transfer a');
  expect(await rxraft('run add 2 --as {"id":"ann"}')).toBe('2\n');
  expect(await rxraft('get counts/all')).toBe('2\n');
  return rxraft;
}
