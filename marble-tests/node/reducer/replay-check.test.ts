/** A restarted node compares its replay with what it applied before. */
import { lastValueFrom } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { ReplicaClusterOptions } from '../../../adapters/tools/testing/replica-cluster.js';
import { ReplicaCluster } from '../replica/replica-cluster.js';
import { outcomeOf } from '../../stepped-time.js';

type Sold = readonly unknown[];
type Program = Partial<ReplicaClusterOptions<Sold, number, unknown>>;

/** Seat 0 is refused. */
function selling(
  sale: (seat: number) => unknown = (seat) => ({ seat, price: 5 }),
  result: unknown = { isSold: true, tax: 1 },
  refusal: string | null = 'no such seat',
) {
  const reducer = (sold: Sold, seat: number) => {
    if (seat === 0 && refusal !== null) throw new Error(refusal);
    return { state: seat === 0 ? sold : [...sold, sale(seat)], result };
  };
  return { reducer, initialState: [] as Sold };
}

const original = selling();
const dearer = selling((seat) => ({ seat, price: 6 }));
const sales = [1, 2, 3].map((seat) => ({ seat, price: 5 }));

let cluster: ReplicaCluster<Sold, number, unknown>;
let warnings: string[];

beforeEach(() => void vi.useFakeTimers());
afterEach(async () => {
  await cluster.stop();
  expect(vi.getTimerCount()).toBe(0);
  vi.useRealTimers();
});

async function sell(seats: readonly number[]): Promise<void> {
  for (const seat of seats) await outcomeOf(cluster.node('a').dispatch(seat));
}

async function begin(program: Program = {}, seats = [1, 0, 2, 3]): Promise<void> {
  warnings = [];
  const onWarning = (text: string): void => void warnings.push(text);
  cluster = new ReplicaCluster({ ...original, ids: ['a'], onWarning, ...program });
  await sell(seats);
  if (cluster.ids.length > 1) await vi.advanceTimersByTimeAsync(500);
}

/** A crash keeps only the marks that were saved before the stop. */
async function restart(program: Program, end = 'stop'): Promise<void> {
  const before = [...cluster.disks.values()].map((disk) => [disk, disk.marks] as const);
  await outcomeOf(Promise.allSettled(cluster.all.map((node) => node.stop())));
  if (end === 'crash') for (const [disk, marks] of before) disk.marks = marks;
  for (const id of cluster.ids) cluster.start(id, program);
}

const read = (id = 'a') => outcomeOf(cluster.node(id).read((sold) => sold));
const ending = (id = 'a') => outcomeOf(lastValueFrom(cluster.node(id).status$));
const snapshot = () => outcomeOf(cluster.node('a').requests.answer({ type: 'snapshot' }, false));
const seatsUpTo = (length: number): number[] => Array.from({ length }, (_, at) => at + 1);

describe.each([
  ['stop', ['a']],
  ['crash', ['a']],
  ['stop', ['a', 'b', 'c']],
  ['crash', ['a', 'b', 'c']],
])('after a %s of %j', (end, ids) => {
  it.each<[string, Program]>([
    ['commands that now throw', selling(() => JSON.parse('') as unknown)],
    ['other results', selling(undefined, { isSold: true, tax: 2 })],
    ['the same results with another state', dearer],
    ['another initial state', { initialState: ['reserved'] }],
  ])('%s: each start fails, until the old reducer is back', async (_, edited) => {
    await begin({ ids });
    for (const snapshotEvery of [{}, { entries: 1 }]) {
      await restart({ ...edited, snapshotEvery }, end);
      for (const id of ids) expect(await ending(id)).toMatchObject({ name: 'ReplayDiffers' });
    }
    await restart(original);
    for (const id of ids) expect(await read(id)).toEqual(sales);
  });
});

it('a command that has failed stays failed, also if the edited reducer accepts it', async () => {
  await begin();
  await restart({ reducer: (sold, seat) => original.reducer(sold, seat || 9) });
  expect(await read()).toEqual(sales);
});

it('the next version with previous brings everything back', async () => {
  await begin();
  await restart(dearer);
  expect(await ending()).toHaveProperty('message', expect.stringMatching(/version.*previous/));
  const next = { ...dearer, version: 2, previous: original };
  await restart(next);
  await vi.advanceTimersByTimeAsync(3000);
  await sell([4]);
  await restart(next);
  expect(await read()).toEqual([...sales, { seat: 4, price: 6 }]);
  await restart({ ...next, migrate: () => [] });
  expect(await ending()).toMatchObject({ part: 'state' });
});

