/** The command line of an operator, while an app is upgraded. */
import { afterEach, expect, it } from 'vitest';
import { cleanUp, temporaryFolder, untilReady } from '../cluster/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import type { Version } from './versions.js';
import { current, releasesWithApps } from './versions.js';

afterEach(cleanUp);

it('an old leader runs commands, and refuses edits with the remedy', async () => {
  const [a = '', b = ''] = await freeAddresses(2);
  const start = (version: Version, id: string, address: string): unknown =>
    version.start(
      ['--id', id, '--data', temporaryFolder(), '--listen', address, '--peers', `a=${a},b=${b}`],
      'marble-tests/releases/counter-app.mjs',
    );
  start(releasesWithApps[0] as Version, 'a', a);
  start(current, 'b', b);
  await untilReady([a, b]);
  const rxraft = (line: string): Promise<string> =>
    current.rxraft(...line.split(' '), '--nodes', `${b},${a}`);
  await rxraft('transfer a');
  expect(await rxraft('run add 2 --as {"id":"ann"}')).toBe('2\n');
  expect(await rxraft('get counts/all')).toBe('2\n');
  await expect(rxraft('set counts/all 5')).rejects.toThrow('the leader runs an older rxraft');
  await rxraft('transfer b');
  await rxraft('set counts/all 5');
  expect(await rxraft('get counts/all')).toBe('5\n');
});
