/**
 * A plan: all that decides a run. It is small plain data, so that it fits in a link and in a test.
 */

/** What a user does to the cluster. */
export type StepType =
  | 'write'
  | 'read'
  | 'kill'
  | 'start'
  | 'pause'
  | 'resume'
  | 'cut'
  | 'heal'
  | 'slowDisk'
  | 'timeOut'
  | 'transfer'
  | 'add'
  | 'remove'
  | 'snapshot';

export interface Operation {
  readonly type: StepType;
  /** A node, such as `n1`, or groups of nodes, such as `n1 n2 | n3`. */
  readonly on: string;
  /** Only `write` and `read` have a key. */
  readonly key?: string;
  /** `write`: the new value. `slowDisk`: milliseconds. Else empty. */
  readonly value: string;
}

/** A write as the logs have it, and as sentences name it. */
export const commandOf = ({ key, value }: Pick<Operation, 'key' | 'value'>): string =>
  `${key} = ${value}`;

export function writeOf(command: string): { readonly key: string; readonly value: string } {
  const end = command.indexOf(' = ');
  return { key: command.slice(0, end), value: command.slice(end + ' = '.length) };
}

export interface Step extends Operation {
  /** Milliseconds of virtual time. */
  readonly at: number;
}

/** A rule of Raft that a run can leave out. `rules.ts` describes them. */
export type Rule = 'majority' | 'vote' | 'disk' | 'log' | 'term' | 'read';

export interface Plan {
  /** Decides all delays and election timeouts. */
  readonly seed: number;
  /** The initial voters: n1, n2 … */
  readonly nodes: number;
  /** The end of the run, in milliseconds of virtual time. */
  readonly until: number;
  /** In the order of time. */
  readonly steps: readonly Step[];
  /** The rules that the nodes break. */
  readonly broken: readonly Rule[];
}

export const limits = { nodes: 7, untilMs: 120_000, steps: 200, valueLength: 12 };

/** The ids of the initial voters, and of the nodes that steps add or start. */
export function nodesOf({ nodes, steps }: Pick<Plan, 'nodes' | 'steps'>): string[] {
  const ids = new Set(Array.from({ length: nodes }, (_, at) => `n${at + 1}`));
  for (const { type, on } of steps) if (type === 'add') ids.add(on);
  return [...ids].sort();
}

/** A link between two nodes, in either direction. */
export function linkOf(a: string, b: string): string {
  return a < b ? `${a}-${b}` : `${b}-${a}`;
}

/** The groups of `n1 n2 | n3`, the smallest first. */
export function groupsOf(groups: string): string[][] {
  const parts = groups.split(' | ').map((part) => part.split(' '));
  return parts.sort((a, b) => a.length - b.length);
}

/** The links between different groups of `n1 n2 | n3`. */
export function linksBetween(groups: string): string[] {
  const parts = groupsOf(groups);
  return parts.flatMap((part, at) =>
    part.flatMap((a) =>
      parts
        .slice(at + 1)
        .flat()
        .map((b) => linkOf(a, b)),
    ),
  );
}

/** Applies a step to the set of cut links. `heal` without groups heals all. */
export function cutOrHeal(cut: Set<string>, { type, on }: Operation): void {
  if (type === 'cut') for (const link of linksBetween(on)) cut.add(link);
  if (type === 'heal' && on === '') cut.clear();
  if (type === 'heal') for (const link of linksBetween(on)) cut.delete(link);
}

/** The links that are cut at a moment. */
export function cutsAt({ steps }: Plan, at: number): Set<string> {
  const cut = new Set<string>();
  for (const step of steps) if (step.at <= at) cutOrHeal(cut, step);
  return cut;
}

/** Puts the steps in the order of time. */
export function withSteps(plan: Plan, steps: readonly Step[]): Plan {
  return { ...plan, steps: [...steps].sort((a, b) => a.at - b.at) };
}

/**
 * Leaves out the steps after the end, and those for nodes that the plan does not have. Also removes
 * such nodes from cuts.
 */
export function withoutInvalidSteps(plan: Plan): Plan {
  const steps = plan.steps.filter(({ at }) => at <= plan.until);
  const ids = nodesOf({ ...plan, steps });
  const kept = steps.flatMap((step) => {
    if (step.type !== 'cut' && step.type !== 'heal') return ids.includes(step.on) ? step : [];
    if (step.on === '') return step;
    const groups = step.on
      .split(' | ')
      .map((group) => group.split(' ').filter((id) => ids.includes(id)))
      .filter((group) => group.length > 0);
    const on = groups.map((group) => group.join(' ')).join(' | ');
    return on === step.on ? step : groups.length > 1 ? { ...step, on } : [];
  });
  return withSteps(plan, kept);
}

export const keyPattern = /^[^\s=]{1,24}$/;
const groupsPattern = /^n[1-9]( n[1-9])*( \| n[1-9]( n[1-9])*)+$/;

/** The reason why a plan is invalid, or null. Plans come from links, which can contain anything. */
export function planFault(
  { seed, nodes, until, steps }: Plan,
  { valueLength } = limits,
): string | null {
  const isWithin = (value: number, least: number, most: number): boolean =>
    Number.isSafeInteger(value) && value >= least && value <= most;
  if (!isWithin(seed, 0, 2 ** 31)) return 'seed must be an integer from 0';
  if (!isWithin(nodes, 1, limits.nodes)) return `nodes must be from 1 to ${limits.nodes}`;
  if (!isWithin(until, 1, limits.untilMs)) return `until must be from 1 to ${limits.untilMs}`;
  if (steps.length > limits.steps) return `there must be at most ${limits.steps} steps`;
  const ids = nodesOf({ nodes, steps });
  for (const { at, type, on, key = '', value } of steps) {
    const where = `${type} at ${at}`;
    if (!isWithin(at, 0, until)) return `${where}: the time must be from 0 to ${until}`;
    const isLink = type === 'cut' || type === 'heal';
    const isKnown = isLink
      ? groupsPattern.test(on) || (type === 'heal' && on === '')
      : /^n[1-9]$/.test(on) && ids.includes(on);
    if (!isKnown) return `${where}: "${on}" is ${isLink ? 'no list of groups' : 'no node'}`;
    if ((type === 'write' || type === 'read') && !keyPattern.test(key)) {
      return `${where}: the key must have 1 to 24 characters, and no space or "="`;
    }
    if (value.length > valueLength) return `${where}: the value is too long`;
    if (type === 'slowDisk' && !isWithin(Number(value), 0, limits.untilMs)) {
      return `${where}: the duration must be from 0 to ${limits.untilMs}`;
    }
  }
  return null;
}
