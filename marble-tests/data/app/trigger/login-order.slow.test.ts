/** The trigger of a deleted user sees the records that refer to that user. */
import { admin } from 'better-auth/plugins/admin';
import { organization } from 'better-auth/plugins/organization';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { editCall } from '../../../../adapters/data/app/admin/edits.js';
import { byIndex, tableOf } from '../../../../adapters/data/app/auth/models.js';
import type { Target } from '../../../../adapters/data/app/client/api.js';
import { targetOf } from '../../../../adapters/data/app/client/api.js';
import type { ContextOf } from '../../../../adapters/data/app/index.js';
import { Refused } from '../../../../adapters/data/app/index.js';
import { ann, app, command, startLogins, team, trigger } from '../logins.js';

type Context = Pick<ContextOf<typeof command>, 'db' | 'schedule'>;
type OnDelete = (context: Context, key: string, before: Record<string, unknown>) => void;

const membersOf = (db: object, field: string, id: string) =>
  byIndex(tableOf(db, 'member'), [field], id);
const log = (db: Context['db'], text: string) => db.titles.set(`${1e4 + db.titles.count()}`, text);

const keepOwners: OnDelete = ({ db }, key) => {
  const members = membersOf(db, 'userId', key).values();
  if (members.some(({ role }) => role === 'owner')) throw new Refused('owner');
};
const logMemberships: OnDelete = ({ db }, key) =>
  log(db, `user of ${membersOf(db, 'userId', key).count()}`);
const logUser: OnDelete = ({ db }, _, { userId }) =>
  log(db, `member ${String(tableOf(db, 'user').get(String(userId))?.['name'])}`);

/** Ann has this many memberships of `acme`. The first one has the role. */
async function start(triggers: Record<string, OnDelete>, memberships: number, role = 'member') {
  const onDelete = ([model, run]: [string, OnDelete]) => [
    model,
    trigger(`auth.${model}` as 'auth.user', (context, { key, before, after }) => {
      if (after === undefined) run(context, key, before as Record<string, unknown>);
    }),
  ];
  const program = app({
    ...team.procedures,
    ...(Object.fromEntries(Object.entries(triggers).map(onDelete)) as object),
    idle: command.internal(() => undefined),
    remove: command.internal(z.array(z.string()), ({ db }, [model = '', ...ids]) => {
      for (const id of ids) tableOf(db, model).delete(id);
    }),
    onClose: trigger('titles', ({ db }, { key, after }) => {
      if (key !== 'close' || after === undefined) return;
      db.titles.delete(key);
      tableOf(db, 'user').delete(after);
    }),
    close: command.internal(z.string(), ({ db }, id) => db.titles.set('close', id)),
  });
  const errors: unknown[] = [];
  const { login, cluster, b } = await startLogins(
    { plugins: [organization({ teams: { enabled: true } }), admin({ defaultRole: 'admin' })] },
    { onError: (error) => void errors.push(error) },
    program,
  );
  const node = cluster.node('b');
  const { calls } = targetOf(node.command) as Target;
  const add = (model: string, record: object) =>
    login.addRecord(node, model as 'user', record as { id: string });
  const { cookie, json } = await b.ask('sign-up/email', ann);
  const { id } = json.user;
  await add('organization', { id: 'acme' });
  await Promise.all(
    Array.from({ length: memberships }, (_, at) =>
      add('member', {
        id: `${1e4 + at}`,
        organizationId: 'acme',
        userId: id,
        role: at === 0 ? role : 'member',
      }),
    ),
  );
  /** Ann's user, accounts, sessions and memberships. */
  const left = () =>
    node.read((db) => [
      tableOf(db, 'user').get(id) ? 1 : 0,
      ...['account', 'session', 'member'].map((model) =>
        byIndex(tableOf(db, model), ['userId'], id).count(),
      ),
    ]);
  const logged = () => node.read((db) => db.titles.values());
  return { login, b, node, calls, add, cookie, id, left, logged, errors };
}

type Started = Awaited<ReturnType<typeof start>>;

function requireSuccess({ status, json }: { status: number; json: object }): void {
  if (status !== 200) throw new Refused(String(Reflect.get(json, 'code')));
}

const direct: Record<string, (started: Started) => Promise<unknown>> = {
  'the route': ({ b, cookie }) => b.ask('delete-user', {}, cookie).then(requireSuccess),
  'the admin plugin': async ({ b, id }) => {
    const { cookie } = await b.ask('sign-up/email', { ...ann, email: 'admin@example.com' });
    requireSuccess(await b.ask('admin/remove-user', { userId: id }, cookie));
  },
  'the adapter': ({ b, id }) =>
    b.adapter.delete({ model: 'user', where: [{ field: 'id', value: id }] }),
  'a command': ({ calls, id }) => calls.command('remove', ['user', id]),
  'an operator': async ({ calls, id }) => {
    const edit = { type: 'delete', table: 'auth.user', key: id, isSecret: true };
    const { error } = (await calls.command(editCall, [edit])) as { error?: { code: string } };
    if (error) throw new Refused(error.code);
  },
};
const byTrigger = ({ calls, id }: Started) => calls.command('close', id);
const twoWays = Object.entries(direct).filter(([name]) => /route|command/.test(name));
const gone = [0, 0, 0, 0];

