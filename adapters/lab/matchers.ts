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
import type { LogCell, NodeView } from '../views/history.js';
import type { ClientRequest, Run } from './run/history.js';
import { latest } from '../views/history.js';
import { lastValue } from './run/node.js';

/** For TypeScript: `declare module 'vitest' { interface Matchers<T> extends LabMatchers {} }`. */
export interface LabMatchers {
  /** An order of all reads and writes explains what the clients were told. */
  toBeLinearizable: () => void;
  /** No two nodes have committed different entries at one index. */
  toAgree: () => void;
  /** The node leads at this moment, in milliseconds. Default: the end of the run. */
  toLead: (id: string, moment?: { readonly at: number }) => void;
}

interface Outcome {
  readonly pass: boolean;
  readonly message: () => string;
}

export const labMatchers = {
  toBeLinearizable: (run: Run): Outcome => {
    if (run.hasReducer) {
      const hint = 'compare run.requests instead; run.violations has stale reads';
      throw new TypeError(`toBeLinearizable knows only the value x, not a reducer: ${hint}`);
    }
    const { failures } = checkHistory(run.requests.map(operationOf));
    return outcomeOf(run, failures.length === 0, () => failures.map(describeFailure).join('\n'));
  },
  toAgree: (run: Run): Outcome => {
    const fault = disagreement(run);
    return outcomeOf(run, fault === null, () => fault ?? 'all nodes have committed the same');
  },
  toLead: (run: Run, id: string, { at } = { at: run.plan.until }): Outcome => {
    const { role, state } = latest(run.views.get(id) ?? [], at) ?? {};
    const is = state === 'up' ? role : state;
    const text = (): string => `${id} is ${is ?? 'unknown'} at ${at} ms`;
    return outcomeOf(run, is === 'leader', text, at);
  },
};

function outcomeOf(run: Run, pass: boolean, text: () => string, at = run.plan.until): Outcome {
  const link = run.hasReducer ? [] : ['', `npx rxraft lab '${linkTo({ ...run, at, scene: 0 })}'`];
  const message = (): string => [text(), '', ...marbles(run), ...link].join('\n');
  return { pass, message };
}

function operationOf(request: ClientRequest, client: number): Operation {
  const { type, at: call, endedAt, outcome, value } = request;
  const known = { client, key: 'x', call, return: endedAt } as const;
  const told = { ...known, outcome: outcome === 'done' ? 'ok' : 'unknown' } as const;
  if (type === 'write') return { ...told, op: 'put', value };
  return { ...told, op: 'get', result: value === lastValue.initialState ? null : value };
}

function disagreement({ views }: Run): string | null {
  const committed = new Map<number, readonly [id: string, cell: LogCell]>();
  for (const [id, list] of views) {
    for (const [index, cell] of cellsOf(list.at(-1))) {
      const [other, known] = committed.get(index) ?? [id, cell];
      if (known.term !== cell.term || known.text !== cell.text) {
        const texts = [known, cell].map(({ term, text }) => `"${text}" of term ${term}`);
        return `entry ${index} is ${texts[0]} on ${other}, and ${texts[1]} on ${id}`;
      }
      committed.set(index, [other, known]);
    }
  }
  return null;
}

/** The committed entries, by index, except those that a snapshot has replaced. */
function cellsOf(view: NodeView | undefined): readonly (readonly [number, LogCell])[] {
  if (view === undefined) return [];
  const { log, snapshotIndex, commitIndex } = view;
  const cells = log.map((cell, at) => [snapshotIndex + at + 1, cell] as const);
  return cells.filter(([index]) => index <= commitIndex);
}
