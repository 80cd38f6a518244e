/** The exit code 0 means that the request was done, and that the output is complete. */
import { spawnSync } from 'node:child_process';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cleanUp, freePorts, program, Run, temporaryFolder, untilReady } from './cluster.js';

let address: string;

beforeAll(async () => {
  address = `127.0.0.1:${(await freePorts(1)).join()}`;
  new Run(['node', '--alone', '--id', 'a', '--data', temporaryFolder(), '--listen', address]);
  await untilReady([address]);
});
afterAll(cleanUp);

it.each([
  ['rxraft put k -Vq3x9 --if-absent', 2, 'Write --'],
  ['rxraft put k --version', 2, 'Write --'],
  ['rxraft put k -h', 2, 'no request was sent'],
  ['rxraft put k v --if -Vq3x9', 1, 'k'],
  ['rxraft put -- -h -Vq3x9 && rxraft get -- -h', 0, '-Vq3x9'],
  ['rxraft put --help', 0, 'Usage'],
  ['rxraft help put', 0, 'Usage'],
  ['rxraft node --version', 0, /^\d+\.\d+/],
  ['ulimit -f 0; rxraft status > file', 1, 'incomplete'],
  ['ulimit -f 1; printf %500s > file; rxraft status >> file', 1, 'incomplete'],
  ['printf %9999s | rxraft put long -; ulimit -f 1; rxraft get long > file', 1, 'EFBIG'],
])('%s ends with %i', (line, code, text) => {
  const script = `rxraft() { "$NODE" "$PROGRAM" "$@"; }; ${line}`;
  const env = { NODE: process.execPath, PROGRAM: program, RXRAFT_NODES: address };
  const ran = spawnSync('/bin/sh', ['-c', script], {
    env,
    cwd: temporaryFolder(),
    encoding: 'utf8',
  });
  expect(ran.stdout + ran.stderr).toMatch(text);
  expect(ran.status).toBe(code);
});
