import { describe, expect, it } from 'vitest';
import { rowOf } from '../../bench/row.js';

const heading = { part: 'core', case: 'one' };

describe('a row', () => {
  it('with a time: less is faster', () => {
    const baseline = { name: 'noraft', values: [200, 400, 300] };
    const row = rowOf({ ...heading, unit: 'ns' }, [100, 100, 100], baseline);
    expect(row).toEqual({
      part: 'core',
      case: 'one',
      unit: 'ns',
      value: 100,
      baseline: { name: 'noraft', value: 300 },
      ratio: 3,
    });
  });

  it('with a throughput: more is faster', () => {
    const baseline = { name: 'etcd', values: [50, 50] };
    expect(rowOf({ ...heading, unit: 'perSecond' }, [100, 200], baseline).ratio).toBe(3);
  });
});
