/** The recipes continue on the log and the snapshot that a release has written. */
import { lastValueFrom, of } from 'rxjs';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { cleanUp, temporaryFolder } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { current, releases, type Version } from './versions.js';

afterEach(cleanUp);

async function start(version: Version, folder: string, address: string, entries: number) {
  const recipes = await version.import<typeof import('rxraft/recipes')>('rxraft/recipes');
  const { replica } = await version.import<typeof import('rxraft/replica')>('rxraft/replica');
  const { jobs, locks, rates, settings, slice } = recipes;
  const parts = { jobs, locks, rates, settings };
  const place = { id: 'a', nodes: { a: address }, folder, timeoutMs: 60_000 };
  const node = replica({ ...recipes.slices(parts), ...place, snapshotEvery: { entries } });
  onTestFinished(() => node.stop());
  const token$ = recipes.whileLocked(slice(node, parts, 'locks'), 'l', ({ token }) => of(token));
  return {
    node,
    token: () => lastValueFrom(token$),
    jobs: slice(node, parts, 'jobs'),
    rates: slice(node, parts, 'rates'),
    live: recipes.liveSettings(slice(node, parts, 'settings'), { size: 1 }),
    removeJob: recipes.removeJob,
  };
}

describe.each(releases)('the recipes of $number', (release) => {
  it.each([
    ['a log', 1000],
    ['a snapshot', 3],
  ])('keep their state in %s, and allow removals afterwards', async (_, entries) => {
    const [address = ''] = await freeAddresses(1);
    const folder = temporaryFolder();
    const old = await start(release, folder, address, entries);
    const token = await old.token();
    const request = { key: 'k', window: 1, ageMs: 0, want: 1, limit: 1, windowMs: Infinity };
    await old.rates.dispatch(request);
    const refusal = await old.rates.dispatch(request);
    await old.jobs.dispatch({ job: 'j', firing: 1 });
    await old.live.set('size', 2);
    const before = await old.node.read((state) => state);
    await old.node.stop();

    const now = await start(current, folder, address, entries);
    expect(await now.node.read((state) => state)).toEqual(before);
    expect(await now.rates.dispatch(request)).toEqual(refusal);
    expect(await now.token()).toBeGreaterThan(token);
    await now.live.remove('size');
    expect(await now.removeJob(now.jobs, 'j')).toBe(true);
    expect(await now.node.read(({ jobs }) => jobs)).toEqual({ 'rxraft:removed:j': [1] });
  });
});
