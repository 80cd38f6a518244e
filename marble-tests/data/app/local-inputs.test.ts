/** The inputs and users that the program of a node passes, such as the DTOs of a controller. */
import { runInNewContext } from 'node:vm';
import { firstValueFrom } from 'rxjs';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { SteppedCluster } from './stepped-cluster.js';

const { command, query, app } = defineApp({
  user: z.unknown(),
  tables: {
    values: table(z.unknown()),
    days: table(z.object({ at: z.date() }), { indexes: { byTime: ['at'] } }),
  },
});
const program = app({
  put: command(z.unknown(), ({ db }, value) => db.values.set('last', value)),
  echo: query(z.unknown(), (_, input) => input),
  me: command(({ user }) => user),
  plan: command(({ db, schedule }) => {
    const at = runInNewContext('new Date(5)') as Date;
    db.days.set('first', { at: new Date(5) });
    schedule({ at }, 'me');
    return db.days.byTime(at).keys();
  }),
});

class Box {
  constructor(public content: unknown) {}
}

class Account {
  readonly #id: string;

  constructor(id: string) {
    this.#id = id;
  }

  get id(): string {
    return this.#id;
  }
}

class Admin extends Account {
  roles = [new Box('admin')];
}

class Tenant {
  readonly #name = 'acme';

  toString(): string {
    return this.#name;
  }
}

function started() {
  const cluster = new SteppedCluster(program);
  const stored = (): Promise<unknown> => cluster.select((db) => db.values.get('last'));
  return { cluster, stored, server: cluster.node('b').as('ann') };
}

it.each<[string, unknown]>([
  ['nested instances', new Box([new Box(1)])],
  ['an instance of another realm', runInNewContext('new (class { list = [{ a: 1 }] })()')],
  ['an object with a method', { a: 1, save: () => null }],
  ['values with toJSON', [new URL('a:b'), { secret: 1, toJSON: () => new Box(2) }]],
])('takes %s as a page does', async (_, input) => {
  const { cluster, server, stored } = started();
  const ofPage = await cluster.settle(firstValueFrom(cluster.connect('ann').query.echo(input)));
  await cluster.settle(server.command.put(input));
  expect(await stored()).toStrictEqual(ofPage);
  expect(await cluster.settle(firstValueFrom(server.query.echo(input)))).toStrictEqual(ofPage);
});

it('keeps the getters of an instance, and the types that JSON lacks', async () => {
  const { cluster, server, stored } = started();
  const values = [new Date(5), 1n, NaN, undefined];
  await cluster.settle(server.command.put(new Box([new Account('a'), Buffer.of(7), ...values])));
  expect(await stored()).toEqual({ content: [{ id: 'a' }, Uint8Array.of(7), ...values] });
});

it('refuses a Map, a Set, an invalid date, a cycle or an instance with only methods', async () => {
  const { cluster, server } = started();
  const circle = new Box(null);
  circle.content = [circle, circle];
  const opaque = [new Map(), new Set(), new Error(), new Tenant()];
  for (const content of [...opaque, new Date(NaN), [() => 1], circle]) {
    const input = new Box(content);
    const echo$ = server.query.echo(input);
    for (const ask of [() => server.command.put(input), () => firstValueFrom(echo$)]) {
      const asked = cluster.settle<unknown>(ask());
      await expect(asked).rejects.toMatchObject({ code: 'rxraft/invalid', outcome: 'notApplied' });
      await expect(asked).rejects.toThrow('the input is invalid: content');
    }
  }
});

it('ignores the event that a command without an input gets as a listener', async () => {
  const { cluster, server } = started();
  const listener: (event: Event) => Promise<unknown> = server.command.me;
  expect(await cluster.settle(listener(new Event('abort')))).toBe('ann');
});

it('uses the user and the input as they were at the call', async () => {
  const { cluster, stored } = started();
  const form = { tags: ['old'] };
  const server = cluster.node('b').as(form);
  const [put, echo$] = [server.command.put(form), server.query.echo(form)];
  form.tags[0] = 'new';
  await cluster.settle(put);
  expect(await stored()).toEqual({ tags: ['old'] });
  expect(await cluster.settle(firstValueFrom(echo$))).toEqual({ tags: ['old'] });
  expect(await cluster.settle(server.command.me())).toEqual({ tags: ['old'] });
});

it('takes an instance as the user, on the server and for a page', async () => {
  const { cluster } = started();
  for (const open of [cluster.node('b').as, cluster.connect]) {
    const user = await cluster.settle(open(new Admin('ann')).command.me());
    expect(user).toEqual({ id: 'ann', roles: [{ content: 'admin' }] });
  }
});

it('refuses a user with methods, without which two users could look alike', () => {
  const { as } = started().cluster.node('b');
  expect(() => as({ tenant: new Tenant() })).toThrow(/^the user is invalid: tenant.toString: /);
});

it('takes a date of another realm for a timer and an index', async () => {
  const { cluster, server } = started();
  expect(await cluster.settle(server.command.plan())).toEqual(['first']);
});
