import { expect, it } from 'vitest';
import { watchStealTime } from '../../bench/machine.js';

it('reports the steal time since the start, in percent of all time', () => {
  const stats = [
    'cpu  100 0 50 800 10 0 10 30 7 0\ncpu0 1',
    'cpu  200 0 70 830 10 0 10 80 9 0\ncpu0 1',
  ];
  expect(watchStealTime(() => stats.shift() ?? '')()).toBe(25);
});

it('reports NaN on a system without /proc/stat', () => {
  const stealTime = watchStealTime(() => {
    throw new Error('ENOENT');
  });
  expect(stealTime()).toBeNaN();
});
