/** The question before `recover` changes a folder. */
import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { isYes } from '../../../adapters/tools/cli/restore/recover.js';
import { UsageError } from '../../../adapters/tools/cli/shell/input.js';

const terminal = (text: string, isTTY = true): PassThrough & { readonly isTTY: boolean } => {
  const input = Object.assign(new PassThrough(), { isTTY });
  input.end(text);
  return input;
};

it.each([
  ['yes\n', true],
  ['y\n', false],
  ['\nyes\n', false],
  ['', false],
])('the answer %j confirms it: %s', async (text, expected) => {
  expect(await isYes(terminal(text))).toBe(expected);
});

it('is not asked where there is no terminal', async () => {
  await expect(isYes(terminal('yes\n', false))).rejects.toThrow(UsageError);
});
