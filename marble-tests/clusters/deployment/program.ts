/** The program of the simulated nodes, in any version, and its requests. */
import { crc32 } from '../../../adapters/codec/checksum.js';
import { ReducerMachine } from '../../../adapters/node/reducer/machine.js';
import type { Replica, VersionedReducer } from '../../../adapters/node/reducer/replica.js';
import { RequestError } from '../../../adapters/node/reducer/replica.js';
import type { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import type { TrackedState } from '../../../adapters/tools/testing/invariants/operations.js';
import { History } from './history.js';
import type { RecipesCommand, RecipesState } from './recipes.js';
import { recipes } from './recipes.js';

export type State = TrackedState<{ readonly version: number; readonly filler: readonly number[] }> &
  RecipesState;

/** A number is the id of an operation. */
type Command = number | RecipesCommand;

export type Running = Replica<State, Command, unknown>;
export type Code = VersionedReducer<State, Command, unknown>;
type Sender = Pick<Running, 'id' | 'dispatch'>;

/** Fills three pieces of a snapshot. Two more have the addresses and the sessions. */
const filler = Array.from({ length: 20_000 }, (_, at) => at % 127);

/** Each version gives other states and results. It has all versions before it. */
export function codeOf(
  version: number,
  wrap: (reducer: Code['reducer'], version: number) => Code['reducer'] = (reducer) => reducer,
): Code {
  const reducer: Code['reducer'] = (state, command, at) => {
    if (typeof command !== 'number') {
      const outcome = recipes.reducer(state, command, at);
      return { ...outcome, state: { ...state, ...outcome.state } };
    }
    // The chain covers the recipes, so it shows any difference in their states.
    const rest = crc32(Buffer.from(JSON.stringify(recipes.migrate({ ...state }))));
    const chain = Math.imul(state.chain ^ command, 0x9e3779b1) ^ version ^ rest;
    return { state: { ...state, count: state.count + 1, chain }, result: chain };
  };
  return {
    version,
    initialState: { inner: { version, filler }, count: 0, chain: 0, ...recipes.initialState },
    reducer: wrap(reducer, version),
    migrate: (state: State) => ({
      ...state,
      inner: { ...state.inner, version: state.inner.version + 1 },
    }),
    ...(version > 1 && { previous: codeOf(version - 1, wrap) }),
  };
}

// A leader runs a command before it is committed, and may lose it. So a run of the reducer is
// checked when its node applies the outcome.
let checkLastRun: (() => void) | undefined;
const checks = new WeakMap<object, (() => void) | undefined>();
const machine = ReducerMachine.prototype;
const [evaluate, apply] = [Reflect.get(machine, 'evaluate'), Reflect.get(machine, 'apply')];

machine.evaluate = function (...given) {
  checkLastRun = undefined;
  const outcome = evaluate.apply(this, given);
  if ('applied' in outcome) checks.set(outcome.applied, checkLastRun);
  return outcome;
};

machine.apply = function (...given) {
  const applied = apply.apply(this, given);
  checks.get(applied)?.();
  return applied;
};

/** Checks the nodes and the clients of one history. */
export class Program {
  private readonly checkedFillers = new WeakSet([filler]);

  constructor(
    private readonly random: Random,
    private readonly fail: (rule: string) => void,
    readonly operations = new History(fail),
  ) {}

  /** For a new cluster that begins with at least `count` commands of this one. */
  branch(count: number): Program {
    return new Program(this.random, this.fail, this.operations.branch(count));
  }

  code(node: string, newest: number): Code {
    return codeOf(newest, (reducer, version) => (before, id, at) => {
      const { state, result } = reducer(before, id, at);
      checkLastRun = () => {
        this.check(node, before, version);
        if (typeof id === 'number')
          this.operations.onApplied(node, state, { id, at, chain: state.chain, result });
      };
      return { state, result };
    });
  }

  /** Writes, reads, or repeats an earlier command. Never rejects. */
  async request(node: Running): Promise<void> {
    const kind = this.random.oneOf('write', 'write', 'write', 'read', 'repeat');
    await this[kind](node).catch(() => undefined);
  }

  /** Resolves with true if the command was acknowledged. */
  async write(node: Sender): Promise<boolean> {
    const operation = this.operations.begin('write', node.id);
    const { id } = operation;
    const hasId = this.random.chance(0.2);
    try {
      const result = await node.dispatch(id, hasId ? { requestId: `${id}` } : {});
      this.operations.onWritten(operation, result);
      if (hasId) this.operations.repeatable.push([id, result]);
    } catch (error) {
      const outcome = error instanceof RequestError ? error.outcome : 'failed';
      if (outcome === 'failed') this.fail(`command ${id} fails with ${String(error)}`);
      this.operations.end(operation, outcome);
    }
    return operation.outcome === 'done';
  }

  private async read(node: Running): Promise<void> {
    const operation = this.operations.begin('read', node.id);
    this.operations.onRead(operation, await node.read((state) => state));
  }

  private async repeat(node: Running): Promise<void> {
    const [id, first] = this.random.pick(this.operations.repeatable) ?? [];
    if (id === undefined) return;
    const result = await node.dispatch(id, { requestId: `${id}` });
    if (result !== first) this.fail(`(E12) command ${id} has another result when it is repeated`);
  }

  private check(node: string, state: State, version: number): void {
    const { inner } = state;
    if (!this.operations.has(state)) this.fail(`${node} has a state of another history`);
    if (inner.version !== version) {
      this.fail(`${node} applies version ${version} to a state of version ${inner.version}`);
    }
    const own = inner.filler as number[];
    if (this.checkedFillers.has(own)) return;
    this.checkedFillers.add(own);
    const isWhole = own.length === filler.length && own.every((each, at) => each === filler[at]);
    if (!isWhole) this.fail(`(C12) ${node} has loaded a damaged state`);
  }
}
