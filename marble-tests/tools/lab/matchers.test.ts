/** The matchers for runs of the lab: what they find, and what their errors show. */
import { describe, expect, it } from 'vitest';
import {
  cut,
  kill,
  lab,
  pause,
  read,
  resume,
  start,
  write,
} from '../../../adapters/tools/lab/lab.js';
import { placeOf } from '../../../adapters/tools/lab/link.js';
import type { LabMatchers } from '../../../adapters/tools/lab/matchers.js';
import { labMatchers } from '../../../adapters/tools/lab/matchers.js';
import type { Run } from '../../../adapters/tools/lab/run/history.js';
import type { Rule } from '../../../adapters/tools/lab/run/plan.js';

expect.extend(labMatchers);

type Expected = LabMatchers & { readonly not: LabMatchers };
const expectRun = (run: Run): Expected => expect(run) as unknown as Expected;

describe('a run', () => {
  const run = lab(
    { seed: 1, nodes: 3, until: 3000 },
    { 1000: write('n1', 'x', 5), 1500: read('n2', 'x') },
  );
  const leader = run.nodes.find((id) => run.views.get(id)?.at(-1)?.role === 'leader') ?? '';

  it('of nodes that keep all rules passes', () => {
    expectRun(run).toBeLinearizable();
    expectRun(run).toAgree();
    expectRun(run).toLead(leader);
    expectRun(run).not.toLead(leader, { at: 0 });
  });

  it('may read x before the first write', () => {
    expectRun(lab({ seed: 1, nodes: 3, until: 900 }, { 500: read('n1', 'x') })).toBeLinearizable();
  });

  it('that fails is shown as diagrams, with the command that opens it', () => {
    const failing = (): void => expectRun(run).toLead(leader, { at: 0 });
    expect(failing).toThrow(/^n\d is \w+ at 0 ms\n\nn1 {2}[-FCLc]+\nn2 /);
    expect(failing).toThrow("npx rxraft lab '#1;1.3.3000.0.0;1000w1=5;1500r2'");
  });

  /** The first run in which nodes that break a rule fail the matcher. */
  function firstFailure(rule: Rule, matcher: 'toAgree' | 'toBeLinearizable'): string {
    for (let seed = 1; seed <= 300; seed += 1) {
      const broken: Run = lab(
        { seed, nodes: 5, until: 4000, broken: [rule] },
        {
          1000: write('n1', 'x', 1),
          1200: cut('n1 n2 | n3 n4 n5'),
          1300: [write('n1', 'x', 2), write('n4', 'x', 3)],
          2500: write('n5', 'x', 4),
          3000: [read('n1', 'x'), read('n2', 'x')],
          3500: read('n4', 'x'),
        },
      );
      const { pass, message } = labMatchers[matcher](broken);
      if (!pass) return message();
    }
    return '';
  }

  it('of nodes that need no majority has other entries, and other reads', () => {
    expect(firstFailure('majority', 'toAgree')).toMatch(
      /^The copies differ for good: entry \d+ is .* on n\d, and .* on n\d\.\n/,
    );
    expect(firstFailure('majority', 'toBeLinearizable')).toMatch(/^no order explains/);
  });

  it('does not agree, even if the nodes with other entries have restarted since', () => {
    const restarts = ['n2', 'n4'].flatMap((id) => [kill(id), start(id)]);
    const split = lab(
      { seed: 62, nodes: 5, until: 1000, broken: ['majority'] },
      { 450: cut('n1 n3 n5 | n2 n4'), 550: write('n2', 'x', 7), 990: restarts },
    );
    expectRun(split).not.toAgree();
  });
});

const counter = {
  initialState: 0,
  reducer: (sum: number, { increment }: { increment: number }) => ({ state: sum + increment }),
};

describe.each([
  ['values', {}, 1],
  ['a reducer', counter, { increment: 1 }],
])('with %s', (_, own, value) => {
  const options = { seed: 62, nodes: 5, until: 1500, ...own };

  it.each([
    ['y', false],
    ['x', true],
  ])('a former leader has missed a write of y, and answers a read of %s', (key, isRight) => {
    const run = lab(
      { ...options, broken: ['read'] },
      {
        300: write('n2', 'x', value),
        450: [cut('n2 | n1 n3 n4 n5'), pause('n2')],
        900: write('n1', 'y', value),
        1200: [read('n2', key), resume('n2')],
      },
    );
    const { pass, message } = labMatchers.toBeLinearizable(run);
    expect([pass, run.violations.length === 0]).toEqual([isRight, isRight]);
    expect(placeOf(/'(#.*)'$/.exec(message())?.[1] ?? '')?.plan.steps).toHaveLength(6);
  });

  it('a write with an unknown outcome may take effect', () => {
    const run = lab(options, {
      400: write('n2', 'y', value),
      405: kill('n2'),
      1000: read('n1', 'y'),
    });
    expect(run.requests).toMatchObject([{ outcome: 'unknown' }, { value: '1' }]);
    expectRun(run).toBeLinearizable();
  });
});
