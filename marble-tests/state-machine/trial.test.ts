/** The leader's trial, when other entries than its commands get into the log. */
import { runInThisContext } from 'node:vm';
import { catchError, map, mergeMap, mergeWith, of, pipe, Subject, take, tap } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { clock, turnScheduler } from '../../adapters/clock/index.js';
import { packEntries } from '../../adapters/codec/entries.js';
import { memoryNetwork } from '../../adapters/network/memory-network.js';
import type { StateMachineOptions } from '../../adapters/state-machine/state-machine.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { MemoryDisk, memoryStore } from '../../adapters/storage/memory-store.js';
import type { Action, Input, RaftConfig } from '../../lib/index.js';
import { clusterOf, loop, raft } from '../../lib/index.js';
import { json } from '../codec/commands.js';
import { marbles } from '../marbles.js';
import { outcomeOf, pass } from '../stepped-time.js';
import { withFakeTimers } from './group.js';

type Options = StateMachineOptions<number, number, string, never>;

/** The result has the sum, and the place of the command. It refuses a negative sum. */
const sums = {
  initialState: 0,
  reducer: (sum: number, by: number, at: { index: number; offset: number }) => {
    if (sum + by < 0) throw new RangeError('not enough');
    return { state: sum + by, result: `${sum + by} at ${at.index}.${at.offset}` };
  },
};

it(
  'a failure waits for the entries before it, because its cause may still be lost',
  marbles((m) => {
    const { adapter, dispatch$, applied$ } = stateMachine({ ...sums, initialState: 5 });
    const { recovered, storage } = memoryStore(undefined, { writeMs: () => 4 });
    const timing = clock({ electionTimeoutMs: { minimum: 100, jitter: 1 } });
    const adapters = { clock: timing, storage, network: memoryNetwork().node('a') };
    const core = raft({ id: 'a', initialVoters: ['a'], ...recovered });
    const running = loop(core, { ...adapters, stateMachine: adapter } as never).subscribe();
    m.hot('2s x').subscribe(() => running.unsubscribe());
    const pay$ = dispatch$(-5).pipe(
      map(() => 'r'),
      catchError(() => of('f')),
    );
    const outcome$ = m.hot('1s ab').pipe(mergeMap(() => pay$));
    const reported$ = applied$.pipe(map((event) => ('error' in event ? 'f' : 'r')));
    m.expect(outcome$).toBeObservable('1s ----r---f');
    m.expect(reported$.pipe(take(3)), '1s ^').toBeObservable('1s r---r---(f|)');
  }),
);

