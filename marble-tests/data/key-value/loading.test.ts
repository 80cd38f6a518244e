/** A key-value node has no state while it loads a snapshot. */
import { ignoreElements, NEVER, pipe, tap } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { clock } from '../../../adapters/clock/index.js';
import { inlineSnapshots, writeSnapshot } from '../../../adapters/codec/snapshot-store.js';
import { keyValueMachine } from '../../../adapters/data/key-value/machine.js';
import { Store } from '../../../adapters/data/store/store.js';
import { encodeValue } from '../../../adapters/data/key-value/protocol.js';
import { ReplicaNode } from '../../../adapters/node/replica/replica-node.js';
import { ReplicatedState } from '../../../adapters/node/replica/state/replicated-state.js';
import { SavedState } from '../../../adapters/node/replica/state/snapshots.js';
import { clusterOf, emptyEntries } from '../../../lib/index.js';

const [key, value] = [Uint8Array.of(1), Uint8Array.of(2)];

/** A snapshot with one key, and a store whose reads end only after `finish`. */
async function slowSnapshot() {
  const source = new Store();
  source.change({ type: 'put', key, value, condition: null });
  const data = await writeSnapshot(
    new ReplicatedState(keyValueMachine(source)).snapshot(),
    inlineSnapshots,
  );
  let finish = (): void => undefined;
  const finished = new Promise<void>((resolve) => (finish = resolve));
  async function* read(): AsyncGenerator<Uint8Array> {
    yield* inlineSnapshots.read(data);
    await finished;
  }
  return { data, finish, snapshots: { ...inlineSnapshots, read } };
}

it('sends stale reads to another node, instead of reporting that the key is missing', async () => {
  const { data, finish, snapshots } = await slowSnapshot();
  const position = { term: 1, index: 5 };
  const snapshot = { position, data, config: clusterOf(['a', 'b']) };
  const entries = emptyEntries(position);
  const recovered = { generation: 1, currentTerm: 1, votedFor: null, snapshot, entries };
  const machine = keyValueMachine(new Store());
  const node = new ReplicaNode({ id: 'a', initialVoters: [], clock: () => NEVER, machine });
  const store = { recovered, snapshots, storage: () => NEVER, close: async () => undefined };
  void node.start(async () => ({ store, network: () => NEVER, duties: [] }));
  const get = () => node.answer({ type: 'query', query: key, stale: true }, false);
  expect(await get()).toMatchObject({ type: 'refused', reason: 'noLeader' });
  await vi.waitUntil(() => node.loaded, 60_000);
  expect(await get()).toMatchObject({ type: 'refused', reason: 'noLeader' });
  finish();
  await vi.waitUntil(() => node.appliedIndex, 60_000);
  expect(await get()).toEqual({ type: 'reply', reply: encodeValue(value) });
  node.stop();
});

it('stops, although an election waits for the state', async () => {
  const { data, snapshots } = await slowSnapshot();
  const position = { term: 1, index: 5 };
  const snapshot = { position, data, config: clusterOf(['a', 'b']) };
  const entries = emptyEntries(position);
  const recovered = { generation: 1, currentTerm: 1, votedFor: null, snapshot, entries };
  const machine = keyValueMachine(new Store());
  const onTimeout = vi.fn();
  const timer = pipe(clock(), tap(onTimeout));
  const node = new ReplicaNode({ id: 'a', initialVoters: [], clock: timer, machine });
  const store = { recovered, snapshots, storage: ignoreElements(), close: async () => undefined };
  const ended = node.start(async () => ({ store, network: ignoreElements(), duties: [] }));
  await expect.poll(() => onTimeout).toHaveBeenCalled();
  node.stop();
  await expect(ended).resolves.toBeUndefined();
});

it('takes no snapshot, and reports no failure', async () => {
  const { data, snapshots } = await slowSnapshot();
  const onSaved = vi.fn();
  const saved = new SavedState<Uint8Array>(
    new ReplicatedState(keyValueMachine(new Store())),
    snapshots,
    onSaved,
  );
  void saved.load(data);
  expect(saved.isLoading).toBe(true);
  await vi.waitUntil(() => saved.loaded, 60_000);
  expect(await saved.save()).toBeUndefined();
  expect(onSaved).not.toHaveBeenCalled();
});
