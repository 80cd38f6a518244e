/** The commands that a busy program sends at one go are one request, with an outcome for each. */
import { asapScheduler, filter, firstValueFrom, observeOn, pipe } from 'rxjs';
import { assert, describe, expect, it, onTestFinished, vi } from 'vitest';
import { memoryNetwork } from '../../../adapters/network/memory-network.js';
import type {
  CustomReplicaOptions,
  RequestError,
} from '../../../adapters/node/reducer/custom-replica.js';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import type { NodeOptions } from '../../../adapters/node/replica/options.js';
import { ReplicaNode } from '../../../adapters/node/replica/replica-node.js';
import { memoryStore } from '../../../adapters/storage/memory-store.js';

type List = readonly number[];
type Options = Partial<CustomReplicaOptions<List, number, number> & Pick<NodeOptions, 'onRequest'>>;

const range = (length: number) => Array.from({ length }, (_, at) => at);

async function cluster(optionsOf: (id: string) => Options = () => ({})) {
  const ids = ['a', 'b', 'c'];
  const cut = new Set<string>();
  const network = memoryNetwork<Uint8Array, Uint8Array>({
    link: (from, to) =>
      pipe(
        observeOn(asapScheduler),
        filter(() => !cut.has(from) && !cut.has(to)),
      ),
  });
  const nodes = ids.map((id) =>
    customReplica<List, number, number>({
      id,
      initialVoters: ids,
      initialState: [],
      reducer: (list, number) => {
        if (number < 0) throw new RangeError('negative');
        return { state: [...list, number], result: list.length };
      },
      priority: id === 'a' ? 2 : 1,
      network: network.node(id),
      store: memoryStore<Uint8Array, Uint8Array>(),
      ...optionsOf(id),
    }),
  );
  for (const node of nodes) onTestFinished(() => node.stop());
  for (const node of nodes) {
    await firstValueFrom(node.status$.pipe(filter(({ leaderId }) => leaderId === 'a')));
    await node.read(() => null);
  }
  type Node = (typeof nodes)[0];
  const [a, b, c] = nodes as [Node, Node, Node];
  return { a, b, c, cut };
}

describe.each(['a', 'b'] as const)('a burst on %s, where a leads', (id) => {
  it('is one request behind its first command, and counts each command', async () => {
    const [begun, answered]: [number[], number[]] = [[], []];
    const onRequest: NodeOptions['onRequest'] = ({ type }, count = 1) => {
      if (type === 'dispatch') begun.push(count);
      return (_, each = 1) => {
        if (type === 'dispatch') answered.push(each);
      };
    };
    const { [id]: node } = await cluster(() => ({ onRequest }));
    expect(await Promise.all(range(600).map((each) => node.dispatch(each)))).toEqual(range(600));
    expect(begun).toEqual([1, 512, 87]);
    expect(answered.reduce((sum, count) => sum + count)).toBe(600);
    expect(answered.length).toBeLessThan(10);
  });

  it('gives each result only when the state of this node has its command', async () => {
    const { [id]: node } = await cluster();
    const seen = range(100).map(async (each) => {
      await node.dispatch(each);
      return node.state.includes(each);
    });
    expect(new Set(await Promise.all(seen))).toEqual(new Set([true]));
  });

  it('has an outcome for each command', async () => {
    const { [id]: node } = await cluster();
    const numbers = range(50).map((at) => (at % 7 === 3 ? -at : at));
    const names = numbers.map((each) => node.dispatch(each).then(() => 'ok', nameOf));
    expect(await Promise.all(names)).toEqual(numbers.map((n) => (n < 0 ? 'CommandFailed' : 'ok')));
    expect(node.state).toEqual(numbers.filter((each) => each >= 0));
  });

  it('keeps its place among commands with a requestId', async () => {
    const { [id]: node } = await cluster();
    const how = (each: number) => (each % 10 === 5 ? { requestId: `id-${each}` } : {});
    await Promise.all(range(50).map((each) => node.dispatch(each, how(each))));
    expect(node.state).toEqual(range(50));
  });

  it('waits in order for the room of the leader', async () => {
    const limits = { maxPending: 20 };
    const { [id]: node } = await cluster((each) => (each === 'a' ? { limits } : {}));
    const all = [];
    for (const round of range(3)) {
      all.push(...range(50).map((each) => node.dispatch(50 * round + each)));
      await Promise.resolve();
    }
    expect(await Promise.all(all)).toEqual(range(150));
    // The room is free again.
    await Promise.all(range(20).map((each) => node.dispatch(150 + each)));
    expect(node.state).toEqual(range(170));
  });

  it('has a true outcome for each command if the node stops at once', async () => {
    const { [id]: node, c } = await cluster();
    const outcomeOf = ({ outcome }: RequestError) => outcome;
    const ends = range(20).map((each) => node.dispatch(each).then(() => 'applied', outcomeOf));
    await node.stop();
    const outcomes = await Promise.all(ends);
    const list = await c.read((state) => state);
    const truths = range(20).map((each) => (list.includes(each) ? 'applied' : 'notApplied'));
    expect(outcomes.map((each, at) => (each === 'unknown' ? truths[at] : each))).toEqual(truths);
  });
});

