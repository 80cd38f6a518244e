/** Finds a run in which a broken rule does harm, and makes it short. */
import { Random } from '../testing/simulation/faults.js';
import type { Operation, Plan, Rule, Step } from './run/plan.js';
import { withSteps } from './run/plan.js';
import { run } from './run/run.js';
import { scenes } from './scenes.js';

const untilMs = 2600;

/** Tries one seed, for the rules that a plan breaks. Null: nothing went wrong. */
export function harmOf(plan: Plan, seed: number): Plan | null {
  const random = new Random(seed);
  const lessons = plan.broken.flatMap((rule) => scenes[sceneOf[rule] - 1]?.plan ?? []);
  const known = random.chance(0.5) ? random.pick([plan, ...lessons]) : undefined;
  const attempt = known === undefined ? randomPlan(seed, random) : variationOf(known, random, seed);
  const broken = { ...attempt, broken: plan.broken };
  return isHarmful(broken) ? shorten(broken) : null;
}

/** The scene of the course that shows what a rule is for. */
const sceneOf: { readonly [R in Rule]: number } = {
  majority: 4,
  vote: 6,
  disk: 3,
  log: 4,
  term: 5,
  read: 4,
};

/** The same steps, a little earlier or later, and with other delays. */
function variationOf(plan: Plan, random: Random, seed: number): Plan {
  const steps = plan.steps.map((step) => {
    const at = Math.max(0, Math.min(plan.until, step.at + random.between(-20, 20)));
    return { ...step, at };
  });
  return withSteps({ ...plan, seed }, steps);
}

function isHarmful(plan: Plan): boolean {
  return run(plan).violations.length > 0;
}

/** Writes, reads and faults at random moments. */
function randomPlan(seed: number, random: Random): Plan {
  const nodes = random.oneOf(3, 5, 5);
  const ids = Array.from({ length: nodes }, (_, at) => `n${at + 1}`);
  const steps: Step[] = [];
  let value = 0;
  for (let at = 250; at < untilMs - 300; at += random.between(5, 240)) {
    for (const operation of operations(random, ids, () => String((value += 1)))) {
      steps.push({ at, ...operation });
    }
  }
  return withSteps({ seed, nodes, until: untilMs, broken: [], steps: [] }, steps);
}

function operations(
  random: Random,
  ids: readonly string[],
  nextValue: () => string,
): readonly Operation[] {
  const on = random.pick(ids) ?? '';
  const group = ids.filter(() => random.chance(0.5));
  const others = ids.filter((id) => !group.includes(id));
  const isCut = group.length > 0 && others.length > 0;
  const groups = `${group.join(' ')} | ${others.join(' ')}`;
  const start = ids.map((id): Operation => ({ type: 'start', on: id, value: '' }));
  return random.oneOf<readonly Operation[]>(
    [{ type: 'write', on, key: 'x', value: nextValue() }],
    [{ type: 'write', on, key: 'x', value: nextValue() }],
    [{ type: 'read', on, key: 'x', value: '' }],
    [{ type: 'kill', on, value: '' }],
    group.map((id) => ({ type: 'kill', on: id, value: '' })),
    start,
    // A power cut: all restart at once, without what was not on disk.
    [...ids.map((id): Operation => ({ type: 'kill', on: id, value: '' })), ...start],
    [{ type: 'timeOut', on, value: '' }],
    isCut ? [{ type: 'cut', on: groups, value: '' }] : [],
    [{ type: 'heal', on: '', value: '' }],
    [{ type: 'slowDisk', on, value: random.oneOf('0', '80', '300') }],
  );
}

/** Leaves out all steps that the harm does not need, and the time after it. */
function shorten(plan: Plan): Plan {
  let best = plan;
  for (let size = plan.steps.length >> 1; size >= 1; size = size === 1 ? 0 : (size + 1) >> 1) {
    for (let from = 0; from < best.steps.length;) {
      const steps = best.steps.filter((_, at) => at < from || at >= from + size);
      if (isHarmful({ ...best, steps })) best = { ...best, steps };
      else from += size;
    }
  }
  const harm = run(best).events.find(({ mark }) => mark === 'violation')?.at ?? best.until;
  const until = Math.min(best.until, Math.ceil((harm + 60) / 20) * 20);
  return { ...best, until, steps: best.steps.filter(({ at }) => at <= until) };
}
