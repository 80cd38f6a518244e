/** The dashboard gets a stored value as it is. */
import { expect, it } from 'vitest';
import { answerPage } from '../../../adapters/data/key-value/server/dashboard.js';
import { anonymous } from '../../../adapters/node/rpc/identity.js';

it.each<readonly [title: string, stored: string | number[], shown: string]>([
  ['white space', ' a  b\r\n\tc\n', ' a  b\r\n\tc\n'],
  ['a byte order mark', '\ufeffa', '\ufeffa'],
  ['bytes that are no text', [0xff, 0], '0xff00'],
  ['a character at the cut', '€'.repeat(2000), `${'€'.repeat(1365)}… (6000 bytes)`],
])('shows a value with %s', async (_, stored, shown) => {
  const answer = { type: 'value', value: Buffer.from(stored) } as const;
  const { text } = await answerPage({ type: 'get', key: 'k' }, async () => answer, anonymous());
  expect(text).toBe(shown);
});
