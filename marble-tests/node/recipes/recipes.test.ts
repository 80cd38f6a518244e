/** The recipes on three nodes in memory, also when the leader is lost. */
import { map, mergeMap, Observable, tap, timer } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { CommandFailed, Overloaded } from '../../../adapters/state-machine/state-machine.js';
import type { Committed } from '../../../adapters/node/recipes/effects.js';
import { effects, maxDue, withEffects } from '../../../adapters/node/recipes/effects.js';
import { jobs } from '../../../adapters/node/recipes/jobs.js';
import { lock, locks, whileLocked } from '../../../adapters/node/recipes/locks.js';
import { rateLease, rates } from '../../../adapters/node/recipes/index.js';
import { settings } from '../../../adapters/node/recipes/settings.js';
import { slice, slices } from '../../../adapters/node/recipes/slices.js';
import { ReplicaCluster } from '../replica/replica-cluster.js';
import { outcomeOf } from '../../stepped-time.js';

const words = {
  initialState: [] as readonly string[],
  reducer: (state: readonly string[], word: string) => ({
    state: [...state, word],
    result: state.length + 1,
  }),
};
const shop = withEffects(words, (word) => word.startsWith('ship'));
const parts = { words, locks, jobs, rates, settings, shop };
const whole = slices(parts);
type Name = keyof typeof parts;

const start = () =>
  new ReplicaCluster<
    typeof whole.initialState,
    { readonly slice: Name; readonly command: unknown },
    unknown
  >({ ...whole });

let cluster: ReturnType<typeof start>;

beforeEach(() => {
  vi.useFakeTimers();
  cluster = start();
});
afterEach(async () => {
  await cluster.stop();
  vi.useRealTimers();
});

const sliceAt = <N extends Name>(id: string, name: N) => slice(cluster.node(id), parts, name);
const advance = async (ms = 500): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);

describe('slices', () => {
  it('have a state, commands and results of their own', async () => {
    await cluster.leader();
    const some = sliceAt('b', 'words');
    const seen: (readonly string[])[] = [];
    some.state$.subscribe((state) => seen.push(state));
    expect(await outcomeOf(some.dispatch('x'))).toBe(1);
    expect(await outcomeOf(sliceAt('a', 'jobs').dispatch({ job: 'j', firing: 1 }))).toBe(true);
    expect(await outcomeOf(some.read((state) => state.length))).toBe(1);
    expect(some.state).toEqual(['x']);
    // No emission for changes in other slices.
    expect(seen).toEqual([[], ['x']]);
  });

  it('fail a command for an unknown slice', async () => {
    const leader = await cluster.leader();
    for (const name of ['none', 'constructor']) {
      const error = await outcomeOf(leader.dispatch({ slice: name as 'words', command: 1 }));
      expect(error).toBeInstanceOf(CommandFailed);
      expect((error as Error).message).toContain(`there is no slice ${name}`);
    }
  });
});

describe('a lock', () => {
  it('has one holder at a time, with a higher token each time', async () => {
    await cluster.leader();
    const held: string[] = [];
    const acquire = (id: string) =>
      lock(sliceAt(id, 'locks'), 'l').subscribe((token) => held.push(`${id} ${token}`));
    const first = acquire('a');
    await advance();
    const second = acquire('b');
    await advance(30_000);
    expect(held).toHaveLength(1);
    first.unsubscribe();
    await advance();
    expect(held.map((each) => each[0])).toEqual(['a', 'b']);
    const [one = 0, two = 0] = held.map((each) => Number(each.split(' ')[1]));
    expect(two).toBeGreaterThan(one);
    second.unsubscribe();
    await advance();
    expect(cluster.node('a').state.locks).toEqual({});
  });

  it('ends the work of an isolated node before another node begins', async () => {
    const leader = await cluster.leader();
    const [follower] = await cluster.followers();
    const events: string[] = [];
    const work = (who: string) => () =>
      new Observable<never>(() => {
        events.push(`${who} begins`);
        return () => events.push(`${who} ends`);
      });
    const first = whileLocked(sliceAt(leader.id, 'locks'), 'l', work('first')).subscribe();
    await advance();
    const second = whileLocked(sliceAt(follower.id, 'locks'), 'l', work('second')).subscribe();
    cluster.cut$.next([leader.id]);
    await advance(40_000);
    cluster.cut$.next([]);
    await advance(40_000);
    expect(events).toEqual(['first begins', 'first ends', 'second begins']);
    second.unsubscribe();
    await advance();
    expect(events.slice(3)).toEqual(['second ends', 'first begins']);
    first.unsubscribe();
    await advance();
  });

  it('is released only by its token', async () => {
    await cluster.leader();
    const { dispatch } = sliceAt('a', 'locks');
    const ask = { type: 'acquire', name: 'l', owner: 'x', forMs: 10 } as const;
    const token = await outcomeOf(dispatch(ask));
    expect(await outcomeOf(dispatch(ask))).toBe(token);
    expect(await outcomeOf(dispatch({ ...ask, owner: 'y' }))).toBeNull();
    expect(await outcomeOf(dispatch({ type: 'release', name: 'l', token: 1 }))).toBeNull();
    expect(await outcomeOf(dispatch({ type: 'release', name: 'l', token: token as number }))).toBe(
      token,
    );
    const later = await outcomeOf(dispatch({ ...ask, owner: 'y' }));
    expect(later).toBeGreaterThan(token as number);
  });
});

