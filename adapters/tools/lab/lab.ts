/**
 * Runs of the lab in tests. The page `rxraft lab` writes such tests: "Copy as test".
 *
 *     const run = lab({ seed: 1, nodes: 3, until: 900 }, {
 *       300: write('n1', 'x', 5),
 *       400: kill('n1'),
 *     });
 *     expect(run.confirmed).toEqual(['x = 5']);
 */
import type { Run } from './run/history.js';
import type { Operation, Plan, StepType } from './run/plan.js';
import { limits, planFault, withSteps } from './run/plan.js';
import { run } from './run/run.js';

export interface LabOptions extends Pick<Plan, 'seed' | 'nodes' | 'until'> {
  /** Rules of Raft that the nodes break. Default: none. */
  readonly broken?: Plan['broken'];
}

/** A state machine of your own. Each key has its own state. Commands and states must be JSON. */
export interface LabReducer<State, Command> {
  /** Gets the value of `write`. A text that is valid JSON arrives as its value. */
  readonly reducer: (state: State, command: Command) => { readonly state: State };
  readonly initialState: State;
}

/** What happens to the cluster, by milliseconds of virtual time. */
export type LabSteps = Readonly<Record<number, Operation | readonly Operation[]>>;

/**
 * Runs the cluster. Throws a RangeError that names an invalid part. With a reducer, the results of
 * reads are the state of their key as JSON.
 *
 * @example
 * ```ts
 * import { kill, lab, write } from 'rxraft/testing';
 *
 * const steps = { 300: write('n1', 'x', 5), 400: kill('n1') };
 * const run = lab({ seed: 1, nodes: 3, until: 900 }, steps);
 * console.log(run.confirmed); // ['x = 5']
 * ```
 */
export function lab<State, Command>(
  options: LabOptions & Partial<LabReducer<State, Command>>,
  steps: LabSteps = {},
): Run {
  const { reducer, initialState, ...others } = options;
  if (reducer === undefined) return run(planOf(others, steps));
  return run(planOf(others, steps, { ...limits, valueLength: Infinity }), {
    initialState: JSON.stringify(initialState),
    apply: (state, command) => {
      const next = reducer(JSON.parse(state) as State, valueOf(command) as Command);
      return JSON.stringify(next.state);
    },
  });
}

function valueOf(command: string): unknown {
  try {
    return JSON.parse(command);
  } catch {
    return command;
  }
}

export function planOf(options: LabOptions, steps: LabSteps, within = limits): Plan {
  const list = Object.entries(steps).flatMap(([at, operations]) =>
    [operations].flat().map((operation) => ({ at: Number(at), ...operation })),
  );
  const plan = withSteps({ broken: [], ...options, steps: [] }, list);
  const fault = planFault(plan, within);
  if (fault !== null) throw new RangeError(fault);
  return plan;
}

const operation =
  (type: StepType) =>
  (on: string): Operation => ({ type, on, value: '' });

/**
 * A client writes a value, or sends it as a command to your reducer. It is connected to this node,
 * which may send it on to the leader.
 */
export const write = (on: string, key: string, value: unknown): Operation => ({
  type: 'write',
  on,
  key,
  value: typeof value === 'string' ? value : JSON.stringify(value),
});
/** A client reads a key. */
export const read = (on: string, key: string): Operation => ({ type: 'read', on, key, value: '' });
/** The node loses its memory and keeps its disk. */
export const kill = operation('kill');
export const start = operation('start');
/** The process stops and keeps its memory, as with SIGSTOP. */
export const pause = operation('pause');
export const resume = operation('resume');
/** Cuts all links between groups: `cut('n1 n2 | n3')`. */
export const cut = operation('cut');
/** Heals the links between groups, or all links. */
export const heal = (on = ''): Operation => ({ type: 'heal', on, value: '' });
/** From now on each write to the disk takes this time. 0: the normal time. */
export const slowDisk = (on: string, ms: number): Operation => ({
  type: 'slowDisk',
  on,
  value: String(ms),
});
/** Lets the election timer of a node elapse now. */
export const timeOut = operation('timeOut');
/** The leader hands over to this node. */
export const transfer = operation('transfer');
/** Starts a new node, and makes it a member. */
export const add = operation('add');
export const remove = operation('remove');
export const snapshot = operation('snapshot');
