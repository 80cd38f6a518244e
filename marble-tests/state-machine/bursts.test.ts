/** Under load, the commands of a turn are proposed together, and each has an entry of its own. */
import { setTimeout as sleep } from 'node:timers/promises';
import { asyncScheduler, filter, firstValueFrom, merge, observeOn, pipe, share, map } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { clock } from '../../adapters/clock/clock.js';
import { memoryNetwork } from '../../adapters/network/memory-network.js';
import type { StateMachineOptions } from '../../adapters/state-machine/state-machine.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { memoryStore } from '../../adapters/storage/memory-store.js';
import type { Limits } from '../../lib/config.js';
import { loop } from '../../lib/loop.js';
import { raft } from '../../lib/raft.js';
import { selectRole } from '../../lib/selectors.js';

type Batch = readonly number[];
type State = readonly number[];
type Options = Partial<StateMachineOptions<State, number, number>>;

const range = (length: number) => Array.from({ length }, (_, at) => at);

/** Appends each number, and refuses a negative one. The result is the index of its entry. */
const append: Options['reducer'] & {} = (list, number, { index }) => {
  if (number < 0) throw new RangeError('negative');
  return { state: [...list, number], result: index };
};

async function cluster(options: Options = {}, limits: Partial<Limits> = {}) {
  const ids = ['a', 'b', 'c'];
  const network = memoryNetwork<Batch, State>({ link: () => observeOn(asyncScheduler) });
  const nodes = ids.map((id) => {
    const machine = stateMachine({ reducer: append, initialState: [] as State, ...options });
    const { recovered, storage } = memoryStore<Batch, State>();
    const role$ = loop(raft({ id, initialVoters: ids, limits, ...recovered }), {
      clock: clock(),
      storage: pipe(storage, observeOn(asyncScheduler)),
      network: network.node(id),
      stateMachine: machine.adapter,
    }).pipe(selectRole(), share({ resetOnRefCountZero: true }));
    const running = role$.subscribe();
    onTestFinished(() => running.unsubscribe());
    return { machine, leads$: role$.pipe(filter((role) => role === 'leader')) };
  });
  const leader = await firstValueFrom(
    merge(...nodes.map(({ machine, leads$ }) => leads$.pipe(map(() => machine)))),
  );
  await leader.read();
  const agreeOn = (state: State) =>
    vi.waitFor(() => nodes.forEach(({ machine }) => expect(machine.state).toEqual(state)));
  return { leader, agreeOn };
}

it('at.index is an id for each command of a burst', async () => {
  const { leader, agreeOn } = await cluster();
  const first = leader.appliedIndex + 1;
  const ids = await Promise.all(range(300).map(leader.dispatch));
  expect(ids).toEqual(range(300).map((at) => first + at));
  await agreeOn(range(300));
});

it('a command that fails within a burst fails alone', async () => {
  const { leader, agreeOn } = await cluster();
  const numbers = range(100).map((at) => (at % 7 === 3 ? -at : at));
  const outcomes = await Promise.allSettled(numbers.map(leader.dispatch));
  expect(outcomes.map(({ status }) => status === 'rejected')).toEqual(numbers.map((at) => at < 0));
  await agreeOn(numbers.filter((at) => at >= 0));
});

it('a command that can not be logged keeps the others of its burst in order', async () => {
  let hasFailed = false;
  const { leader, agreeOn } = await cluster({
    reducer: (list, number, at) => {
      hasFailed = number < 0;
      return append(list, number, at);
    },
    pack: (commands) => {
      if (commands.length === 0 && hasFailed) throw new RangeError('an empty batch');
      return commands;
    },
    unpack: (batch) => batch,
  });
  const numbers = range(60).map((at) => (at === 30 || at === 45 ? -at : at));
  const outcomes = await Promise.allSettled(numbers.map(leader.dispatch));
  expect(outcomes.map(({ status }) => status === 'rejected')).toEqual(numbers.map((at) => at < 0));
  await agreeOn(numbers.filter((at) => at >= 0));
});

it('a leader shows only the committed part of a burst', async () => {
  const states: State[] = [];
  const { leader, agreeOn } = await cluster({}, { entriesPerMessage: 7, entriesInFlight: 7 });
  const before = leader.appliedIndex;
  const shown: number[] = [];
  leader.appliedIndex$.subscribe((index) => {
    shown.push(index - before);
    states.push(leader.state);
  });
  await Promise.all(range(100).map(leader.dispatch));
  expect(shown.filter((count) => count > 16 && count < 100).length).toBeGreaterThan(5);
  expect(states).toEqual(shown.map(range));
  await agreeOn(range(100));
});

it('applied$ never follows a state that is ahead of the applied index', async () => {
  const { leader } = await cluster();
  const before = leader.appliedIndex;
  const ahead = new Set<number>();
  let events = 0;
  leader.applied$.subscribe(() => {
    events += 1;
    ahead.add(leader.state.length - (leader.appliedIndex - before));
  });
  await Promise.all(range(1500).map(leader.dispatch));
  await sleep(0);
  expect([events, [...ahead]]).toEqual([1501, [0]]);
});

it('the leader runs the commands of a burst once', async () => {
  const reducer = vi.fn(append);
  const { leader, agreeOn } = await cluster({ reducer });
  await Promise.all(range(500).map((at) => leader.dispatch(100 + at)));
  await agreeOn(range(500).map((at) => 100 + at));
  // Three nodes, and some checks.
  expect(reducer.mock.calls.length).toBeLessThan(3.2 * 500);
});

it('the commands of a burst that fit within uncommittedEntries are applied', async () => {
  const { leader } = await cluster({}, { uncommittedEntries: 100 });
  await Promise.allSettled(range(130).map(leader.dispatch));
  expect(leader.state.slice(0, 100)).toEqual(range(100));
});

it('the leader keeps only a few results that may be large, such as the state', async () => {
  const tried = new Set<unknown>();
  const reducer = (list: State, number: number) => {
    const state = [...list, number];
    if (leader.state.length === 0) tried.add(state);
    return { state, result: state as never };
  };
  const { leader, agreeOn } = await cluster({ reducer });
  const results = await Promise.all(range(500).map(leader.dispatch));
  expect(results).toEqual(range(500).map((at) => range(at + 1)));
  expect(results.filter((result) => tried.has(result)).length).toBeLessThanOrEqual(128);
  await agreeOn(range(500));
});
