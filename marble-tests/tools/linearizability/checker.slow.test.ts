/**
 * Tests the checker with histories written by hand, with random small histories that are also
 * checked by the definition, and with generated histories of a correct store.
 *
 * A history has one operation per line: `1 put a 0-10` is a put by client 1, called at 0 and
 * returned at 10. The key is always x. `get a` returned a, and `get -` returned nothing. `cas a>b`
 * found a and set b. `cas a>b:c` failed because the value was c. `?` after the times: the outcome
 * is unknown. `!`: the operation failed.
 */
import { describe, expect, it } from 'vitest';
import * as fc from 'fast-check';
import { isLinearizableByForce } from './brute-force.js';
import {
  checkHistory,
  checkLines,
  describeFailure,
} from '../../../adapters/tools/testing/linearizability/checker.js';
import type { Operation } from '../../../adapters/tools/testing/linearizability/history.js';
import { readHistory } from '../../../adapters/tools/testing/linearizability/history.js';
import { randomHistory } from './random-history.js';
import { changeRead, reads, sequentialHistory } from './sequential.js';
import { sized } from '../../search.js';

const scale = sized({ gate: 1, campaign: 5 });

const valueOf = (text: string | undefined): string | null =>
  text === '-' || text === undefined ? null : text;

function operationOf(line: string): Operation {
  const found = /^(\d+) (put|get|cas|del) ?(\S*) (\d+)-(\d*)([?!]?)$/.exec(line.trim());
  if (found === null) throw new Error(`invalid operation: ${line}`);
  const [, client, name, what = '', call, end, mark] = found;
  const [, expected, value, there] = /^(.+)>([^:]+)(?::(.+))?$/.exec(what) ?? [];
  const outcome = mark === '?' ? 'unknown' : mark === '!' || there !== undefined ? 'fail' : 'ok';
  const base = { client: Number(client), key: 'x', call: Number(call), outcome } as const;
  const timed = { ...base, return: end === '' ? null : Number(end) };
  if (name === 'put') return { ...timed, op: 'put', value: what };
  if (name === 'del') return { ...timed, op: 'delete' };
  if (name === 'get') return { ...timed, op: 'get', result: valueOf(what) };
  const cas = { ...timed, op: 'cas', value: valueOf(value), expected: valueOf(expected) } as const;
  return there === undefined ? cas : { ...cas, result: valueOf(there) };
}

function history(...lines: readonly string[]): Operation[] {
  return lines.map(operationOf);
}

const linearizable: [string, string[]][] = [
  ['no operations', []],
  ['the key is missing at first', ['1 get - 0-1']],
  ['a get after a put', ['1 put a 0-1', '1 get a 2-3']],
  ['a get after a delete', ['1 put a 0-1', '1 del 2-3', '1 get - 4-5']],
  ['a read during a write returns the old value', ['1 put a 0-10', '2 get - 1-9']],
  ['a read during a write returns the new value', ['1 put a 0-10', '2 get a 1-9']],
  [
    'reads during a write return the old value, then the new one',
    ['1 put a 0-10', '2 get - 1-3', '3 get a 4-6'],
  ],
  ['concurrent writes in any order', ['1 put a 0-9', '2 put b 1-8', '3 get a 10-11']],
  [
    'concurrent writes in the order of two readers',
    ['1 put a 0-9', '2 put b 0-9', '3 get b 1-2', '4 get a 3-4'],
  ],
  ['operations with equal times are concurrent', ['1 put a 0-5', '2 get - 5-6']],
  ['a cas finds the expected value', ['1 put a 0-1', '1 cas a>b 2-3', '1 get b 4-5']],
  ['a cas of a missing key', ['1 cas ->a 0-1', '2 cas ->b:a 2-3', '1 get a 4-5']],
  ['concurrent cas that need each other', ['1 cas b>c 0-9', '2 cas a>b 0-9', '3 cas ->a 0-9']],
  ['a refused cas gives no information', ['1 put a 0-1', '1 cas a>b 2-3!', '1 get a 4-5']],
  ['a failed put was not done', ['1 put a 0-1', '1 put b 2-3!', '1 get a 4-5']],
  ['an unknown put was done', ['1 put a 0-?', '2 get a 5-6', '2 get a 7-8']],
  ['an unknown put was not done', ['1 put a 0-?', '2 get - 5-6', '2 get - 7-8']],
  ['an unknown put was done late', ['1 put a 0-1?', '2 get - 5-6', '2 get a 7-8']],
  [
    'an unknown put between others was not done',
    ['1 put a 0-1', '2 put b 2-?', '1 put c 3-4', '1 get c 5-6'],
  ],
  [
    'an unknown put was done after a later one',
    ['1 put a 0-?', '2 put b 1-2', '2 get b 3-4', '2 get a 5-6'],
  ],
  ['an unknown cas was done', ['1 put a 0-1', '2 cas a>b 2-?', '1 get a 3-4', '1 get b 5-6']],
  ['an unknown cas found another value', ['1 put c 0-1', '2 cas a>b 0-?', '1 get c 3-4']],
  ['an unknown delete was done late', ['1 put a 0-1', '2 del 2-?', '1 get a 3-4', '1 get - 5-6']],
  ['unknown operations that need each other', ['1 put a 0-?', '2 cas a>b 0-?', '3 get b 9-10']],
  ['an unknown get gives no information', ['1 put a 0-1', '2 get zzz 2-?', '1 get a 3-4']],
  ['the same value twice', ['1 put a 0-1', '1 put b 2-3', '1 put a 4-5', '1 get a 6-7']],
];

