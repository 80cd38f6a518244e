/** Each node computes the same state, or ends. */
import { randomUUID } from 'node:crypto';
import { runInThisContext } from 'node:vm';
import { describe, expect, it, vi } from 'vitest';
import { levels } from '../clusters/reducer-nodes.js';
import { pass } from '../stepped-time.js';
import type { Program } from './group.js';
import { Group, ids, withFakeTimers } from './group.js';

withFakeTimers();

type Sum = Program<number, number | 'double'>;

/** It refuses a negative sum. */
const newer: Sum = {
  initialState: 0,
  reducer(sum, command) {
    const state = command === 'double' ? 2 * sum : sum + command;
    if (state < 0) throw new RangeError('not enough');
    return { state, result: state };
  },
};

const older: Pick<Sum, 'reducer'> = {
  reducer(sum, command, at) {
    if (command === 'double') throw new Error('unknown command');
    return newer.reducer(sum, command, at);
  },
};

/** Appends what `make` returns for the command `make`, and else the command. */
const listOf = (make: () => unknown): Program<readonly unknown[], string> => ({
  initialState: [],
  reducer: (list, command) => ({
    state: [...list, command === 'make' ? make() : command],
    result: null,
  }),
});

describe.each(levels)('on %s', (level) => {
  it('a command that fails everywhere ends no node, now or after a restart', async () => {
    const group = new Group(level, newer);
    const failed = { name: 'CommandFailed' };
    expect(await group.send(5, -9, -3, -3, 1)).toMatchObject([5, failed, 2, failed, 3]);
    expect(await group.send(-9)).toMatchObject([failed]);
    for (const id of ids) await group.restart(id);
    expect(group.states).toEqual([3, 3, 3]);
  });

  it("the leader's applied$ reports a failed command, with a cursor of its own", async () => {
    const group = new Group(level, newer);
    await group.send(1);
    const events: [unknown, number][] = [];
    group.of('a').applied$.subscribe((event) => {
      const cursor = event.at.index * 4096 + event.at.offset;
      events.push([
        'isSnapshot' in event ? 'marker' : 'error' in event ? 'x' : event.result,
        cursor,
      ]);
    });
    for (const command of [-9, -9, 2]) await group.send(command);
    expect(events.map(([text]) => text)).toEqual(['marker', 'x', 'x', 3]);
    const cursors = events.map(([, cursor]) => cursor);
    expect(cursors).toEqual([...new Set(cursors)].sort((one, other) => one - other));
  });

  it('a node with an old reducer ends, again after a restart, and goes on with the new one', async () => {
    const group = new Group(level, newer, { c: older });
    await group.send(100, 'double', 1);
    expect(group.states).toEqual([201, 201, 'StateDiffers']);
    expect(group.of('c').run.error?.message).toMatch(/fails here \(unknown command\)/);
    expect([0, 100]).toEqual(expect.arrayContaining(group.of('c').shown));
    const again = await group.restart('c', older);
    expect(again.run.error?.name).toBe('StateDiffers');
    expect([0, 100]).toEqual(expect.arrayContaining(again.shown));
    await group.restart('c');
    expect(group.states).toEqual([201, 201, 201]);
  });

  it('so does one that was down while the other nodes restarted', async () => {
    const group = new Group(level, newer);
    await group.send(100);
    await group.stop('c');
    await group.send('double');
    for (const id of ['a', 'b']) await group.restart(id);
    await group.send(1);
    await group.restart('c', older);
    expect(group.states).toEqual([201, 201, 'StateDiffers']);
  });

  it('so does one that has started from a snapshot', async () => {
    const group = new Group(level, { ...newer, snapshotEvery: { entries: 8 } });
    for (let count = 0; count < 8; count += 1) await group.send(1);
    expect(group.disks.get('c')?.recovered.snapshot).not.toBeNull();
    await group.restart('c', older);
    await group.send('double');
    expect(group.states).toEqual([16, 16, 'StateDiffers']);
  });

  it('a command that an old leader has refused has no effect on newer nodes', async () => {
    const group = new Group(level, newer, { a: older });
    expect(await group.send(100, 'double')).toMatchObject([100, { name: 'CommandFailed' }]);
    expect(group.states).toEqual([100, 100, 100]);
  });

  it('a new leader tries a command on the entries that it has inherited', async () => {
    const group = new Group(level, newer);
    await group.send(5);
    group.disks.get('a')?.hold();
    group.disks.get('c')?.hold();
    group
      .of('a')
      .dispatch(-5)
      .catch(() => undefined);
    await pass(20);
    const stopped = group.stop('a');
    await pass(20);
    for (const disk of group.disks.values()) disk.release();
    await stopped;
    expect(await group.send(-5)).toMatchObject([{ name: 'CommandFailed' }]);
    expect(group.states).toEqual([0, 0]);
  });

  it.each<[string, Partial<Sum>]>([
    ['other results', { reducer: (sum, by) => ({ state: sum + Number(by), result: 'new' }) }],
    ['another state', { reducer: (sum, by) => ({ state: sum + 2 * Number(by), result: 7 }) }],
    ['another initialState', { initialState: 1 }],
  ])('an edit with %s ends the node before it shows them', async (_, edit) => {
    const group = new Group(level, newer);
    await group.send(7);
    await pass(1000);
    await group.stop(...ids);
    for (const id of ids) group.start(id, edit);
    await pass(3000);
    const ended = ids.map((id) => group.of(id)).filter(({ run }) => run.error);
    expect(ended[0]?.run.error?.name).toBe('ReplayDiffers');
    for (const id of ids) expect([0, 1]).toEqual(expect.arrayContaining(group.of(id).shown));
    await group.stop(...ids);
    for (const id of ids) group.start(id);
    expect(await group.send(1)).toEqual([8]);
  });

  it('allowReplayDifferences lets an edited reducer go on', async () => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
    const group = new Group(level, newer);
    await group.send(7, 'double');
    await group.stop(...ids);
    for (const id of ids) group.start(id, { ...older, allowReplayDifferences: true });
    expect(await group.send(1)).toEqual([8]);
    expect(group.states).toEqual([8, 8, 8]);
    warn.mockRestore();
  });

  it('a node with another initialState ends, and the others go on', async () => {
    const group = new Group(level, newer, { c: { initialState: 1 } });
    expect(await group.send(5)).toEqual([5]);
    expect(group.states.slice(0, 2)).toEqual([5, 5]);
    expect(group.of('c').run.error?.message).toContain('initialState');
    expect(group.of('c').shown).not.toContain(6);
  });

  let counter = 0;
  const deadline = Date.now() + 3_600_000;

  it.each<[string, () => unknown]>([
    ['Date.now', () => Date.now()],
    ['new Date', () => new Date().getFullYear()],
    ['a deadline', () => Date.now() > deadline],
    ['a deadline in the past', () => Date.now() > deadline - 7_200_000],
    ['performance.now', () => Math.floor(performance.now() / 1e6)],
    ['a measured time', () => -Date.now() + Date.now()],
    ['Math.random', () => Math.random()],
    ['a rare chance', () => Math.random() < 1e-6],
    ['crypto.randomUUID', () => crypto.randomUUID()],
    ['an imported randomUUID', () => randomUUID()],
    ['a variable of the module', () => (counter += 1)],
  ])('a command that uses %s is refused, also after many others', async (_, make) => {
    const group = new Group(level, listOf(make));
    await group.send(...new Array<string>(50).fill('x'));
    const message = expect.stringMatching(/gives another state\[5\d\].*into the command/) as string;
    const refused = { outcome: 'notApplied', message };
    const outcomes = await group.send('make', 'y', 'make', 'make', 'make', 'make');
    expect(outcomes).toMatchObject([refused, null, refused, refused, refused, refused]);
    await group.restart('a');
    expect(group.states).toEqual(ids.map(() => [...new Array<string>(50).fill('x'), 'y']));
  });

  const RealDate = Date;

  it.each<[string, () => unknown]>([
    ['measures its time', () => Number.isNaN(performance.now() - Date.now() + Number(new Date()))],
    ['draws for a log', () => void Math.random()],
    [
      'converts dates',
      () => [new Date(7).toISOString(), Date.UTC(2000), new Date(7) instanceof Date],
    ],
    ['compares a constructor', () => new Date(7).constructor === Date],
    ['has a subclass of Date', () => new (class extends Date {})(7).getTime()],
    ['has kept Date', () => new Date(7) instanceof RealDate || new Date(7).getTime()],
  ])('a reducer that %s runs', async (_, make) => {
    const before = [Date, Date.now, Math.random, Reflect.get(performance, 'now')];
    const group = new Group(level, listOf(make));
    expect(await group.send('make', 'make')).toEqual([null, null]);
    expect(group.states).toEqual(ids.map(() => [make(), make()]));
    expect([Date, Date.now, Math.random, Reflect.get(performance, 'now')]).toEqual(before);
  });

  it.each([
    ['a field', '"use strict"; state.cents -= 30'],
    ['a field outside of strict mode', 'state.cents -= 30'],
    ['bytes', 'state.bits[0] ^= 1'],
    ['bytes in a Map', 'state.files.get("a").bits[0] += 1'],
    ['a field, and catches the error', '"use strict"; try { state.files.get("a").n = 1 } catch {}'],
  ])('a reducer that changes %s in place fails, and leaves the state', async (_, change) => {
    const code = `(state) => { ${change}; return { state, result: null }; }`;
    const file = () => ({ n: 0, bits: new Uint8Array(1) });
    const initial = () => ({ ...file(), cents: 100, files: new Map([['a', file()]]) });
    const reducer = runInThisContext(code) as Program<unknown, null>['reducer'];
    const group = new Group(level, { reducer, initialState: initial() });
    const failed = { outcome: 'failed', message: expect.stringContaining('in place') as string };
    expect(await group.send(null, null, null, null, null)).toMatchObject(Array(5).fill(failed));
    expect(group.states).toEqual(ids.map(initial));
  });

  it('no check repeats a change of bytes in a state that is too large to copy', async () => {
    const files = () => Array.from({ length: 3000 }, () => new Uint8Array(1));
    const reducer = (state: Uint8Array[]) => ({
      state,
      result: state[0]?.set([Number(state[0][0]) + 1]),
    });
    const own = Object.fromEntries(ids.map((id) => [id, { initialState: files() }]));
    const group = new Group<Uint8Array[], null>(level, { reducer, initialState: [] }, own);
    await group.send(null);
    expect(ids.map((id) => group.of(id).shown.at(-1)?.[0]?.[0])).toEqual([1, 1, 1]);
  });

  it('a caught change in place has no effect on a node that applies many entries at once', async () => {
    const reducer = (rows: { cents: number }[], isNew: boolean) => {
      if (!isNew) Reflect.set(rows.at(-1) ?? {}, 'cents', 30);
      return { state: isNew ? [...rows, { cents: 0 }] : rows, result: null };
    };
    const initialState = Array.from({ length: 3000 }, () => ({ cents: 0 }));
    const group = new Group(level, { reducer, initialState });
    await group.send(true);
    await group.stop('c');
    await group.send(true, false);
    await group.restart('c');
    expect(ids.map((id) => group.of(id).shown.at(-1)?.at(-1))).toEqual(
      ids.map(() => ({ cents: 0 })),
    );
  });

  it('after its first checks, the leader runs a command once', async () => {
    const reducer = vi.fn(newer.reducer);
    const group = new Group(level, newer, { a: { reducer } });
    await group.send(100, 100, 100);
    reducer.mockClear();
    await group.send(...new Array<number>(20).fill(100));
    expect(reducer).toHaveBeenCalledTimes(20);
  });

  it('a burst beyond the kept outcomes gives each caller its own result', async () => {
    const group = new Group(level, newer);
    const ones = new Array<number>(300).fill(1);
    expect(await group.send(...ones)).toEqual(ones.map((_, at) => at + 1));
  });
});

it('on loop, a node that gets a snapshot may have another initialState', async () => {
  const group = new Group('loop', { ...newer, snapshotEvery: { entries: 8 } });
  await group.leader();
  await pass(200);
  await group.stop('c');
  for (let count = 0; count < 12; count += 1) await group.send(1);
  await group.restart('c', { initialState: 50 });
  expect(group.states).toEqual([12, 12, 12]);
});

it('on loop, a node with its own save and load ends at another initialState', async () => {
  const copying = { ...newer, save: String, load: Number };
  const group = new Group('loop', copying, { c: { initialState: 1 } });
  await group.send(5);
  expect(group.states).toEqual([5, 5, 'ConfigError']);
});
