/** Without a scheduler, a state machine sends a request at once, and batches only under load. */
import { setImmediate as turn } from 'node:timers/promises';
import { noop, Subject } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { expect, it, onTestFinished } from 'vitest';
import type { StateMachineOptions } from '../../adapters/state-machine/state-machine.js';
import { NotApplied, stateMachine } from '../../adapters/state-machine/state-machine.js';
import type { StateMachineAction } from '../../lib/action.js';
import { entriesOf } from '../../lib/entries.js';
import type { StateMachineInput } from '../../lib/input.js';

type Batch = readonly string[];

function playing(options: Partial<StateMachineOptions<number, string, number>> = {}) {
  const reducer = (count: number) => ({ state: count + 1, result: count });
  const machine = stateMachine({ reducer, initialState: 0, ...options });
  const action$ = new Subject<StateMachineAction<Batch, number>>();
  const inputs: StateMachineInput<Batch, number>[] = [];
  const running = machine.adapter(action$).subscribe((input) => inputs.push(input));
  onTestFinished(() => running.unsubscribe());
  action$.next({ type: 'roleChanged', role: 'leader', currentTerm: 0, leaderId: 'a' });
  const proposed = () => inputs.flatMap((each) => (each.type === 'proposed' ? [each] : []));
  const batches = () => proposed().flatMap(({ commands }) => commands);
  const send = (count: number, text = 'x') => {
    for (let at = 0; at < count; at += 1) machine.dispatch(text).catch(noop);
  };
  let committed = 0;
  const commit = () => {
    for (const { proposal, commands } of proposed().slice(committed)) {
      committed += 1;
      const before = machine.appliedPosition;
      const firstPosition = { term: 0, index: before.index + 1 };
      action$.next({ type: 'accepted', proposal, firstPosition } as never);
      const entries = entriesOf(
        before,
        commands.map((command) => ({ type: 'command', command })),
      );
      action$.next({ type: 'apply', entries });
    }
  };
  const sizes = () => proposed().map(({ commands }) => commands.length);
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

it('the rest of a burst is one proposal, with an entry for each command', async () => {
  const { send, sizes, batches } = playing();
  send(1000);
  await turn();
  expect(sizes()).toEqual([...singles(16), 984]);
  expect(batches()).toEqual(singles(1000).map(() => ['x']));
});

it('a few callers share their proposals, until one is alone again', async () => {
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

it('batches do not make snapshots rarer', async () => {
  const { send, commit, inputs } = playing({ snapshotEvery: { entries: 100 } });
  send(120);
  await turn();
  commit();
  expect(inputs.filter(({ type }) => type === 'snapshotTaken')).toHaveLength(1);
});