it('each command of a burst is applied once if its leader is lost', async () => {
  const { a, b, cut } = await cluster(() => ({ timeoutMs: 20_000 }));
  const running = a.state$.subscribe(({ length }) => length > 0 && cut.add('a'));
  const results = await Promise.all(range(200).map((each) => b.dispatch(each)));
  running.unsubscribe();
  expect(results.map((at) => b.state[at])).toEqual(range(200));
  cut.clear();
  await vi.waitFor(() => expect(a.state).toEqual(b.state), 10_000);
  expect(b.state).toHaveLength(200);
});

it('the leader gives the outcomes of a burst in the order of its commands', async () => {
  const { a } = await cluster();
  const settled: number[] = [];
  const note = (number: number) => () => settled.push(number);
  await Promise.all([1, 2, 3, -4, 5].map((each) => a.dispatch(each).then(note(each), note(each))));
  expect(settled).toEqual([1, 2, 3, -4, 5]);
});

it('a committed command has its result while the rest of its burst is cut off', async () => {
  const { a, cut } = await cluster(() => ({
    limits: { maxBatchCommands: 50 },
    timeoutMs: 60_000,
    // Each message has only some entries of a burst.
    codecs: {
      commands: {
        encode: (number) => new TextEncoder().encode(String(number).padEnd(3000)),
        decode: (bytes) => Number(new TextDecoder().decode(bytes)),
      },
    },
  }));
  const running = a.state$.subscribe(({ length }) => length > 1 && cut.add('a'));
  let results = 0;
  for (const each of range(1000)) a.dispatch(each).then(() => (results += 1), nameOf);
  await vi.waitFor(() => expect(cut.size).toBe(1), 10_000);
  await vi.waitFor(() => expect(results).toBe(a.state.length), 10_000);
  expect(results).toBeLessThan(1000);
  running.unsubscribe();
});

it('a small command does not overtake one that the leader refuses as overloaded', async () => {
  const commands = {
    encode: (length: number) => new Uint8Array(length),
    decode: ({ length }: Uint8Array) => length,
  };
  const { a } = await cluster(() => ({ limits: { maxPendingBytes: 1000 }, codecs: { commands } }));
  const writes = [600, 600, 10].map((length) => ({
    request: { requestId: null, command: commands.encode(length) },
  }));
  const types: string[] = [];
  assert(a.requests instanceof ReplicaNode);
  a.requests.requests.answerAll(writes, (at, { type }) => (types[at] = type));
  await vi.waitFor(() => expect(types).toEqual(['result', 'refused', 'refused']), 10_000);
  expect(a.state).toEqual([600]);
});

function nameOf(error: Error): string {
  return error.name;
}