it('a rate limit holds for all nodes together in each window', async () => {
  await cluster.leader();
  const options = { key: 'mail', limit: 10, windowMs: 60_000, share: 3 };
  const callers = cluster.ids.map((id) => rateLease(sliceAt(id, 'rates'), options));
  const spend = async (): Promise<number> => {
    let spent = 0;
    for (const caller of [...callers, ...callers, ...callers, ...callers, ...callers, ...callers]) {
      if ((await outcomeOf(caller())) === true) spent += 1;
    }
    return spent;
  };
  expect(await spend()).toBe(10);
  expect(await spend()).toBe(0);
  await advance(60_000);
  expect(await spend()).toBe(10);
  // Concurrent calls share a lease, and take another one while the limit allows it.
  await advance(60_000);
  const [caller = () => Promise.resolve(false)] = callers;
  const many = (await outcomeOf(
    Promise.all(Array.from({ length: 14 }, () => caller())),
  )) as boolean[];
  expect(many.filter((isWithin) => isWithin)).toHaveLength(10);
  // Permits of a window that ends before the answer arrives are void.
  const real = sliceAt('a', 'rates');
  const dispatch: typeof real.dispatch = async (command) => {
    const result = await real.dispatch(command);
    await new Promise((resolve) => setTimeout(resolve, 20));
    return result;
  };
  const brief = rateLease({ ...real, dispatch }, { ...options, key: 'brief', windowMs: 10 });
  expect(await outcomeOf(brief())).toBe(false);
});

it('a rate limit has its full time on each node, also after a restart', () => {
  const ask = { key: 'mail', want: 9, limit: 10, windowMs: 100 };
  const requests = [
    { window: 0, ageMs: 0 },
    { window: 1, ageMs: 60 },
    // This node has restarted, and knows no more than the log.
    { window: 1, ageMs: 5 },
    // This one does not know the newest window yet.
    { window: 0, ageMs: 900 },
    { window: 1, ageMs: 100 },
  ];
  let state = rates.initialState;
  const granted = requests.map((request) => {
    const outcome = rates.reducer(state, { ...ask, ...request }, { term: 1, index: 1, offset: 0 });
    ({ state } = outcome);
    return [outcome.result.window, outcome.result.granted, state['mail']?.ageMs];
  });
  expect(granted).toEqual([
    [1, 9, 0],
    [1, 1, 60],
    [1, 0, 60],
    [1, 0, 60],
    [2, 9, 0],
  ]);
});

it('locks and rate limits go on after a clock was an hour ahead', async () => {
  await cluster.leader();
  const hour = 3_600_000;
  const rate = { key: 'mail', limit: 1, windowMs: 1000 };
  vi.setSystemTime(Date.now() + hour);
  const acquire = { type: 'acquire', name: 'l', owner: 'dead', forMs: 1000 } as const;
  expect(await outcomeOf(sliceAt('a', 'locks').dispatch(acquire))).toBeGreaterThan(0);
  expect(await outcomeOf(rateLease(sliceAt('a', 'rates'), rate)())).toBe(true);
  vi.setSystemTime(Date.now() - hour);
  const isAllowed = rateLease(sliceAt('b', 'rates'), rate);
  const tokens: number[] = [];
  const held = lock(sliceAt('b', 'locks'), 'l').subscribe((token) => tokens.push(token));
  await advance(2000);
  expect(await outcomeOf(isAllowed())).toBe(true);
  expect(tokens).toHaveLength(1);
  held.unsubscribe();
  await advance();
});

