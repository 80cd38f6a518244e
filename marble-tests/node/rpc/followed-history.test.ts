/** Which history a client follows. */
import { expect, it, vi } from 'vitest';
import { FollowedHistory } from '../../../adapters/node/rpc/followed-history.js';

it.each([
  ['keeps the first one beside an unrelated one', 'a:x b:y b:y', 'x', 0],
  ['keeps it while one address may still have it', 'a:x b:x a:y', 'x', 0],
  ['leaves it when all its addresses have another one', 'a:x b:x a:y b:y', 'y', 1],
  ['follows a restore at any address', 'a:x b:x-5-r c:x-10-s', 'x-10-s', 2],
  ['does not follow an earlier restore', 'a:x-10-s b:x-5-r c:x', 'x-10-s', 0],
  ['does not follow a restore of another cluster', 'a:x b:y-5-r', 'x', 0],
  ['does not alternate behind one address', 'a:x a:y a:x a:y', 'y', 1],
])('a client %s', (_, reports, expected, replacements) => {
  const onReplaced = vi.fn();
  const followed = new FollowedHistory(onReplaced);
  for (const [address = '', history = ''] of reports.split(' ').map((each) => each.split(':'))) {
    followed.check(address).onReported(history);
  }
  expect(followed.check('a').expected).toBe(expected);
  expect(onReplaced).toHaveBeenCalledTimes(replacements);
});

it('ends a connection to another history that was opened before the first report', () => {
  const followed = new FollowedHistory(() => undefined);
  const [first, second] = [followed.check('a'), followed.check('b')];
  first.onReported('x');
  expect(() => second.onReported('x-5-r')).toThrow('another history');
  expect(followed.current).toBe('x');
});
