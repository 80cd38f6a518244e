/** The command line of an operator, while an app is upgraded. */
import { afterEach, expect, it } from 'vitest';
import { cleanUp } from '../cluster/cluster.js';
import { operateUnder } from './operator.js';
import { releasesWithFiles } from './versions.js';

afterEach(cleanUp);

it.each(releasesWithFiles)('a leader of $number runs commands and edits', async (release) => {
  const rxraft = await operateUnder(release);
  await rxraft('set counts/all 5');
  await rxraft('transfer b');
  expect(await rxraft('get counts/all')).toBe('5\n');
});