describe('a name that snapshots can not contain', () => {
  const asked = { owner: 'x', forMs: 1, window: 1, want: 1, limit: 1, firing: 1 };

  it.each(['locks', 'jobs', 'rates', 'settings'] as const)('is refused by %s', async (name) => {
    const leader = await cluster.leader();
    const command = { ...asked, type: 'acquire', value: 1, version: null };
    const named = { ...command, name: '__proto__', job: '__proto__', key: '__proto__' };
    const error = await outcomeOf(leader.dispatch({ slice: name, command: named }));
    expect(error).toBeInstanceOf(CommandFailed);
    expect((error as Error).message).toContain('__proto__');
  });
});

describe('effects', () => {
  it('run on the leader only, once, and are marked as done in the log', async () => {
    await cluster.leader();
    const shipped: string[] = [];
    for (const id of cluster.ids) {
      const ship = (each: Committed<string>) =>
        timer(50).pipe(
          map(() => {
            shipped.push(`${id} ${each.command}`);
            return each;
          }),
        );
      effects(sliceAt(id, 'shop'), (committed$) => committed$.pipe(mergeMap(ship))).subscribe();
    }
    const { dispatch } = sliceAt('b', 'shop');
    for (const command of ['ship 1', 'stay', 'ship 2']) {
      await outcomeOf(dispatch({ type: 'do', command }));
    }
    await advance(1000);
    const { id } = await cluster.leader();
    expect(shipped).toEqual([`${id} ship 1`, `${id} ship 2`]);
    expect(cluster.node('a').state.shop).toEqual({ state: ['ship 1', 'stay', 'ship 2'], due: [] });
  });

  it('run again on the next leader when the old one was lost before they were done', async () => {
    const leader = await cluster.leader();
    const rest = cluster.ids.filter((id) => id !== leader.id);
    const begun: string[] = [];
    const slowly = (id: string) => (committed$: Observable<Committed<string>>) =>
      committed$.pipe(
        mergeMap((each) => {
          begun.push(`${id} ${each.at.index}`);
          return timer(id === leader.id ? 1e6 : 10).pipe(map(() => each));
        }),
      );
    for (const id of cluster.ids) effects(sliceAt(id, 'shop'), slowly(id)).subscribe();
    await outcomeOf(sliceAt(leader.id, 'shop').dispatch({ type: 'do', command: 'ship' }));
    await advance();
    cluster.cut$.next([leader.id]);
    const next = await cluster.leader(...rest);
    await advance(2000);
    expect(begun.map((each) => each.split(' ')[0])).toEqual([leader.id, next.id]);
    expect(new Set(begun.map((each) => each.split(' ')[1])).size).toBe(1);
    expect(next.state.shop.due).toEqual([]);
  });

  it('are marked as done by a later attempt when the first one fails', async () => {
    const leader = await cluster.leader();
    const real = sliceAt(leader.id, 'shop');
    let refusals = 2;
    const dispatch: typeof real.dispatch = (command, how) => {
      if (command.type !== 'done' || refusals === 0) return real.dispatch(command, how);
      refusals -= 1;
      return Promise.reject(new Overloaded());
    };
    const begun: string[] = [];
    const handle = (committed$: Observable<Committed<string>>): typeof committed$ =>
      committed$.pipe(tap(({ command }) => begun.push(command)));
    effects({ ...real, dispatch }, handle).subscribe();
    await outcomeOf(real.dispatch({ type: 'do', command: 'ship' }));
    await advance(5000);
    expect(leader.state.shop.due).toEqual([]);
    expect(begun).toEqual(['ship']);
  });

  it('have a limit', () => {
    const due = Array.from({ length: maxDue }, () => ({
      at: { term: 1, index: 1, offset: 0 },
      command: 'ship',
    }));
    const at = { term: 1, index: 2, offset: 0 };
    const ship = () => shop.reducer({ state: [], due }, { type: 'do', command: 'ship' }, at);
    expect(ship).toThrow('effects are due already');
  });
});