/** With the operations that contradict each other. */
const notLinearizable: [string, string[], number[]][] = [
  ['a value that was not written', ['1 put a 0-1', '1 get b 2-3'], [1]],
  ['a lost write', ['1 put a 0-1', '2 get - 2-3'], [0, 1]],
  ['a stale read', ['1 put a 0-1', '1 put b 2-3', '2 get a 4-5'], [0, 1, 2]],
  ['a read of a later write', ['2 get a 0-1', '1 put a 2-3'], [0]],
  [
    'reads return the new value, then the old one',
    ['1 put a 0-9', '2 get a 1-2', '3 get - 3-4'],
    [1, 2],
  ],
  [
    'readers disagree',
    ['1 put a 0-9', '2 put b 0-9', '3 get a 1-2', '4 get b 3-4', '3 get a 5-6'],
    [2, 3, 4],
  ],
  ['a read of a deleted value', ['1 put a 0-1', '1 del 2-3', '2 get a 4-5'], [0, 1, 2]],
  ['a successful cas with a wrong expected value', ['1 put a 0-1', '1 cas b>c 2-3'], [1]],
  ['two cas of one value', ['1 put a 0-1', '1 cas a>b 2-9', '2 cas a>c 2-9'], [0, 1, 2]],
  [
    'a cas that failed although it found the expected value',
    ['1 put a 0-1', '1 cas a>b:a 2-3'],
    [1],
  ],
  ['a cas that failed on another value', ['1 put a 0-1', '1 cas b>c:d 2-3'], [1]],
  [
    'a cas that failed on an old value',
    ['1 put a 0-1', '1 put b 2-3', '2 cas c>d:a 4-5'],
    [0, 1, 2],
  ],
  ['a failed put that was done', ['1 put a 0-1!', '2 get a 2-3'], [1]],
  ['a refused cas that was done', ['1 put a 0-1', '1 cas a>b 2-3!', '2 get b 4-5'], [2]],
  ['an unknown put before its call', ['2 get a 0-1', '1 put a 2-?'], [0]],
  [
    'an unknown put, done twice',
    ['1 put a 0-?', '2 get a 1-2', '2 put b 3-4', '2 get a 5-6'],
    [1, 2, 3],
  ],
  ['an unknown put, undone', ['1 put a 0-?', '2 get a 1-2', '2 get - 3-4'], [1, 2]],
  ['an unknown cas without its value', ['1 put c 0-1', '2 cas a>b 0-?', '1 get b 3-4'], [2]],
  ['an unknown cas that found a later value', ['2 cas a>b 0-?', '1 get b 1-2', '1 put a 3-4'], [1]],
  [
    'an unknown delete, done twice',
    ['1 put a 0-1', '2 del 2-?', '1 get - 3-4', '1 cas ->b 5-6', '1 get - 7-8'],
    [0, 3, 4],
  ],
  [
    'a violation in a longer history',
    [
      '1 put a 0-1',
      '1 get a 2-3',
      '1 put b 4-5',
      '1 get b 6-7',
      '1 put c 8-9',
      '2 get b 10-11',
      '1 get c 12-13',
    ],
    [2, 4, 5],
  ],
];

