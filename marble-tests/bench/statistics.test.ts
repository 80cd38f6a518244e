import { array, assert, double, integer, property } from 'fast-check';
import { describe, expect, it } from 'vitest';
import { median, quantile } from '../../bench/statistics.js';

describe('a median', () => {
  it('is the middle value, or the mean of the two in the middle', () => {
    expect(median([3])).toBe(3);
    expect(median([9, 1, 5])).toBe(5);
    expect(median([10, 1, 2, 4])).toBe(3);
  });

  it('compares values as numbers', () => {
    expect(median([10, 9, 100])).toBe(10);
  });

  it('of an empty list is an error', () => {
    expect(() => median([])).toThrow(RangeError);
  });

  it('does not change the list', () => {
    const rounds = [3, 1, 2];
    median(rounds);
    expect(rounds).toEqual([3, 1, 2]);
  });
});

describe('a quantile', () => {
  it('is interpolated between two values', () => {
    expect(quantile([0, 10, 20, 30, 40], 0.25)).toBe(10);
    expect(quantile([0, 10], 0.99)).toBeCloseTo(9.9);
    expect(quantile([0, 10, 20], 0)).toBe(0);
    expect(quantile([0, 10, 20], 1)).toBe(20);
  });

  it('is within the range of the values', async () => {
    const value = integer({ min: -1e9, max: 1e9 });
    const share = double({ min: 0, max: 1, noNaN: true });
    await assert(
      property(array(value, { minLength: 1 }), share, (list, part) => {
        const found = quantile(list, part);
        expect(found).toBeGreaterThanOrEqual(Math.min(...list) - 1e-3);
        expect(found).toBeLessThanOrEqual(quantile(list, 1) + 1e-3);
        expect(quantile(list, 1)).toBe(Math.max(...list));
      }),
    );
  });
});
