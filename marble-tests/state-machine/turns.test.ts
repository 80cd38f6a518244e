/** Without a scheduler, a state machine sends a request at once, and batches only under load. */
import { setImmediate as turn } from 'node:timers/promises';
import { asyncScheduler, firstValueFrom, noop, observeOn, pipe, Subject, tap } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { expect, it, onTestFinished } from 'vitest';
import { clock } from '../../adapters/clock/clock.js';
import { addFrameLimit } from '../../adapters/codec/frame-limits.js';
import { valueCodec } from '../../adapters/codec/values.js';
import { memoryNetwork } from '../../adapters/network/memory-network.js';
import type { StateMachineOptions } from '../../adapters/state-machine/state-machine.js';
import { NotApplied, stateMachine } from '../../adapters/state-machine/state-machine.js';
import { memoryStore } from '../../adapters/storage/memory-store.js';
import type { StateMachineAction } from '../../lib/action.js';
import { entriesOf } from '../../lib/entries.js';
import type { StateMachineInput } from '../../lib/input.js';
import { loop } from '../../lib/loop.js';
import { raft } from '../../lib/raft.js';

type Batch = readonly string[];

function playing(options: Partial<StateMachineOptions<number, string, number>> = {}) {
  const reducer = (count: number) => ({ state: count + 1, result: count });
  const machine = stateMachine({ reducer, initialState: 0, ...options });
  const action$ = new Subject<StateMachineAction<Batch, number>>();
  const inputs: StateMachineInput<Batch, number>[] = [];
  const running = machine.adapter(action$).subscribe((input) => inputs.push(input));
  onTestFinished(() => running.unsubscribe());
  const proposed = () => inputs.flatMap((each) => (each.type === 'proposed' ? [each] : []));
  const batches = () => proposed().flatMap(({ commands }) => commands);
  const send = (count: number, text = 'x') => {
    for (let at = 0; at < count; at += 1) machine.dispatch(text).catch(noop);
  };
  const commit = () => {
    for (const { proposal, commands } of proposed().slice(machine.appliedIndex)) {
      const before = machine.appliedPosition;
      const firstPosition = { term: 0, index: before.index + 1 };
      action$.next({ type: 'accepted', proposal, firstPosition } as never);
      const entries = entriesOf(before, [{ type: 'command', command: commands[0] as Batch }]);
      action$.next({ type: 'apply', entries });
    }
  };
  const sizes = () => batches().map(({ length }) => length);
  return { machine, running, inputs, batches, sizes, send, commit };
}

const singles = (count: number) => Array.from({ length: count }, () => 1);

it('a single caller waits for nothing', async () => {
  const { send, commit, sizes } = playing();
  for (let count = 1; count <= 40; count += 1) {
    send(1);
    expect(sizes()).toEqual(singles(count));
    await turn();
    commit();
  }
});

it('the rest of a burst becomes one entry at the end of the turn', async () => {
  const { send, sizes } = playing();
  send(1000);
  await turn();
  expect(sizes()).toEqual([...singles(16), 984]);
});

it('a few callers share their entries, until one is alone again', async () => {
  const { send, commit, sizes } = playing();
  for (const callers of [3, 3, 3, 1]) {
    send(callers);
    await turn();
    commit();
  }
  send(1);
  expect(sizes()).toEqual([1, 1, 1, 3, 3, 1, 1]);
});

it('a burst ends in a virtual time that never lets the event loop turn', () => {
  const { machine, send, commit } = playing();
  send(100);
  commit();
  commit();
  expect(machine.state).toBe(100);
});

it('in a marble diagram, each command is sent at once', () => {
  new TestScheduler(noop).run(() => {
    const { send, sizes } = playing();
    send(100);
    expect(sizes()).toEqual(singles(100));
  });
});

it.each(['transferLeadership', 'createCluster'] as const)('%s overtakes no command', (name) => {
  const { machine, send, inputs, batches } = playing();
  send(20);
  const ask = { transferLeadership: null, createCluster: ['a'] }[name];
  machine[name](ask as never).catch(noop);
  expect(batches().flat()).toHaveLength(20);
  expect(inputs.at(-1)?.type).not.toBe('proposed');
});

it('a command that waits for the end of the turn is not applied if the node stops', async () => {
  const { machine, running, send } = playing();
  send(16);
  const last = machine.dispatch('x');
  running.unsubscribe();
  await expect(last).rejects.toBeInstanceOf(NotApplied);
});

it.each([
  ['maxCommandBytes', () => playing({ limits: { maxCommandBytes: 1000 } })],
  ['the frames of a running network', () => (onTestFinished(addFrameLimit(1000)), playing())],
])('a batch stays within %s', async (_, start) => {
  const { send, batches } = start();
  send(100, 'x'.repeat(50));
  send(2000, '');
  await turn();
  const lengths = batches().map((batch) => valueCodec().encode(batch).length);
  expect(batches().flat()).toHaveLength(2100);
  expect(batches().length).toBeLessThan(200);
  expect(Math.max(...lengths)).toBeLessThanOrEqual(1000);
});

it('a batch stays within bytesPerMessage of the core', async () => {
  const machine = stateMachine<number, string, null>({
    reducer: (count) => ({ state: count + 1, result: null }),
    initialState: 0,
  });
  const { recovered, storage } = memoryStore<Batch, number>();
  const sizes: number[] = [];
  const core = raft({
    id: 'a',
    initialVoters: ['a'],
    limits: { bytesPerMessage: 1000 },
    ...recovered,
  });
  const measuring = tap<StateMachineInput<Batch, number>>((input) => {
    if (input.type === 'proposed') sizes.push(valueCodec().encode(input.commands).length);
  });
  const running = loop(core, {
    clock: clock(),
    storage: pipe(storage, observeOn(asyncScheduler)),
    network: memoryNetwork<Batch, number>().node('a'),
    stateMachine: pipe(machine.adapter, measuring),
  }).subscribe();
  onTestFinished(() => running.unsubscribe());
  await firstValueFrom(machine.appliedIndex$);
  await Promise.all(Array.from({ length: 200 }, () => machine.dispatch('x'.repeat(50))));
  expect(sizes.length).toBeLessThan(100);
  expect(Math.max(...sizes)).toBeLessThanOrEqual(1000);
});

it('batches do not make snapshots rarer', async () => {
  const { send, commit, inputs } = playing({ snapshotEvery: { entries: 100 } });
  send(120);
  await turn();
  commit();
  expect(inputs.filter(({ type }) => type === 'snapshotTaken')).toHaveLength(1);
});