describe('a history', () => {
  it.each(linearizable)('is linearizable: %s', (_, lines) => {
    const operations = history(...lines);
    expect(checkHistory(operations)).toMatchObject({ isLinearizable: true, failures: [] });
    expect(isLinearizableByForce(operations)).toBe(true);
  });

  it.each(notLinearizable)('is not linearizable: %s', (_, lines, window) => {
    const operations = history(...lines);
    expect(isLinearizableByForce(operations)).toBe(false);
    const { isLinearizable, failures } = checkHistory(operations);
    expect(isLinearizable).toBe(false);
    expect(failures).toEqual([{ key: 'x', window: window.map((at) => operations[at]) }]);
  });

  it('checks each key separately', () => {
    const [putA, getA, getB] = history('1 put a 0-1', '1 get a 2-3', '1 get - 4-5');
    const there = [putA, getA, { ...getB, key: 'y' }] as Operation[];
    expect(checkHistory(there)).toMatchObject({ isLinearizable: true, operations: 3, keys: 2 });
    const mixed = [putA, { ...getA, key: 'y' }, getB] as Operation[];
    expect(checkHistory(mixed).failures.map((each) => each.key)).toEqual(['x', 'y']);
  });

  it('starts with the initial value', () => {
    const operations = history('1 get a 0-1', '1 cas a>b 2-3', '1 get b 4-5');
    expect(checkHistory(operations, () => 'a').isLinearizable).toBe(true);
    expect(checkHistory(operations, () => 'c').isLinearizable).toBe(false);
  });

  it('describes the operations that have no order', () => {
    const { failures } = checkHistory(history('1 put a 0-1', '1 cas a>b 2-3', '2 get a 4-5'));
    expect(failures.map(describeFailure)).toEqual([
      [
        'no order explains these operations on "x":',
        '  0…1 client 1: put "a" = ok',
        '  2…3 client 1: cas "a" → "b" = ok',
        '  4…5 client 2: get = ok "a"',
      ].join('\n'),
    ]);
  });
});

describe('JSON lines', () => {
  const put = '{"client":1,"op":"put","key":"x","value":"v","call":1,"return":2,"outcome":"ok"}';
  const get = '{"client":2,"op":"get","key":"x","call":3,"return":4,"outcome":"ok","result":"v"}';
  const lost = '{"client":2,"op":"delete","key":"x","call":3,"outcome":"unknown"}';

  it('are read, except for empty ones', () => {
    expect(checkLines(`${put}\n${lost}\n\n${get}\n`)).toMatchObject({
      isLinearizable: true,
      operations: 3,
    });
    expect(checkLines(`${put}\n${get.replace('"v"', '"w"')}`).isLinearizable).toBe(false);
    expect(readHistory('')).toEqual([]);
  });

  it.each([
    ['no JSON', '{', 'line 2: '],
    ['another operation', put.replace('put', 'increment'), 'line 2: op'],
    ['another field', put.replace('"op"', '"opp":1,"op"'), 'line 2: opp'],
    ['a put without a value', put.replace('"value":"v",', ''), 'line 2: value'],
    ['a get without a result', get.replace(',"result":"v"', ''), 'line 2: result'],
    ['a cas without an expected value', put.replace('put', 'cas'), 'line 2: expected'],
    ['a return before the call', put.replace('"return":2', '"return":0'), 'line 2: return'],
    ['no return', put.replace('"return":2,', ''), 'line 2: return'],
  ])('with %s are refused', (_, line, message) => {
    expect(() => readHistory(`${put}\n${line}`)).toThrow(message);
  });
});

describe('compared with the definition', () => {
  it('gives the same result for small histories', async () => {
    let verdicts = 0;
    await fc.assert(
      fc.property(randomHistory, (operations) => {
        const { isLinearizable } = checkHistory(operations);
        verdicts += Number(isLinearizable);
        return isLinearizable === isLinearizableByForce(operations);
      }),
      { numRuns: 1200 * scale },
    );
    expect(verdicts).toBeGreaterThan(200 * scale);
    expect(verdicts).toBeLessThan(1000 * scale);
  });

  it('reports operations that contradict each other, whatever the outcome of the others', async () => {
    let failed = 0;
    await fc.assert(
      fc.property(randomHistory, (operations) => {
        const [failure] = checkHistory(operations).failures;
        if (failure === undefined) return true;
        failed += 1;
        const { window } = failure;
        const others = (kept: readonly Operation[]): Operation[] =>
          operations.flatMap((each) => {
            if (kept.includes(each)) return [each];
            const isWrite = each.op !== 'get' && each.outcome !== 'fail';
            return isWrite ? [{ ...each, outcome: 'unknown' as const }] : [];
          });
        return !isLinearizableByForce(others(window));
      }),
      { numRuns: 600 * scale },
    );
    expect(failed).toBeGreaterThan(100 * scale);
  });
});

