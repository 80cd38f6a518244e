/** The command line colours its output only where a reader sees colours. */
import { afterAll, expect, it } from 'vitest';
import { cleanUp, Run } from './cluster.js';

afterAll(cleanUp);

it.each([
  ['a pipe', '0', undefined, false],
  ['a terminal', 'process.stderr.isTTY=true', undefined, true],
  [
    'a pipe, if only the standard output is a terminal',
    'process.stdout.isTTY=true',
    undefined,
    false,
  ],
  ['a pipe with FORCE_COLOR', '0', '1', true],
])('an error on %s', async (_, setup, FORCE_COLOR, isRed) => {
  const nodeFlags = [`--import=data:text/javascript,${setup}`];
  const env = { NO_COLOR: undefined, FORCE_COLOR };
  const { stderr } = await new Run(['replay', 'missing.trace'], { nodeFlags, env }).ended;
  expect(stderr.split("missing.trace can't be read")[0]).toBe(
    `${isRed ? '\u001b[31m' : ''}rxraft: `,
  );
});
