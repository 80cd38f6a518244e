/** A preview leaves out heartbeats, and must show the same history as the whole run. */
import { expect, it } from 'vitest';
import type { Run } from '../../adapters/lab/run/history.js';
import type { Plan, Rule, Step, StepType } from '../../adapters/lab/run/plan.js';
import { withSteps } from '../../adapters/lab/run/plan.js';
import { preview, run } from '../../adapters/lab/run/run.js';
import { Random } from '../../adapters/testing/simulation/faults.js';
import { latest, nodesAt, sentBetween } from '../../adapters/views/history.js';
import { kinds } from '../../adapters/views/message-kinds.js';

const until = 20_000;
/** Seed 204 breaks a rule. With seed 417, something happens while heartbeats are left out. */
const rareSeeds = [204, 417];
const types: readonly StepType[] = [
  ...(['write', 'write', 'write', 'read', 'kill', 'start', 'start', 'pause', 'resume'] as const),
  ...(['cut', 'heal', 'slowDisk', 'timeOut', 'transfer', 'add', 'remove', 'snapshot'] as const),
];
const rules: readonly Rule[] = ['majority', 'vote', 'disk', 'log', 'term', 'read'];

/** Steps of all types, some close together, some with seconds between them. */
function randomPlan(seed: number): Plan {
  const random = new Random(seed);
  const nodes = random.between(1, 7);
  const ids = Array.from({ length: nodes }, (_, at) => `n${at + 1}`);
  const node = (): string => random.pick(ids) ?? '';
  const steps: Step[] = [];
  for (let at = 300; at < until; at += random.below(random.oneOf(100, 1000, 3000))) {
    const type = random.pick(types) ?? 'write';
    const group = ids.filter(() => random.chance(0.4));
    const others = ids.filter((id) => !group.includes(id) && random.chance(0.8));
    if (type === 'cut' && group.length * others.length === 0) continue;
    const on = { cut: `${group.join(' ')} | ${others.join(' ')}`, heal: '' }[type as string];
    const value = type === 'slowDisk' ? random.oneOf(0, 80, 300, 900, 2000) : at;
    steps.push({ at, type, on: on ?? node(), key: 'x', value: String(value) });
    if (type === 'pause') steps.push({ ...steps.at(-1), at: at + 500, type: 'resume' } as Step);
  }
  const broken = rules.filter(() => random.chance(0.04));
  return withSteps({ seed, nodes, until, broken, steps: [] }, steps);
}

/** All that the page can show at a moment. */
function shownAt(history: Run, at: number): string {
  const { views, events, requests, violations, messages, timers } = history;
  const near = sentBetween(history, at - 100, at + 100);
  const rare = messages.filter(({ summary }) => !kinds[summary.kind].isRoutine);
  const running = nodesAt(history, at)
    .filter(({ view }) => view.state === 'up' && view.role !== 'leader')
    .map(({ id }) => latest(timers.get(id) ?? [], at));
  // No view shows the round of a message. The last cell of a log stands for the whole log.
  const shown = (key: string, value: unknown): unknown =>
    key === 'round' ? undefined : key === 'log' ? (value as unknown[]).at(-1) : value;
  return JSON.stringify([events, requests, violations, [...views], near, rare, running], shown, 1);
}

it('shows what the whole run shows', () => {
  for (const seed of [...Array.from({ length: 50 }, (_, count) => count + 1), ...rareSeeds]) {
    const [plan, at] = [randomPlan(seed), new Random(-seed).below(until)];
    const short = preview(plan, { from: at - 100, to: at + 100 });
    expect(shownAt(short, at), `seed ${seed}`).toBe(shownAt(run(plan), at));
  }
});

it.each([
  ['majority', 1],
  ['majority', 1233],
  ['majority', 1304],
  ['vote', 11],
  ['vote', 877],
  ['log', 181],
] as const)('shows what the whole run shows if the rule %s is broken', (rule, seed) => {
  const plan = { ...randomPlan(seed), broken: [rule] };
  expect(shownAt(preview(plan, { from: 0, to: 100 }), 0)).toBe(shownAt(run(plan), 0));
});

/** A minute with 7 nodes. All steps are on n1. */
function planOf(...list: readonly [at: number, type: StepType][]): Plan {
  const steps = list.map(([at, type]) => ({ at, type, on: 'n1', key: 'x', value: '1' }));
  return { seed: 1, nodes: 7, until: 60_000, broken: [], steps };
}

it('shows every answer of a node that resumes after a long pause', () => {
  const plan = planOf([5000, 'pause'], [9000, 'resume']);
  expect(shownAt(preview(plan, { from: 8900, to: 9100 }), 9000)).toBe(shownAt(run(plan), 9000));
});

it.each([
  ['writes', planOf([5000, 'write'], [6030, 'write'], [7045, 'write'])],
  ['a pause until the end', planOf([5000, 'pause'])],
])('leaves out most messages of a run with %s', (_, plan) => {
  const short = preview(plan, { from: 30_000, to: 30_200 });
  expect(short.messages.length).toBeLessThan(run(plan).messages.length / 20);
});

it('leaves out heartbeats during ignored pre-votes, even if a rule is broken', () => {
  // n1 is connected only to n2, so it sends pre-votes until the end.
  const steps = [{ at: 5000, type: 'cut', on: 'n1 | n3 n4 n5 n6 n7', value: '' }] as const;
  const plan: Plan = { ...planOf(), broken: ['read'], steps };
  const short = preview(plan, { from: 30_000, to: 30_200 });
  expect(sentBetween(short, 59_000, 60_000)[0]?.summary.kind).toBe('preVoteCall');
  expect(short.messages.length).toBeLessThan(run(plan).messages.length / 4);
});

it('leaves out the last round before a write, unless it is still in flight', () => {
  const rounds = Array.from({ length: 6 }, (_, count) => {
    const at = 5000 + 10 * count;
    const { messages } = preview(planOf([at, 'write']), { from: 30_000, to: 30_200 });
    return sentBetween({ messages }, 2000, at - 1).length;
  });
  expect(Math.min(...rounds)).toBe(0);
});

it('falls back to the whole run if something happens while heartbeats are left out', () => {
  expect(preview(randomPlan(417), { from: 0, to: 100 }).detailedPeriod).toBeUndefined();
});
