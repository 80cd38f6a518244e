/** The program of the simulated nodes, in any version, and its clients. */
import type { Replica, VersionedReducer } from '../../adapters/server/replica.js';
import { RequestError } from '../../adapters/server/replica.js';
import type { Random } from '../../adapters/testing/simulation/faults.js';
import type { TrackedState } from '../../adapters/testing/simulation/invariants/operations.js';
import { OperationHistory } from '../../adapters/testing/simulation/invariants/operations.js';

type State = TrackedState<{ readonly version: number; readonly filler: readonly number[] }>;

/** A command is the id of its operation. */
export type Running = Replica<State, number, number>;

/** Fills three pieces of a snapshot. Two more have the addresses and the sessions. */
const filler = Array.from({ length: 20_000 }, (_, at) => at % 127);

export class Program {
  readonly operations: OperationHistory;
  /** Commands that were acknowledged under a request id of the client, with their results. */
  private readonly repeatable: (readonly [number, number])[] = [];
  private readonly checkedFillers = new WeakSet([filler]);

  constructor(
    private readonly random: Random,
    private readonly fail: (rule: string) => void,
  ) {
    this.operations = new OperationHistory(fail);
  }

  /** Each version gives other states and results. It has all versions before it. */
  reducer(node: string, version: number): VersionedReducer<State, number, number> {
    return {
      version,
      initialState: { inner: { version, filler }, count: 0, chain: 0 },
      reducer: ({ inner, count, chain: before }, id, at) => {
        this.check(node, inner, version);
        const chain = Math.imul(before ^ id, 0x9e3779b1) ^ version;
        const state = { inner, count: count + 1, chain };
        this.operations.onApplied(node, state, { id, at, chain, result: chain });
        return { state, result: chain };
      },
      migrate: (state: State) => ({
        ...state,
        inner: { ...state.inner, version: state.inner.version + 1 },
      }),
      ...(version > 1 && { previous: this.reducer(node, version - 1) }),
    };
  }

  /** Writes, reads, or repeats an earlier command. Never rejects. */
  async request(node: Running): Promise<void> {
    const kind = this.random.oneOf('write', 'write', 'write', 'read', 'repeat');
    await this[kind](node).catch(() => undefined);
  }

  /** Resolves with true if the command was acknowledged. */
  async write(node: Running): Promise<boolean> {
    const operation = this.operations.begin('write', node.id);
    const { id } = operation;
    const hasId = this.random.chance(0.2);
    try {
      const result = await node.dispatch(id, hasId ? { requestId: `${id}` } : {});
      this.operations.onWritten(operation, result);
      if (hasId) this.repeatable.push([id, result]);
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
    const [id, first] = this.random.pick(this.repeatable) ?? [];
    if (id === undefined) return;
    const result = await node.dispatch(id, { requestId: `${id}` });
    if (result !== first) this.fail(`(E12) command ${id} has another result when it is repeated`);
  }

  private check(node: string, inner: State['inner'], version: number): void {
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
