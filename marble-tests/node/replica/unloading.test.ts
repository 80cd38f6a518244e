/** Batches that have left memory are read from the store again. */
import { EMPTY, map, range, Subject } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import type { Machine } from '../../../adapters/node/replica/machine.js';
import { coreOf } from '../../../adapters/node/replica/operators/core.js';
import type { Batch } from '../../../adapters/node/replica/operators/unloading.js';
import {
  digestOfBatch,
  isPlaceholder,
  loadEntriesToApply,
  loadOutgoingEntries,
  placeholderOf,
  unloading,
  unloadWaitingEntries,
} from '../../../adapters/node/replica/operators/unloading.js';
import { stateMachine } from '../../../adapters/state-machine/state-machine.js';
import type { CommandReader } from '../../../adapters/storage/store.js';
import type { NetworkAction } from '../../../lib/action.js';
import { addressed } from '../../../lib/calls.js';
import { clusterOf } from '../../../lib/cluster-config.js';
import { entriesOf } from '../../../lib/entries.js';
import type { Input } from '../../../lib/input.js';
import { memoryInUse } from '../../memory.js';

const [old, recent] = [Uint8Array.of(1), Uint8Array.of(2)];
const placeholder = placeholderOf(old, true);

/** The first batch has the index 5. */
const entriesWith = (...batches: Batch[]) =>
  entriesOf<Batch>(
    { term: 1, index: 4 },
    batches.map((command) => ({ type: 'command', command })),
  );

const call = (to: string[], ...batches: Batch[]): NetworkAction<Batch> =>
  addressed(to, {
    type: 'appendEntriesCall',
    from: 'leader',
    term: 1,
    round: 1,
    commitIndex: 6,
    entries: entriesWith(...batches),
  });

const readerOf = (read: CommandReader['read']): CommandReader => ({ read, retainAfter: () => {} });
const hasOld = () => Promise.resolve(new Map([[5, old]]));
const hasNone = () => Promise.resolve(new Map());

describe('calls', () => {
  function send(read: CommandReader['read']) {
    const action$ = new Subject<NetworkAction<Batch>>();
    const sent: unknown[] = [];
    const push = (each: unknown) => sent.push(each);
    action$.pipe(loadOutgoingEntries(readerOf(read))).subscribe({ next: push, error: push });
    return { action$, sent };
  }

  it('to one follower stay in order, and those to others do not wait', async () => {
    const { action$, sent } = send(hasOld);
    const calls = [call(['a'], placeholder, recent), call(['a']), call(['b', 'c'], recent)];
    for (const each of calls) action$.next(each);
    expect(sent).toEqual([call(['b', 'c'], recent)]);
    await expect.poll(() => sent.slice(1)).toEqual([call(['a'], old, recent), call(['a'])]);
    action$.next(call(['a', 'b']));
    expect(sent.at(-1)).toEqual(call(['a', 'b']));
  });

  it('wait for all earlier reads for the same follower', async () => {
    const read = vi.fn(hasOld).mockImplementationOnce(hasOld);
    const { action$, sent } = send(read.mockImplementationOnce(() => new Promise(() => {})));
    for (const each of [call(['a'], placeholder), call(['a'], placeholder)]) action$.next(each);
    await expect.poll(() => read).toHaveBeenCalledTimes(2);
    action$.next(call(['a']));
    expect(sent).toHaveLength(1);
  });

  it('are lost if the store has deleted a batch', async () => {
    const { action$, sent } = send(hasNone);
    for (const each of [call(['a'], placeholder), call(['a'])]) action$.next(each);
    await expect.poll(() => sent).toEqual([call(['a'])]);
  });

  it('end with the error of the store', async () => {
    const { action$, sent } = send(() => Promise.reject(new Error('damaged')));
    action$.next(call(['a'], placeholder));
    await expect.poll(() => sent).toEqual([new Error('damaged')]);
  });
});