/** Histories of a correct store, with many concurrent operations. */
const correctHistory = fc
  .record({
    seed: fc.integer(),
    operations: fc.integer({ min: 1, max: 300 }),
    clients: fc.integer({ min: 1, max: 8 }),
    keys: fc.integer({ min: 1, max: 3 }),
    values: fc.constantFrom(2, 5, Infinity),
    unknown: fc.constantFrom(0, 0.02, 0.2),
  })
  .map((options) => sequentialHistory(options));

describe('a correct store', () => {
  it('has linearizable histories', async () => {
    let operations = 0;
    const property = fc.property(correctHistory, (history) => {
      operations += history.length;
      return checkHistory(history).isLinearizable;
    });
    await fc.assert(property, { numRuns: 60 * scale });
    expect(operations).toBeGreaterThan(4000 * scale);
  });

  it('with a changed read: finds a value that was never written', async () => {
    let changes = 0;
    await fc.assert(
      fc.property(correctHistory, fc.nat(), (operations, at) => {
        const read = reads(operations)[at % Math.max(1, reads(operations).length)];
        if (read === undefined) return true;
        changes += 1;
        const { failures } = checkHistory(changeRead(operations, read, 'never written'));
        return failures.length === 1 && failures[0]?.key === read.key;
      }),
      { numRuns: 60 * scale },
    );
    expect(changes).toBeGreaterThan(40 * scale);
  });

  it('with a changed read: finds a later or an overwritten value', async () => {
    let changes = 0;
    await fc.assert(
      fc.property(fc.integer(), fc.nat(), (seed, at) => {
        const options = { seed, operations: 120, clients: 4, keys: 1, values: Infinity };
        const operations = sequentialHistory({ ...options, unknown: 0 });
        const read = reads(operations)[at % Math.max(1, reads(operations).length)];
        if (read === undefined) return true;
        const puts = operations.filter((each) => each.op === 'put');
        const future = puts.find((each) => each.call > (read.return ?? 0));
        const overwriter = puts.filter((each) => (each.return ?? 0) < read.call).at(-1);
        const old = puts.find((each) => (each.return ?? 0) < (overwriter?.call ?? 0));
        for (const { value } of [future, old].filter((each) => each !== undefined)) {
          changes += 1;
          if (checkHistory(changeRead(operations, read, value ?? null)).isLinearizable)
            return false;
        }
        return true;
      }),
      { numRuns: 30 * scale },
    );
    expect(changes).toBeGreaterThan(30 * scale);
  });
});

describe('20,000 operations of 20 clients on 10 keys', () => {
  const sizes = { operations: 20_000, clients: 20, keys: 10 };
  it.each([
    // Each case takes less than a second on an idle machine.
    ['all known, each value once', { values: Infinity, unknown: 0 }],
    ['a tenth unknown, each value once', { values: Infinity, unknown: 0.1 }],
    ['all known, 50 values', { values: 50, unknown: 0 }],
    ['one of a hundred unknown, 50 values', { values: 50, unknown: 0.01 }],
  ])('are checked within seconds: %s', (_, options) => {
    const operations = sequentialHistory({ seed: 1, ...sizes, ...options });
    expect(operations.length).toBeGreaterThan(19_000);
    expect(checkHistory(operations).isLinearizable).toBe(true);
    const read = reads(operations)[Math.floor(reads(operations).length * 0.7)] as Operation;
    const { failures } = checkHistory(changeRead(operations, read, 'never written'));
    expect(failures).toHaveLength(1);
    expect(failures[0]?.window).toHaveLength(1);
  });

  it('a stale read is reported with the operations that contradict it', () => {
    const operations = sequentialHistory({ seed: 2, ...sizes, values: Infinity, unknown: 0.01 });
    const later = reads(operations).filter((each) => each.call > 14_000);
    const read = later.find((each) => each.result !== null) as Operation;
    const before = reads(operations).find(
      (each) => each.key === read.key && each.result !== null && (each.return ?? 0) < 5000,
    ) as Operation;
    const { failures } = checkHistory(changeRead(operations, read, before.result ?? null));
    expect(failures).toHaveLength(1);
    expect(failures[0]?.window.length).toBeLessThanOrEqual(4);
    expect(failures[0]?.window.at(-1)?.result).toBe(before.result);
  });
});
