/** Every pattern of broken links among five nodes. `RXRAFT_SHARE` selects a part of them. */
import { expect, it } from 'vitest';
import { seed, shareOf } from '../../search.js';
import { checkAll, checkWith } from './build.js';
import { amongFive } from './scenarios.js';

const check = await checkWith();
const scenarios = shareOf(amongFive(seed));
const perTest = 250;
const starts = scenarios.map((_, at) => at).filter((at) => at % perTest === 0);

it.each(starts)('five nodes commit in the patterns from %i on', (start) => {
  const { outcomes, failures } = checkAll(check, scenarios.slice(start, start + perTest));
  expect(failures).toEqual([]);
  expect(new Set(outcomes.map(({ firstLeader }) => firstLeader))).toEqual(new Set('a'));
});
