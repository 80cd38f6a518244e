import { describe, expect, it } from 'vitest';
import { formatNumber } from '../../bench/number.js';
import type { Row } from '../../bench/row.js';
import { table } from '../../bench/table.js';

const rows: readonly Row[] = [
  {
    part: 'core',
    case: 'single',
    unit: 'ns',
    value: 1234.5,
    baseline: { name: 'noraft', value: 617 },
    ratio: 0.5,
  },
  { part: 'core', case: 'a', unit: 'µs', value: 2 },
  { part: 'core', case: 'b', unit: 'perSecond', value: 10, more: { 'p50 ms': 1, 'p99 ms': 12 } },
];

describe('a table', () => {
  it('has aligned columns, and details below each row', () => {
    expect(table(rows)).toEqual([
      'case    measured  baseline       ratio',
      'single  1,235 ns  noraft 617 ns  0.500',
      'a        2.00 µs',
      'b        10.0 /s',
      '    p50 ms 1.00 · p99 ms 12.0',
    ]);
  });
});

describe('a number', () => {
  it.each([
    [1234567.8, '1,234,568'],
    [100, '100'],
    [99.94, '99.9'],
    [9.876, '9.88'],
    [0.1234, '0.123'],
    [0, '0.00'],
    [-12.34, '-12.3'],
    [Infinity, 'Infinity'],
  ])('%d is written %s', (value, text) => {
    expect(formatNumber(value)).toBe(text);
  });
});