it('loading for apply replaces placeholders, and rejects if a batch is deleted', async () => {
  const [loaded, unloaded] = [entriesWith(old), entriesWith(placeholder)];
  expect(loadEntriesToApply(loaded, readerOf(hasNone))).toBe(loaded);
  expect(await loadEntriesToApply(unloaded, readerOf(hasOld))).toEqual(loaded);
  await expect(loadEntriesToApply(unloaded, readerOf(hasNone))).rejects.toThrow('are deleted');
});

it.each([3, 9])(
  'retains entries after the lower of the compacted and the applied index (%i)',
  (applied) => {
    const retainAfter = vi.fn();
    const snapshot = { position: { term: 1, index: 5 }, config: clusterOf(['a']), data: null };
    const recovered = { generation: 1, currentTerm: 1, votedFor: null, snapshot, entries: null };
    const store = { recovered, reader: { read: hasNone, retainAfter } };
    const options = { id: 'a', initialVoters: [], scheduler: null, machine: {} as Machine };
    EMPTY.pipe(coreOf(options, store, unloading(false), () => applied)).subscribe();
    expect(retainAfter).toHaveBeenLastCalledWith(Math.min(5, applied));
  },
);

it('the core does not keep the list of entries that it has started with', async () => {
  const first = { type: 'config', config: clusterOf(['a']) } as const;
  const entries = new WeakRef(entriesOf<Batch>({ term: 0, index: 0 }, [first]));
  const input$ = new Subject<Input<Batch>>();
  const hardState = { generation: 1, currentTerm: 1, votedFor: null, snapshot: null };
  const options = { id: 'a', initialVoters: [], scheduler: null, machine: {} as Machine };
  const start = () => {
    const recovered = { ...hardState, entries: entries.deref() ?? null };
    return input$.pipe(coreOf(options, { recovered }, undefined, () => 0));
  };
  const action$ = start();
  const running = action$.subscribe();
  // The log refers to the recovered entries until the node leads and appends one.
  input$.next({ type: 'timedOut' });
  input$.next({ type: 'persisted', sequence: 1 });
  await memoryInUse();
  // Using `action$` keeps the operators in memory until here.
  expect([entries.deref(), action$]).toEqual([undefined, expect.anything()]);
  running.unsubscribe();
});

it('entries that wait for the state machine become placeholders after 8 MiB', () => {
  let applied = 0;
  const applyAt = (index: number) => ({
    type: 'apply' as const,
    entries: { ...entriesWith(new Uint8Array(4 << 20)), prevPosition: { term: 1, index } },
  });
  const unloaded: unknown[] = [];
  range(6)
    .pipe(
      map(applyAt),
      unloadWaitingEntries(() => applied),
    )
    .subscribe((action) => {
      unloaded.push(action.type === 'apply' && action.entries.commands?.some(isPlaceholder));
      if (unloaded.length === 4) applied = 2;
    });
  expect(unloaded).toEqual([false, false, true, true, false, false]);
});

it('the state machine frees applied entries while later ones still wait', async () => {
  const { adapter } = stateMachine<number, number, number>({
    initialState: 0,
    reducer: (state) => ({ state, result: 0 }),
    loadEntries: (entries) =>
      entries.prevPosition.index < 2 ? Promise.resolve(entries) : new Promise(() => {}),
  });
  const applyAt = (index: number) => ({
    type: 'apply' as const,
    entries: entriesOf({ term: 0, index }, [{ type: 'command', command: [index] }]),
  });
  const second = new WeakRef(applyAt(1));
  const action$ = new Subject<ReturnType<typeof applyAt>>();
  const running = adapter(action$).subscribe();
  [0, 1, 2].forEach((index) => action$.next((index === 1 && second.deref()) || applyAt(index)));
  await memoryInUse();
  expect([second.deref(), running.closed]).toEqual([undefined, false]);
});

it('a trace shows the same digest for a batch and its placeholder', () => {
  expect(digestOfBatch(placeholderOf(placeholder, true))).toBe(digestOfBatch(old));
  expect(digestOfBatch(placeholder)).not.toBe(digestOfBatch(recent));
});