describe.each(Object.entries({ ...direct, 'a trigger': byTrigger }))('by %s', (name, remove) => {
  /** The other ways share their batches with these. */
  const large = twoWays.some(([each]) => each === name) ? [250] : [];

  it.each([1, ...large])(
    'an owner with %i memberships is refused, and loses nothing',
    async (n) => {
      const started = await start({ user: keepOwners }, n, 'owner');
      await expect(remove(started)).rejects.toMatchObject({ code: 'owner' });
      expect(await started.left()).toEqual([1, 1, 1, n]);
    },
  );

  it('the triggers of a user and of her memberships see each other', async () => {
    const started = await start({ user: logMemberships, member: logUser }, 2);
    await remove(started);
    await expect.poll(started.left).toEqual(gone);
    // The triggers of a trigger's writes run after all of these writes.
    const member = name === 'a trigger' ? 'member undefined' : 'member Ann';
    expect(await started.logged()).toEqual([member, member, 'user of 2']);
  });

  it.each([2, ...large])('control: a guard that passes stays behind %i memberships', async (n) => {
    const user: OnDelete = (context, key, before) => {
      keepOwners(context, key, before);
      log(context.db, 'user');
      context.schedule({ afterMs: 60_000 }, 'idle');
    };
    const started = await start({ user, member: ({ db }) => log(db, 'member') }, n);
    await remove(started);
    if (n === 2) expect(await started.left()).toEqual(gone);
    await expect.poll(started.left).toEqual(gone);
    expect(await started.logged()).toEqual([...Array<string>(n).fill('member'), 'user']);
  });
});

it.each([...twoWays, ['a trigger', byTrigger] as const])(
  'control: the trigger of a user runs once, and last, for %s',
  async (_, remove) => {
    const runs: number[] = [];
    const user: OnDelete = (context, key, before) => {
      keepOwners(context, key, before);
      runs.push(context.db.titles.count());
    };
    await remove(await start({ user, member: logUser }, 2));
    expect(runs).toEqual([2]);
  },
);

it('fails the timer if a trigger deletes an owner with 250 memberships', async () => {
  const started = await start({ user: keepOwners }, 250, 'owner');
  await byTrigger(started);
  await expect.poll(() => started.errors).toHaveLength(1);
  expect(await started.left()).toEqual([1, 1, 1, 250]);
});

it('shows each of two deleted users only its own memberships', async () => {
  const user: OnDelete = ({ db }) => log(db, tableOf(db, 'member').keys().join());
  const { login, node, calls, add, id, logged } = await start({ user }, 1);
  await login.addUser(node, { id: 'bob', name: 'Bob', email: 'bob@example.com' });
  await add('member', { id: 'b', userId: 'bob' });
  await calls.command('remove', ['user', id, 'bob']);
  expect(await logged()).toEqual(['10000,b', 'b']);
});

describe('a membership that a trigger writes during the delete', () => {
  const change =
    (fields: object): OnDelete =>
    ({ db }) => {
      const members = tableOf(db, 'member');
      for (const row of members.values()) members.set(row.id, { ...row, ...fields });
    };
  const handOver: OnDelete = ({ db }, key, before) =>
    tableOf(db, 'member').set(key, { ...before, id: key, userId: 'bob' });
  const comeBack: OnDelete = (context, key, before) => {
    tableOf(context.db, 'user').set(key, { ...before, id: key });
    change({})(context, key, before);
  };

  it.each<[string, Record<string, OnDelete>, number[]]>([
    ["stays if the user's trigger gives it to Bob", { user: change({ userId: 'bob' }) }, [1, 1, 1]],
    ['stays if its own trigger gives it to Bob', { user: keepOwners, member: handOver }, [1, 1, 1]],
    ['stays if the trigger also creates its user again', { user: comeBack }, [1, 0, 1]],
    ['is deleted if it still belongs to the user', { user: change({ role: 'x' }) }, [0, 0, 0]],
  ])('%s', async (_, triggers, counts) => {
    const { login, node, calls, id } = await start(triggers, 1);
    await login.addUser(node, { id: 'bob', name: 'Bob', email: 'bob@example.com' });
    await calls.command('remove', ['user', id]);
    const found = await node.read((db) => [
      tableOf(db, 'member').count(),
      membersOf(db, 'userId', 'bob').count(),
      membersOf(db, 'organizationId', 'acme').count(),
    ]);
    expect(found).toEqual(counts);
  });
});

it('control: the records that a trigger sees do not count towards its writes', async () => {
  const text = 'x'.repeat(900_000);
  const { add, calls, id, left } = await start({ user: ({ db }) => log(db, text) }, 0);
  await add('member', { id: 'large', userId: id, role: text });
  await calls.command('remove', ['user', id]);
  await expect.poll(left).toEqual(gone);
});

it('deletes each membership once if the trigger of its user deletes the organization', async () => {
  const user: OnDelete = ({ db }, key) => {
    for (const { organizationId } of membersOf(db, 'userId', key).values()) {
      tableOf(db, 'organization').delete(String(organizationId));
    }
  };
  const { calls, id, logged, b } = await start({ user, member: logUser }, 2);
  await calls.command('remove', ['user', id]);
  expect(await b.adapter.count({ model: 'organization' })).toBe(0);
  expect(await logged()).toEqual(Array(2).fill('member Ann'));
});

it('control: the trigger of an organization runs when its members are gone', async () => {
  const organization: OnDelete = ({ db }) => log(db, `${tableOf(db, 'member').count()} left`);
  const { calls, logged } = await start({ organization, user: keepOwners }, 2);
  await calls.command('remove', ['organization', 'acme']);
  expect(await logged()).toEqual(['0 left']);
});
