/** Recipes refuse names and numbers that would damage their state. */
import { expect, it } from 'vitest';
import {
  jobs,
  locks,
  rates,
  settings,
  slices,
  withEffects,
} from '../../../adapters/node/recipes/index.js';

const at = { term: 1, index: 1, offset: 0 };
const { reducer, initialState } = slices({ jobs, locks, rates, settings });
const valid = {
  jobs: { job: 'a', firing: 1 },
  locks: { type: 'acquire', name: 'a', owner: 'b', forMs: 5 },
  rates: { key: 'a', window: 0, ageMs: 0, want: 1, limit: 1, windowMs: 10 },
  settings: { name: 'a', value: 1, version: null },
};

it.each([
  ['jobs', { job: ['__proto__'] }],
  ['locks', { name: ['__proto__'] }],
  ['rates', { key: ['__proto__'] }],
  ['settings', { name: ['__proto__'] }],
  ['settings', { name: new Date(0) }],
  ['jobs', { firing: 1n }],
  ['jobs', { firing: NaN }],
  ['locks', { forMs: 5n }],
  ['rates', { ageMs: undefined }],
  ['rates', { want: NaN }],
  ['rates', { limit: 'many' }],
  ['rates', { windowMs: NaN }],
] as const)('%s refuses %o', (slice, fields) => {
  const apply = (command: object) => () => reducer(initialState, { slice, command }, at);
  expect(apply(valid[slice])).not.toThrow();
  expect(apply({ ...valid[slice], ...fields })).toThrow(RangeError);
});

it('refuses a command if an inner reducer returns only its state', () => {
  const redux = { initialState: { count: 1 }, reducer: (state: object) => state as never };
  const [sliced, effects] = [slices({ redux }), withEffects(redux, () => false)];
  const command = { slice: 'redux', command: 1 } as never;
  expect(() => sliced.reducer(sliced.initialState, command, at)).toThrow('{ state, result }');
  expect(() => effects.reducer(effects.initialState, command, at)).toThrow('{ state, result }');
});

it('accepts a numeric key, and a window without an end', () => {
  const command = { ...valid.rates, key: 42, windowMs: Infinity };
  expect(reducer(initialState, { slice: 'rates', command }, at).result).toMatchObject({
    granted: 1,
  });
});

it('grants each request if the limit is Infinity', () => {
  const command = { ...valid.rates, want: Infinity, limit: Infinity };
  const { state } = rates.reducer({}, command, at);
  expect(rates.reducer(state, command, at).result.granted).toBe(Infinity);
});
