/** The commands of a client are applied once and in order, and `notApplied` stays true. */
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { Client } from '../../../adapters/data/app/client/client.js';
import type { ClientFrame, ServerFrame } from '../../../adapters/data/app/wire/frames.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { callerOf } from '../../../adapters/data/app/model/users.js';
import { advance } from '../../stepped-time.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const { command, app } = defineApp({
  user: z.string(),
  tables: { lists: table(z.array(z.number())), texts: table(z.string()) },
});
const lists = app({
  append: command(z.number(), ({ db, user }, value) => {
    db.lists.set(user, [...(db.lists.get(user) ?? []), value]);
    return value;
  }),
  fill: command(z.number(), ({ db }, length) => db.texts.set('big', 'x'.repeat(length))),
  clear: command(({ db }) => db.texts.delete('big')),
  rewrite: command(z.number(), ({ db, user }, count) => {
    for (let at = 1; at <= count; at += 1) db.lists.set(user, [at]);
  }),
});

class Cluster extends SteppedCluster<typeof lists> {
  /** The command frames that `page` has sent. */
  readonly frames: ClientFrame[] = [];
  /** The link of `page` delivers nothing, until its next connection. */
  isFrozen = false;

  page(timeoutMs = 30_000) {
    const scheduler = this.virtual;
    const client = new Client({
      scheduler,
      timeoutMs,
      now: () => scheduler.now(),
      random: () => 1,
      dial: (_, events) => {
        this.isFrozen = false;
        const opened = this.open((text) => scheduler.schedule(() => events.onText(text)));
        scheduler.schedule(() => events.onOpen());
        const send = (text: string) => {
          const frame = JSON.parse(text) as ClientFrame;
          if (frame.type === 'command') this.frames.push(frame);
          if (!this.isFrozen) opened?.session.receive(frame);
        };
        return { send, close: () => opened?.close() };
      },
    });
    onTestFinished(() => client.close());
    return client;
  }

  /** Sends frames on a new connection, and returns the answers. */
  async deliver(frames: readonly ClientFrame[]) {
    const answers: ServerFrame[] = [];
    const opened = this.open((text) => answers.push(JSON.parse(text) as ServerFrame));
    for (const frame of frames) opened?.session.receive(frame);
    await this.until(() => answers.length === frames.length);
    opened?.close();
    return answers;
  }

  listOf(user = 'ann') {
    return this.select((db) => db.lists.get(user));
  }

  skipMinutes(minutes: number) {
    advance(this.virtual, minutes * 60_000);
  }

  private open(onText: (text: string) => unknown) {
    return this.sessions.get('b')?.open(callerOf(lists, 'ann', false), {
      isBusy: false,
      send: (frames) => frames.forEach(onText),
      close: () => undefined,
    });
  }
}

const append = (id: number, requestId?: string) =>
  ({ id, type: 'command', name: 'append', input: id, requestId }) as const;

it('keeps the order of pages and of the server while leaders change', async () => {
  const cluster = new Cluster(lists, { writeMs: { a: 15, b: 25, c: 35 } });
  const pages = cluster.ids.map((id) => cluster.connect(`page ${id}`, [id, ...cluster.ids]));
  const calls = [];
  for (const at of upTo(200)) {
    if (at % 35 === 30) cluster.cut$.next(['abc'.charAt(Math.floor(at / 35) % 3)]);
    calls.push(...pages.map((page) => page.command.append(at)));
    calls.push(...cluster.ids.map((id) => cluster.node(id).as(id).command.append(at)));
    await cluster.pass(40);
  }
  cluster.cut$.next([]);
  await cluster.settle(Promise.all(calls));
  expect(await cluster.select((db) => db.lists.values())).toEqual(Array(6).fill(upTo(200)));
});

