/** The third argument of `onError`. */
import { firstValueFrom, noop } from 'rxjs';
import { describe, expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import type { App, ErrorContext } from '../../../adapters/data/app/index.js';
import { cron, defineApp, table } from '../../../adapters/data/app/index.js';
import type { AppOptions } from '../../../adapters/data/app/node.js';
import { SteppedCluster } from './stepped-cluster.js';

const User = z.object({ id: z.string(), token: z.string() });
const ann = { id: 'ann', token: 'secret' };

function fail(): never {
  throw new Error('broken');
}

const builderOf = (migrations = {}) =>
  defineApp({
    user: User,
    tables: { notes: table(z.string(), { migrations }), viewers: table(z.string()) },
  });
const { app, command, query, task, trigger, presence } = builderOf();
const procedures = {
  book: command(z.string(), fail),
  own: command.internal(fail),
  mine: query(z.string(), fail),
  here: presence('viewers', z.string(), fail),
  charge: task(z.string(), fail, { attempts: 2 }),
  slow: task(z.string(), () => new Promise(noop), { timeoutMs: 500 }),
  plan: command(z.string(), ({ schedule }, name) => schedule({ key: 'pay/1' }, name, 'secret')),
  drop: command(({ cancel }) => cancel('slow', 'pay/1')),
  save: command(({ db }) => db.notes.set('k', 'secret')),
};

function start<A extends App>(program: A) {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const cluster = new SteppedCluster(program);
  const reports = async (count = 1): Promise<readonly ErrorContext[]> => {
    await cluster.until(() => cluster.contexts.length >= count);
    return cluster.contexts;
  };
  return { cluster, reports };
}

describe('the context of an error', () => {
  it('names the user of a command from a page, a follower or the leader', async () => {
    const { cluster, reports } = start(app(procedures));
    for (const api of [cluster.connect(ann), cluster.node('b').as(ann), cluster.node('a').as(ann)])
      await cluster.codeOf(api.command.book('secret'));
    expect(await reports()).toEqual(
      Array(3).fill({ kind: 'command', name: 'book', userId: 'ann' }),
    );
    expect(cluster.reported).toEqual(Array(3).fill('command book: broken'));
  });

  it('has no user for a command of the program', async () => {
    const { cluster, reports } = start(app(procedures));
    await cluster.codeOf(cluster.node('b').command.own());
    expect(await reports()).toEqual([{ kind: 'command', name: 'own' }]);
  });

  it('names each user of a query', async () => {
    const { cluster, reports } = start(app(procedures));
    for (const api of [cluster.connect(ann), cluster.node('b').as({ ...ann, id: 'bob' })])
      await cluster.codeOf(firstValueFrom(api.query.mine('secret')));
    expect(await reports()).toEqual([
      { kind: 'query', name: 'mine', userId: 'ann' },
      { kind: 'query', name: 'mine', userId: 'bob' },
    ]);
  });

  it('names the user of a presence', async () => {
    const { cluster, reports } = start(app(procedures));
    await cluster.codeOf(firstValueFrom(cluster.connect(ann).query.here('secret')));
    expect(await reports()).toEqual([{ kind: 'presence', name: 'here', userId: 'ann' }]);
  });

  it.each([
    ['task', 'charge'],
    ['timer', 'book'],
  ])('has the user, the key and the attempt of a %s', async (kind, name) => {
    const { cluster, reports } = start(app(procedures));
    await cluster.settle(cluster.connect(ann).command.plan(name));
    expect(await reports(2)).toEqual(
      [1, 2].map((attempt) => ({ kind, name, userId: 'ann', key: 'pay/1', attempt })),
    );
  });

  it('names a task that was cancelled during its attempt', async () => {
    const { cluster, reports } = start(app(procedures));
    const page = cluster.connect(ann);
    await cluster.settle(page.command.plan('slow'));
    await cluster.pass(100);
    await cluster.settle(page.command.drop());
    expect(await reports()).toEqual([
      { kind: 'task', name: 'slow', userId: 'ann', key: 'pay/1', attempt: 1 },
    ]);
    expect(cluster.reported[0]).toContain('replaced or cancelled');
  });

  it('has the time of a firing in the key', async () => {
    const { reports } = start(app({ tick: cron('5 * * * * *', procedures.own) }));
    const key: unknown = expect.stringMatching(/@.*:05\.000Z$/);
    expect(await reports()).toEqual([{ kind: 'timer', name: 'tick', key, attempt: 1 }]);
  });

  it('names a cron that the leader cannot fire', async () => {
    const repeat = command(({ schedule }) => schedule({ cron: '9 * * * * *', key: 'k' }, 'save'));
    const { cluster, reports } = start(app({ ...procedures, repeat }));
    await cluster.settle(cluster.node('b').as(ann).command.repeat());
    await cluster.deploy(app({ repeat }));
    expect(await reports()).toEqual([{ kind: 'cron', name: 'save', userId: 'ann', key: 'k' }]);
  });

  it('names the command or the edit in which a trigger throws', async () => {
    const { cluster, reports } = start(app({ ...procedures, check: trigger('notes', fail) }));
    await cluster.codeOf(cluster.connect(ann).command.save());
    await cluster.settle(
      cluster.adminOfB().edit([{ type: 'set', table: 'notes', key: 'k', record: '"secret"' }]),
    );
    expect(await reports(2)).toEqual([
      { kind: 'command', name: 'save', userId: 'ann' },
      { kind: 'edit' },
    ]);
    expect(cluster.reported[0]).toBe('trigger check, in command save: broken');
  });

  it.each([
    ['trigger', app({ check: trigger('notes', fail, { existing: true }) })],
    ['migration', builderOf({ check: fail }).app({})],
  ])('names the %s that fails at a stored record', async (kind, next) => {
    const { cluster, reports } = start(app(procedures));
    await cluster.settle(cluster.node('b').as(ann).command.save());
    await cluster.deploy(next);
    expect((await reports())[0]).toEqual({ kind, name: 'check' });
  });
});

describe('the id in the context', () => {
  it.each<[string, unknown, string | undefined, ((user: unknown) => string)?]>([
    ['is the field id', ann, 'ann'],
    ['is a text for a number', { id: 0, token: 'secret' }, '0'],
    ['is a user that is a string', 'ann', 'ann'],
    ['is the result of userId', ann, 'gym/ann', (user) => `gym/${(user as typeof ann).id}`],
    ['is missing for an object without an id', { name: 'ann', token: 'secret' }, undefined],
    ['is missing if the id is an object', { id: ann }, undefined],
  ])('%s', async (_, user, expected, userId) => {
    const define = defineApp({ user: z.unknown(), tables: {}, ...(userId && { userId }) });
    const { cluster, reports } = start(define.app({ book: define.command(fail) }));
    await cluster.codeOf(cluster.node('b').as(user).command.book());
    expect(await reports()).toEqual([{ kind: 'command', name: 'book', userId: expected }]);
  });

  it('is missing if userId throws for the user of an earlier program', async () => {
    const { cluster, reports } = start(app(procedures));
    await cluster.settle(cluster.node('b').as(ann).command.plan('book'));
    await reports();
    const next = defineApp({ user: User, tables: {}, userId: fail });
    await cluster.deploy(next.app({ book: next.command(z.string(), fail) }));
    expect((await reports(2))[1]).toEqual({
      kind: 'timer',
      name: 'book',
      key: 'pay/1',
      attempt: 2,
    });
  });
});

it('lets a handler use the context, or leave it out', () => {
  type Handler = NonNullable<AppOptions['onError']>;
  const handler: Handler = (_error, _source, context) => {
    expectTypeOf(context).toEqualTypeOf<ErrorContext>();
  };
  expectTypeOf<(error: unknown, source: string) => void>().toExtend<Handler>();
  expect(handler).toHaveLength(3);
});