it.each<[string, Program]>([
  ['a new command', selling((seat) => (seat < 0 ? 'standing' : { seat, price: 5 }))],
  ['a reworded error', selling(undefined, undefined, 'sorry')],
  ['reordered keys', selling((seat) => ({ price: 5, seat }), { tax: 1, isSold: true })],
  ['a field that old commands lack', selling((seat) => ({ seat, price: 5, email: undefined }))],
])('%s passes the replay, and the comparison with the other nodes', async (_, edited) => {
  await begin({ ids: ['a', 'b', 'c'] });
  await vi.advanceTimersByTimeAsync(11_000);
  await outcomeOf(cluster.node('c').stop());
  cluster.start('c', edited);
  await vi.advanceTimersByTimeAsync(16_000);
  expect(await read('c')).toEqual(sales);
  expect(warnings).toEqual([]);
});

it('only the commands after the snapshot count', async () => {
  await begin({}, []);
  for (const seat of seatsUpTo(12)) {
    await snapshot();
    await sell([seat]);
  }
  await restart(selling(undefined, 'sold'));
  expect(await ending()).toMatchObject({ part: 'results' });
  await restart(original);
  expect(await read()).toHaveLength(12);
  await snapshot();
  await restart(dearer);
  expect(await read()).toHaveLength(12);
});

it.each([
  ['stop', 0],
  ['crash', 200],
])('the last command of a burst counts, with a %s %i ms later', async (end, ms) => {
  await begin({}, seatsUpTo(50));
  await vi.advanceTimersByTimeAsync(ms);
  await restart(
    selling((seat) => ({ seat, price: seat === 50 ? 6 : 5 })),
    end,
  );
  expect(await ending()).toMatchObject({ part: 'state' });
});

describe('the replay of a state of many slices', () => {
  const initialState = [seatsUpTo(50_000)];
  const limits = { maxBatchCommands: 1 };
  let lengths: Set<number>;

  async function replay(reducer: typeof original.reducer) {
    await begin({ initialState, limits }, []);
    await outcomeOf(Promise.all(seatsUpTo(20).map((seat) => cluster.node('a').dispatch(seat))));
    await restart({ reducer, snapshotEvery: { entries: 10 } });
    const { state$, requests } = cluster.node('a');
    lengths = new Set();
    state$.subscribe({ next: ({ length }) => lengths.add(length), error: () => undefined });
    const updates = requests.watch({ type: 'watch', after: 0 }, new AbortController().signal);
    return outcomeOf(Promise.resolve(updates?.[Symbol.asyncIterator]().next()));
  }

  it('shows and saves nothing if it differs', async () => {
    expect(await replay(dearer.reducer)).toMatchObject({ done: true });
    expect(await ending()).toMatchObject({ part: 'state' });
    expect([...lengths]).toEqual([]);
    expect(cluster.node('a').state).toHaveLength(1);
    expect(cluster.disks.get('a')?.recovered.snapshot).toBeNull();
  });

  it('shows the state and takes the postponed snapshot once it has passed', async () => {
    expect(await replay(original.reducer)).toMatchObject({ done: false });
    await vi.advanceTimersByTimeAsync(100);
    expect([...lengths]).toEqual([21]);
    expect(cluster.disks.get('a')?.recovered.snapshot?.position.index).toBeGreaterThan(20);
  });
});

it('one command that now throws counts in a large batch, too', async () => {
  await begin({}, [1]);
  await outcomeOf(Promise.all(seatsUpTo(40).map((seat) => cluster.node('a').dispatch(seat))));
  await restart(
    selling((seat) => (seat === 30 ? (JSON.parse('') as unknown) : { seat, price: 5 })),
  );
  expect(await ending()).toMatchObject({ part: 'results' });
});

it('an edit of a reducer that has called a clock is refused', async () => {
  await begin(selling((seat) => (performance.now(), seat)));
  await restart({ reducer: (sold) => ({ state: sold, result: null }) });
  expect(await ending()).toMatchObject({ name: 'ReplayDiffers' });
});

it('an edited helper is refused after a call of a clock', async () => {
  await begin(selling((seat) => (performance.now(), seat)));
  await restart(dearer);
  expect(await ending()).toMatchObject({ name: 'ReplayDiffers' });
});

it('an edit that adds a random function is refused', async () => {
  await begin();
  await restart(selling(() => Math.random()));
  expect(await ending()).toMatchObject({ name: 'ReplayDiffers' });
});

it('allowReplayDifferences warns, and the next start needs it no longer', async () => {
  await begin();
  for (const allowReplayDifferences of [true, false]) {
    await restart({ ...dearer, allowReplayDifferences });
    expect(await read()).toContainEqual({ seat: 1, price: 6 });
    expect(warnings).toEqual([expect.stringContaining('allowReplayDifferences')]);
  }
});