it('applies all commands of two tabs that share the room for three', async () => {
  const cluster = new Cluster(lists, { userLimits: { pendingCommands: 3 }, writeMs: { a: 5 } });
  const tabs = [cluster.page(), cluster.page()];
  const calls = upTo(400).map(async (at) => tabs[at % 2]?.command('append', at));
  await cluster.settle(Promise.all(calls));
  const applied = (await cluster.listOf()) ?? [];
  const byTab = (all: number[]) => [0, 1].map((tab) => all.filter((at) => at % 2 === tab));
  expect(byTab(applied)).toEqual(byTab(upTo(400)));
});

it('refuses plain frames beyond the room, and promises nothing about a request id', async () => {
  const cluster = new Cluster(lists, { userLimits: { pendingCommands: 1 } });
  expect(await cluster.deliver([append(1), append(2), append(3, 'r')])).toMatchObject([
    { id: 2, error: { code: 'rxraft/limit', outcome: 'notApplied' } },
    { id: 3, error: { code: 'rxraft/limit', outcome: 'unknown' } },
    { id: 1, value: 1 },
  ]);
});

it('does not apply commands that were given up after a later one', async () => {
  const cluster = new Cluster(lists);
  const page = cluster.page(1000);
  await cluster.settle(page.command('append', 0));
  cluster.isFrozen = true;
  const lost = Promise.allSettled([1, 2].map((at) => page.command('append', at)));
  expect(await cluster.settle(lost)).toMatchObject(
    Array(2).fill({ reason: { outcome: 'unknown' } }),
  );
  const late = cluster.frames.slice(1);
  await cluster.until(() => !cluster.isFrozen);
  await cluster.settle(page.command('append', 3));
  await cluster.deliver(late);
  expect(await cluster.listOf()).toEqual([0, 3]);
});

it.each([
  ['stores its refusal', 0, 'notApplied'],
  ['has no room for its refusal', 50, 'unknown'],
])('does not apply a late sending after a full store %s', async (_, refusals, outcome) => {
  const cluster = new Cluster(lists, { maxStateBytes: 20_000 });
  const page = cluster.page();
  const bob = cluster.node('b').as('bob').command;
  await cluster.settle(bob.fill(19_880));
  for (const at of upTo(refusals)) await cluster.request('bob', `${at}`, 'append', at);
  await cluster.pass(100);
  cluster.isFrozen = true;
  const refusal = { code: 'rxraft/full', outcome };
  await expect(cluster.settle(page.command('append', 1))).rejects.toMatchObject(refusal);
  await cluster.settle(bob.clear());
  await cluster.deliver(cluster.frames.slice(0, 1));
  expect(await cluster.listOf()).toBeUndefined();
});

it('keeps outcomes for an hour of elapsed time, and then refuses late sendings', async () => {
  let now = 0;
  const cluster = new Cluster(lists, { ids: ['b'], now: () => now });
  const page = cluster.page();
  await cluster.settle(page.command('append', 1));
  await cluster.deliver([append(2, 'r')]);
  now += 86_400_000;
  cluster.skipMinutes(60);
  await cluster.deliver([append(2, 'r')]);
  expect(await cluster.listOf()).toEqual([1, 2]);
  now = 0;
  cluster.skipMinutes(11);
  expect(cluster.storeOfB?.store.keys.count({ start: '$requests/', end: '$requests0' })).toBe(0);
  await cluster.deliver([...cluster.frames]);
  await cluster.settle(page.command('append', 3));
  expect(await cluster.listOf()).toEqual([1, 2, 3]);
});

it('logs the commands of a turn as one transaction', async () => {
  const cluster = new Cluster(lists);
  await cluster.deliver([append(0)]);
  const answers = await cluster.deliver(upTo(50).map((at) => append(at)));
  expect(new Set(answers.map(({ revision }) => revision)).size).toBe(1);
});

it('counts a record once that a command sets again and again, and ends a loop', async () => {
  const cluster = new Cluster(lists);
  const { rewrite } = cluster.connect('ann').command;
  await cluster.settle(rewrite(5000));
  expect(await cluster.codeOf(rewrite(1e15))).toBe('rxraft/limit');
  expect(await cluster.listOf()).toEqual([5000]);
});
