/** The command line of an operator, while an app is upgraded. */
import { afterEach, expect, it } from 'vitest';
import { cleanUp } from '../cluster/cluster.js';
import { operateUnder } from './operator.js';
import { third } from './versions.js';

afterEach(cleanUp);

it('an old leader runs commands, and refuses edits with the remedy', async () => {
  const rxraft = await operateUnder(third);
  await expect(rxraft('set counts/all 5')).rejects.toThrow('the leader runs an older rxraft');
  await rxraft('transfer b');
  await rxraft('set counts/all 5');
  expect(await rxraft('get counts/all')).toBe('5\n');
});
