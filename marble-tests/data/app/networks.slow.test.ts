/** Pages on slow and changing networks. */
import { firstValueFrom, map, timer } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { UserLimits } from '../../../adapters/data/app/model/users.js';
import { ann, notes } from './notes.js';
import { PlainPage, serve } from './served.js';
import { LinkedCluster, seen } from './slow-link.js';
import { upTo } from './stepped-cluster.js';

async function started(text = 'old', userLimits: Partial<UserLimits> = {}) {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const cluster = new LinkedCluster(notes, { userLimits });
  const write = (next: string) =>
    cluster.settle(cluster.node('a').as(ann).command.write(['k', next]));
  await write(text);
  return { cluster, write, warn };
}

describe('a page keeps its connection', () => {
  it('through an upload of 80 seconds', async () => {
    const { cluster } = await started();
    await cluster.settle(cluster.page({ up: 3000 }).command('write', ['k', 'x'.repeat(240_000)]));
    expect(cluster.connections).toBe(1);
  });

  it.each([
    ['a long value', '+=😀x'.repeat(50_000), 1],
    ['many first values', 'x'.repeat(1000), 300],
  ])('through a download of 80 seconds: %s', async (_, text, count) => {
    const { cluster } = await started(text);
    const page = cluster.page({ down: 4000 });
    const values = upTo(count).map(() => seen(page.query('text', 'k')));
    await cluster.settle(page.command('add', undefined));
    expect(values.every(([value]) => value === text)).toBe(true);
    expect(cluster.connections).toBe(1);
  });

  it('with plain frames, which stay whole', async () => {
    const text = '😀x'.repeat(70_000);
    const { cluster, write } = await started(text);
    const [socket, frames] = [cluster.socket({ down: 4000 }), [] as unknown[]];
    socket.on('open', () => socket.send('{"id":1,"type":"subscribe","name":"text","input":"k"}'));
    socket.on('message', (data: Buffer) => frames.push(JSON.parse(String(data))));
    await cluster.until(() => frames.length > 0);
    await write('new');
    await cluster.pass(1000);
    expect(frames).toMatchObject([{ value: text }, { value: 'new' }]);
  });

  it('with a round trip of three seconds', async () => {
    const { cluster } = await started();
    cluster.page({ delayMs: 1500 });
    await cluster.pass(40_000);
    expect(cluster.connections).toBe(1);
  });

  it('while its frames wait for their rate', async () => {
    const { cluster } = await started('', { framesPerSecond: 2 });
    const page = cluster.page();
    await cluster.settle(page.command('write', ['k', 'x'.repeat(200_000)]));
    await cluster.settle(page.command('add', undefined));
    expect(cluster.connections).toBe(1);
  });

  it.each([
    [ann, 'old'],
    [null, 'rxraft/unauthenticated'],
  ])('while authenticate takes nine seconds to return %j', async (user, expected) => {
    const { cluster } = await started();
    const authenticate = () => firstValueFrom(timer(9000, cluster.virtual).pipe(map(() => user)));
    const page = cluster.page({ authenticate });
    const values = upTo(100).map(() => seen(page.query('text', 'k')));
    await cluster.pass(10_000);
    expect(values.flat()).toEqual(Array(100).fill(expected));
    expect(cluster.connections).toBe(1);
  });
});

describe('a dead connection', () => {
  it('is left in the middle of an upload', async () => {
    const { cluster } = await started();
    const saved = cluster.page({ up: 10_000 }).command('write', ['k', 'x'.repeat(200_000)]);
    await cluster.pass(10_000);
    cluster.changeNetwork();
    await cluster.pass(6200);
    expect(cluster.connections).toBe(2);
    await cluster.settle(saved);
  });

  it.each(['connections', 'subscriptions', 'recordsRead'])(
    'gives its page its %s',
    async (limit) => {
      const { cluster, write } = await started('old', { [limit]: 1 });
      const values = seen(cluster.page().query('text', 'k'));
      await cluster.pass(1000);
      cluster.changeNetwork();
      await write('new');
      await cluster.pass(7000);
      expect(values).toEqual(['old', 'new']);
    },
  );

  it.each(['subscriptions', 'recordsRead'])('only delays another page at its %s', async (limit) => {
    const { cluster, warn } = await started('old', { [limit]: 1 });
    const old = cluster.page();
    seen(old.query('text', 'k'));
    await cluster.pass(1000);
    cluster.changeNetwork();
    old.close();
    const values = seen(cluster.page().query('count', 'left'));
    await cluster.until(() => values.length > 0);
    expect(values).toEqual([0]);
    expect(warn.mock.calls[0]?.[0]).toMatch(new RegExp(`${limit} .* the query text takes 1`));
  });
});

it('a connection beyond the limit must replace one of its own page', async () => {
  const { cluster } = await started('old', { connections: 1 });
  const statuses = seen(cluster.page().status$);
  await cluster.pass(1000);
  const silent = cluster.socket();
  await cluster.until(() => silent.readyState === silent.CLOSED);
  const other = cluster.page();
  const values = seen(other.query('text', 'k'));
  await cluster.pass(5000);
  expect(JSON.stringify(other.status$.value)).toContain('userLimits.connections');
  expect([values, statuses]).toEqual([[], [{ type: 'connecting' }, { type: 'live' }]]);
});

it('the server names each refused origin once, as text, and ten at most', async () => {
  const warnings: string[] = [];
  const { url } = await serve({ onWarning: (text) => warnings.push(text) });
  for (const at of upTo(30)) {
    const origin = `http://shop${at >> 1}\x9b`;
    await expect(PlainPage.open(`${url}?ann`, { origin })).rejects.toThrow('403');
  }
  const named = warnings.filter((text) => text.includes('the option origins'));
  expect(named).toHaveLength(10);
  expect(named[1]).toContain('"http://shop1\\u009b"');
});
