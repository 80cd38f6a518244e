/** The command line of an operator, while an app is upgraded. */
import { afterEach, expect, it } from 'vitest';
import { cleanUp } from '../cluster/cluster.js';
import { operateUnder } from './operator.js';
import { releasesWithFiles, releasesWithRelay } from './versions.js';

afterEach(cleanUp);

it.each(releasesWithFiles)('a leader of $number runs commands and edits', async (release) => {
  const rxraft = await operateUnder(release);
  await rxraft('set counts/all 5');
  await rxraft('transfer b');
  expect(await rxraft('get counts/all')).toBe('5\n');
});

it.each(releasesWithRelay)('a hold under a leader of $number outlasts it', async (release) => {
  const rxraft = await operateUnder(release);
  const status = async (): Promise<unknown> => JSON.parse(await rxraft('status --json'));
  await expect.poll(status).toMatchObject({ work: [] });
  await rxraft('hold');
  await rxraft('run add 1 --as {"id":"ann"}');
  await rxraft('transfer b');
  expect(await status()).toMatchObject({ isHeld: true, work: [{ name: 'confirm', count: 1 }] });
  await rxraft('transfer a');
  await rxraft('cancel --all confirm');
  await rxraft('resume');
  await expect.poll(status).toMatchObject({ isHeld: false, work: [] });
});
