/**
 * Matchers for the runs of `lab`. A failure shows the run as marble diagrams, and how to open it in
 * the page.
 *
 *     expect.extend(labMatchers);
 *     expect(run).toLead('n1', { at: 700 });
 */
import { checkHistory, describeFailure } from '../testing/linearizability/checker.js';
import type { Operation } from '../testing/linearizability/history.js';
import { marbles } from './as-test.js';
import { linkTo } from './link.js';
import { isDisagreement } from './run/checks.js';
import type { Run } from './run/history.js';
import { latest } from '../../node/views/internal.js';
import { limits } from './run/plan.js';
import { lastValue } from './run/state-machine.js';

/** For TypeScript: `declare module 'vitest' { interface Matchers extends LabMatchers {} }`. */
export interface LabMatchers {
  /** For each key, an order of its reads and writes explains what the clients were told. */
  toBeLinearizable: () => void;
  /** No two nodes have applied different entries at one index, at any time of the run. */
  toAgree: () => void;
  /** The node leads at this moment, in milliseconds. Default: the end of the run. */
  toLead: (id: string, moment?: { readonly at: number }) => void;
}

interface Outcome {
  readonly pass: boolean;
  readonly message: () => string;
}

/**
 * Matchers for `expect.extend`, which check a run of `lab`.
 *
 * @example
 * ```ts
 * import { expect, it } from 'vitest';
 * import { cut, heal, lab, labMatchers, read, write, type LabMatchers } from 'rxraft/testing';
 *
 * declare module 'vitest' {
 *   interface Matchers extends LabMatchers {}
 * }
 * expect.extend(labMatchers);
 *
 * it('a leader without a majority does no harm', () => {
 *   const run = lab({ seed: 1, nodes: 5, until: 4000 }, {
 *     1000: write('n1', 'x', 1),
 *     1200: cut('n1 n2 | n3 n4 n5'),
 *     1300: [write('n1', 'x', 2), write('n4', 'x', 3)],
 *     3000: [heal(), read('n2', 'x')],
 *   });
 *   expect(run).toBeLinearizable();
 *   expect(run).toAgree();
 * });
 * ```
 */
export const labMatchers = {
  toBeLinearizable: (run: Run): Outcome => {
    const { failures } = checkHistory(operationsOf(run));
    return outcomeOf(run, failures.length === 0, () => failures.map(describeFailure).join('\n'));
  },
  toAgree: (run: Run): Outcome => {
    const fault = run.violations.find(isDisagreement);
    return outcomeOf(run, fault === undefined, () => fault ?? 'all nodes have applied the same');
  },
  toLead: (run: Run, id: string, { at } = { at: run.plan.until }): Outcome => {
    const { role, state } = latest(run.views.get(id) ?? [], at) ?? {};
    const is = state === 'up' ? role : state;
    const text = (): string => `${id} is ${is ?? 'unknown'} at ${at} ms`;
    return outcomeOf(run, is === 'leader', text, at);
  },
};

function outcomeOf(run: Run, pass: boolean, text: () => string, at = run.plan.until): Outcome {
  // A link has no reducer. The run is the same without it, except for the states.
  const steps = run.plan.steps.map((step, number) =>
    step.value.length > limits.valueLength ? { ...step, value: `step ${number + 1}` } : step,
  );
  const link = linkTo({ plan: { ...run.plan, steps }, at, scene: 0 });
  const message = (): string =>
    [text(), '', ...marbles(run), '', `npx rxraft lab '${link}'`].join('\n');
  return { pass, message };
}

/** A command for a reducer counts as a compare-and-set, from the state before to the one after. */
function operationsOf({ requests, initialState }: Run): Operation[] {
  const first = {
    client: 'initial state',
    call: -2,
    return: -1,
    outcome: 'ok',
    op: 'put',
  } as const;
  const keys = [...new Set(requests.map(({ key }) => key))];
  return [
    ...keys.map((key) => ({ ...first, key, value: initialState ?? lastValue.initialState })),
    ...requests.flatMap(
      ({ type, at, endedAt, key, value, change, outcome }, client): Operation[] => {
        const isDone = outcome === 'done';
        const told = {
          client,
          key,
          call: at,
          return: isDone ? endedAt : null,
          outcome: isDone ? 'ok' : 'unknown',
        } as const;
        if (type === 'read') return [{ ...told, op: 'get', result: value }];
        if (initialState === null) return [{ ...told, op: 'put', value }];
        if (change === undefined) return [];
        return [{ ...told, op: 'cas', expected: change.before, value: change.after }];
      },
    ),
  ];
}
