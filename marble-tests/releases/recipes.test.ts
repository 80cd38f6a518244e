/** The recipes of both versions on one log. */
import { defer, finalize, lastValueFrom, merge, of, repeat, timer } from 'rxjs';
import { afterAll, afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import * as recipes from '../../adapters/recipes/index.js';
import type * as Observers from '../../adapters/reducer/observe.js';
import type * as Replicas from '../../adapters/reducer/replica.js';
import { withFormat } from '../../adapters/reducer/state/active-format.js';
import { cleanUp, temporaryFolder } from '../cluster/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { ReplicaCluster } from '../replica/replica-cluster.js';
import type { Version } from './versions.js';
import { current, second } from './versions.js';

afterAll(cleanUp);
afterEach(() => vi.useRealTimers());

it('both versions apply all commands alike, and never hold a lock together', async () => {
  const old = await second.import<typeof recipes>('rxraft/recipes');
  const partsOf = ({ locks, jobs, rates }: typeof recipes) => ({ locks, jobs, rates });
  const parts = partsOf(recipes);
  const whole = recipes.slices(parts);
  const reducer = vi.fn(whole.reducer);
  vi.useFakeTimers();
  const cluster = new ReplicaCluster({
    initialState: whole.initialState,
    reducer: (...input: Parameters<typeof whole.reducer>) => reducer(...input),
  });
  await cluster.leader();
  let holders = 0;
  const counts: number[] = [];
  const work$ = defer(() => {
    counts.push((holders += 1));
    return timer(50).pipe(finalize(() => (holders -= 1)));
  });
  for (const node of cluster.all) {
    const { slice, whileLocked, rateLease, runOnce } = node.id === 'b' ? old : recipes;
    merge(
      whileLocked(slice(node, parts, 'locks'), 'l', () => work$).pipe(repeat(4)),
      rateLease(slice(node, parts, 'rates'), { key: 'k', limit: 2, windowMs: 2000 })(),
      runOnce(slice(node, parts, 'jobs'), 'j', of(1, 3), () => of(null)),
    ).subscribe();
  }
  await vi.advanceTimersByTimeAsync(20_000);
  await cluster.stop();
  expect(counts).toEqual(Array.from({ length: 12 }, () => 1));
  const before = old.slices(partsOf(old));
  const upgrade = { active: 0, wanted: 0 };
  const outcomeOf = (reduce: () => unknown): unknown => {
    try {
      return withFormat(upgrade, reduce);
    } catch (error) {
      return error;
    }
  };
  let state = whole.initialState;
  const log = new Map(
    reducer.mock.calls.map(([, command, at]) => [JSON.stringify(at), { command, at }]),
  );
  for (const { command, at } of log.values()) {
    const outcome = outcomeOf(() => whole.reducer(state, command, at));
    expect(outcome).toEqual(outcomeOf(() => before.reducer(state, command, at)));
    if (!(outcome instanceof Error)) ({ state } = outcome as { state: typeof state });
  }
});

it('removals need all nodes upgraded; then old observers follow, and old nodes end', async () => {
  const [a = '', b = ''] = await freeAddresses(2);
  const folders = { a: temporaryFolder(), b: temporaryFolder() };
  const start = async (version: Version, id: 'a' | 'b') => {
    const own = await version.import<typeof recipes>('rxraft/recipes');
    const parts = { jobs: own.jobs, rates: own.rates, settings: own.settings };
    const whole = own.slices(parts);
    const node = (await version.import<typeof Replicas>('rxraft/replica')).replica({
      ...whole,
      id,
      nodes: { a, b },
      folder: folders[id],
      timeoutMs: 60_000,
    });
    onTestFinished(() => node.stop().catch(() => undefined));
    const [jobs, rates] = [own.slice(node, parts, 'jobs'), own.slice(node, parts, 'rates')];
    const live = own.liveSettings(own.slice(node, parts, 'settings'), { size: 1 });
    return { own, whole, node, jobs, rates, live, read: () => node.read((state) => state) };
  };
  const eventually = (check: () => unknown) => vi.waitFor(check, { timeout: 60_000 });
  const [old, mixed] = [await start(second, 'a'), await start(current, 'b')];
  const ended = { key: 'k', window: 1, ageMs: 9e9, want: 1, limit: 1, windowMs: Infinity };
  await old.rates.dispatch(ended);
  await old.rates.dispatch(ended);
  await old.jobs.dispatch({ job: 'j', firing: 1 });
  await old.live.set('size', 2);
  const before = await old.read();
  const { observe } = await second.import<typeof Observers>('rxraft/client');
  let observed: unknown;
  const observing = observe([`ws://${b}`], { ...old.whole, webSocket: WebSocket }).state$.subscribe(
    (state) => (observed = state),
  );
  onTestFinished(() => observing.unsubscribe());
  // The age of an endless window is never saved, so the state rests between the steps.
  const options = { key: 'new', limit: 1, windowMs: Infinity };
  const isAllowed = mixed.own.rateLease(mixed.rates, options);
  await expect(mixed.live.remove('size')).rejects.toThrow('upgrade, start or remove');
  await expect(mixed.jobs.dispatch({ job: null, remove: 'j' } as never)).rejects.toThrow('a name');
  expect([await old.read(), await mixed.read()]).toEqual([before, before]);

  await old.node.stop();
  const upgraded = await start(current, 'a');
  upgraded.own.rateLease(upgraded.rates, { key: 'k', limit: 1, windowMs: 1000 });
  await eventually(() => mixed.live.remove('size'));
  await eventually(() => expect(mixed.rates.state).not.toHaveProperty('k'));
  await eventually(() => expect(observed).toEqual(mixed.node.state));
  const addRaw = () => mixed.rates.dispatch({ ...ended, key: 'raw' });
  for (const change of [isAllowed, addRaw, () => mixed.live.set('size', 3)]) {
    await change();
    await eventually(() => expect(observed).toEqual(mixed.node.state));
  }

  await upgraded.read();
  await current.rxraft('snapshot', '--nodes', a);
  await upgraded.node.stop();
  const returned = await start(second, 'a');
  await expect(lastValueFrom(returned.node.state$)).rejects.toThrow('format');
  await returned.node.stop().catch(() => undefined);
  const restarted = await start(current, 'a');
  expect(await mixed.own.removeJob(mixed.jobs, 'j')).toBe(true);
  expect((await restarted.read()).jobs).toEqual({ 'rxraft:removed:j': [1] });
});
