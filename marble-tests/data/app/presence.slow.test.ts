/** Records that last while a page subscribes. */
import { catchError, EMPTY, Subject, switchMap } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { seen } from './slow-link.js';
import { upTo } from './stepped-cluster.js';
import { app, groups, started, tracker } from './tracker.js';

async function watched() {
  const all = await started();
  const viewers = seen(all.cluster.connect({ name: 'bob' }, ['c']).query.viewers());
  await all.cluster.pass(100);
  return { ...all, viewers };
}

it('lasts through a failover, goes with its tab, and leaves no key', async () => {
  const { cluster, api, viewers } = await watched();
  const keys = seen(api.query.here(1));
  await cluster.pass(10_000);
  cluster.cut$.next(['a']);
  await cluster.pass(10_000);
  expect(await cluster.select((db) => db.viewers.keys())).toEqual(keys);
  api.close();
  await cluster.pass(1000);
  expect(viewers).toEqual(['', 'ann 1', '']);
  await cluster.pass(7000);
  expect(cluster.storeOfB?.store.keys.count({ start: '$h', end: '$i' })).toBe(0);
});

it('changes with its input, and keeps its key', async () => {
  const { cluster, api, viewers } = await watched();
  const at$ = new Subject<number>();
  const keys = seen(at$.pipe(switchMap(api.query.here)));
  for (const at of upTo(300)) {
    at$.next(at);
    if (at % 100 === 99) await cluster.pass(1000);
  }
  const written = [0, 99, 100, 199, 200, 299].map((at) => `ann ${at}`);
  expect([viewers, new Set(keys).size]).toEqual([['', ...written], 1]);
});

it('goes with a dead node, also in hundreds, and returns with the page', async () => {
  const { cluster, viewers } = await watched();
  const page = cluster.connect({ name: 'ann' }, ['b']);
  for (const at of upTo(400)) seen(page.query.here(at));
  await cluster.pass(1000);
  const count = () => String(viewers.at(-1)).split('ann').length - 1;
  expect(count()).toBe(400);
  await cluster.settle(cluster.node('b').stop());
  await cluster.pass(6000);
  expect(count()).toBe(0);
  cluster.start('b');
  await cluster.pass(6000);
  expect(count()).toBe(400);
});

it('ends when its user loses the right, or its record is invalid', async () => {
  const { cluster, api, viewers, setRole } = await watched();
  const [good, bad] = [seen(api.query.here(1)), seen(api.query.here(-1))];
  await cluster.pass(1000);
  await setRole('ann', 'banned');
  await cluster.pass(1000);
  expect([good[1], bad, viewers]).toEqual(['forbidden', ['rxraft/internal'], ['', 'ann 1', '']]);
  expect(cluster.reported).toEqual([expect.stringContaining('here: a record of viewers')]);
});

it('waits for a leader whose program has it', async () => {
  const { cluster } = await started();
  await cluster.deploy(app({ viewers: groups.viewers }));
  await cluster.pass(2000);
  await cluster.deploy(tracker, ['b']);
  const keys = seen(cluster.connect({ name: 'ann' }, ['b']).query.here(1));
  await cluster.pass(5000);
  expect(keys).toEqual([]);
  await cluster.deploy(tracker, ['a', 'c']);
  await cluster.pass(8000);
  expect(await cluster.select((db) => db.viewers.keys())).toEqual([keys.at(-1)]);
});

it("can't be written by a command of a page", async () => {
  const { cluster } = await started(1);
  const input = { holder: 'h', record: { table: 'cards', key: 'c0' } };
  expect(await cluster.codeOf(cluster.page().command('$presence ', input))).toBe(
    'rxraft/not-found',
  );
});

it('follows its input beside a query that rests, and goes at a refusal', async () => {
  const { cluster, api, viewers, setRole } = await watched();
  const at$ = new Subject<number>();
  seen(at$.pipe(switchMap((at) => api.query.here(at).pipe(catchError(() => EMPTY)))));
  await cluster.pass(100);
  vi.spyOn(cluster.sessionsOf('b').queries, 'request').mockReturnValue();
  for (const at of upTo(40)) {
    if (at === 30) await setRole('ann', 'banned');
    at$.next(at);
    await cluster.pass(100);
  }
  expect(viewers).toEqual(['', ...upTo(30).map((at) => `ann ${at}`), '']);
});
