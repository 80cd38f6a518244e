/** The check of a history without Go. `linearizability/porcupine` has the tests that need it. */
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { cleanUp, temporaryFolder } from '../processes/cluster.js';
import { checkLinearizability } from './check-linearizability.js';
import { HistoryFile } from './history-file.js';

afterEach(async () => {
  vi.unstubAllEnvs();
  await cleanUp();
});

it('says that porcupine is left out without Go, and still reports a fault', async () => {
  const folder = temporaryFolder();
  vi.stubEnv('PATH', folder);
  const history = new HistoryFile(join(folder, 'history.jsonl'));
  history.add({ client: 1, op: 'get', key: 'x', call: 1, return: 2, outcome: 'ok', result: 'a' });
  expect(await checkLinearizability(history)).toEqual({
    violations: [expect.stringContaining('no order explains these operations on "x"')],
    summary: 'porcupine: left out, because Go is missing',
  });
});