describe('with fake timers', () => {
  withFakeTimers();

  async function start(
    options: Partial<Options> = {},
    config: Partial<RaftConfig<never, never>> = {},
    disk = new MemoryDisk<never, never>(),
  ) {
    const machine = stateMachine({ ...sums, ...options });
    const { recovered, storage } = memoryStore(disk, { writeMs: () => 2 });
    const input$ = new Subject<Input<never, never>>();
    const actions: Action[] = [];
    const error = vi.fn();
    const core = raft({ id: 'a', initialVoters: ['a'], ...recovered, ...config }, turnScheduler);
    const network = memoryNetwork<never, never>().node('a');
    const adapters = { clock: clock(), storage, network, stateMachine: machine.adapter as never };
    const running = loop(pipe(mergeWith(input$), core), adapters)
      .pipe(tap((action) => actions.push(action)))
      .subscribe({ error });
    onTestFinished(() => running.unsubscribe());
    await pass(2000);
    const send = (by: number) =>
      machine.dispatch(by).catch((cause: unknown) => (cause as Error).name);
    const propose = (by: number) =>
      input$.next({ type: 'proposed', proposal: -1, commands: [[by] as never] });
    return { machine, actions, error, disk, running, send, propose, input$ };
  }

  const all = (promises: Promise<unknown>[]) => outcomeOf(Promise.all(promises));

  it('commands are tried again if a change of the members takes their index', async () => {
    const { send, input$, actions } = await start();
    const config = { ...clusterOf(['a']), nonVoters: ['b'] };
    input$.next({ type: 'configProposed', proposal: -1, config });
    const outcomes = await all([send(1), send(-9), send(2)]);
    expect(outcomes).toEqual(['1 at 4.0', 'CommandFailed', '3 at 6.0']);
    const reasons = actions.flatMap((action) => (action.type === 'rejected' ? action.reason : []));
    expect(reasons).toEqual(['logChanged', 'logChanged', 'logChanged']);
  });

  it.each([
    ['refuses a tried entry that it would change', new Date(0), true, 'command is a Date'],
    ['takes a tried entry that it keeps', 5, true, null],
    ['takes an entry that no leader has tried', new Date(0), false, null],
  ])("after a restart, a network's codec %s", async (_, command, isTried, fault) => {
    const options = { reducer: (state: number) => ({ state, result: '' }) };
    const { machine, input$, running, disk } = await start(options);
    if (isTried) void machine.dispatch(command as never);
    else input$.next({ type: 'proposed', proposal: -1, commands: [[command] as never] });
    await pass(100);
    running.unsubscribe();
    // As from a real disk, the batches are new objects.
    const stored = structuredClone(memoryStore(disk).recovered.entries);
    const { actions } = await start(options, { entries: stored }, disk);
    const [entries] = actions.flatMap((action) => (action.type === 'apply' ? action.entries : []));
    expect(entries?.commands).toContainEqual([command]);
    const encode = () => packEntries(entries as never, json);
    if (fault === null) expect(encode).not.toThrow();
    else expect(encode).toThrow(fault);
  });

  it("a command of the program's own proposal counts in the trial", async () => {
    const { send, propose } = await start();
    await all([send(5)]);
    propose(-5);
    expect(await all([send(-5), send(1)])).toEqual(['CommandFailed', '1 at 6.0']);
  });

  it('such a proposal may fail, and ends no node', async () => {
    const first = await start();
    first.propose(-5);
    expect(await all([first.send(1)])).toEqual(['1 at 4.0']);
    first.running.unsubscribe();
    const { machine, error } = await start({}, {}, first.disk);
    expect([machine.state, first.error.mock.calls, error.mock.calls]).toEqual([1, [], []]);
  });

  it('a command that the core refuses is no part of the next trial', async () => {
    const { send } = await start({}, { limits: { uncommittedEntries: 1 } });
    expect(await all([send(1), send(5)])).toEqual(['1 at 3.0', 'Overloaded']);
    expect(await all([send(-5)])).toEqual(['CommandFailed']);
  });

  it('the commands of a batch that succeed close ranks', async () => {
    const { send } = await start({ scheduler: turnScheduler });
    const outcomes = await all([send(-1), send(2), send(-3), send(-2)]);
    expect(outcomes).toEqual(['CommandFailed', '2 at 3.0', 'CommandFailed', '0 at 3.1']);
  });

  it('a pack that needs a command still lets one fail', async () => {
    const pack = ([by]: readonly number[]) => (by as number).toFixed() as never;
    const { send } = await start({ pack, unpack: (text: string) => [Number(text)] });
    expect(await all([send(-1), send(2)])).toEqual(['CommandFailed', '2 at 3.0']);
  });

  it('with such a pack, a failure still waits for the entries before it', async () => {
    const pack = ([by]: readonly number[]) => (by as number).toFixed() as never;
    const { send, disk } = await start({
      initialState: 5,
      pack,
      unpack: (text: string) => [Number(text)],
    });
    disk.hold();
    const settled = vi.fn();
    const outcomes = [send(-5), send(-1).finally(settled)];
    await pass(50);
    expect(settled).not.toHaveBeenCalled();
    disk.release();
    expect(await all(outcomes)).toEqual(['0 at 3.0', 'CommandFailed']);
  });

  it('a pack that appends another command each time loses no command beside a failed one', async () => {
    let packs = 0;
    const pack = (list: readonly number[]) => JSON.stringify([...list, (packs += 1)]) as never;
    const unpack = (text: string) => JSON.parse(text) as number[];
    const { send, machine } = await start({
      pack,
      unpack,
      trailerBytes: 8,
      scheduler: turnScheduler,
    });
    expect(await all([send(-1), send(10)])).toEqual(['CommandFailed', '10 at 3.0']);
    expect(machine.state).toBe(10 + packs);
  });

  it.each(['root cannot be deleted', 'it is read-only', 'no seats in place'])(
    'an untried command may fail with the TypeError "%s"',
    async (text) => {
      const reducer = () => {
        throw new TypeError(text);
      };
      const { propose, error, machine } = await start({ reducer });
      propose(1);
      await pass(50);
      expect([error.mock.calls, machine.appliedIndex]).toEqual([[], 3]);
    },
  );

  it('a large result may have its keys in another order after a restart', async () => {
    const keys = Array.from({ length: 100 }, (_, at) => `key ${at}`);
    const withKeys = (order: string[]) => ({
      reducer: (state: number) => ({
        state,
        result: Object.fromEntries(order.map((key) => [key, 1])) as never,
      }),
    });
    const first = await start(withKeys(keys));
    await all([first.send(1)]);
    first.running.unsubscribe();
    const { error, machine } = await start(withKeys([...keys].reverse()), {}, first.disk);
    expect([error.mock.calls, machine.appliedIndex]).toEqual([[], 4]);
  });

  it('with its own save and load, a reducer may work in place, and runs once', async () => {
    const reducer = vi.fn((state: { sum: number }, by: number) => {
      return { state, result: (state.sum += by) };
    });
    const own = { reducer, initialState: { sum: 0 }, save: structuredClone, load: structuredClone };
    const { send } = await start(own as never);
    expect(await all([send(1), send(2)])).toEqual([1, 3]);
    expect(reducer).toHaveBeenCalledTimes(2);
  });

  it.each([
    ['in strict mode', '"use strict";'],
    ['outside of strict mode', ''],
  ])('an untried log of a reducer that works in place %s ends the node', async (_, mode) => {
    const code = `(state, by) => { ${mode} state.sum += by; return { state, result: null }; }`;
    const reducer: unknown = runInThisContext(code);
    const copies = { save: structuredClone, load: structuredClone };
    const first = await start({ reducer, initialState: { sum: 0 }, ...copies } as never);
    await all([first.send(1)]);
    first.running.unsubscribe();
    first.disk.marks = null;
    const { error, running } = await start(
      { reducer, initialState: { sum: 0 } } as never,
      {},
      first.disk,
    );
    expect(String(error.mock.calls[0])).toMatch(/ReplayDiffers.*return a changed copy/);
    running.unsubscribe();
    const again = await start(
      { reducer, initialState: { sum: 0 }, ...copies } as never,
      {},
      first.disk,
    );
    expect(again.machine.state).toEqual({ sum: 1 });
  });
});
