/** A migration stops before it loses data. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { defineApp, migration, table } from '../../../adapters/data/app/index.js';
import type { Schema } from '../../../adapters/data/app/model/schema.js';
import { SteppedCluster } from './stepped-cluster.js';

const ann = { tel: '555', places: [{ zip: '1' }] };
type Old = typeof ann;
const Customer = z.object({
  phone: z.string().optional(),
  places: z.array(z.object({ code: z.string().optional() })),
});

function shop(schema: Schema, migrations = {}, hasTrigger = false) {
  const tables = { customers: table(schema, { migrations }) };
  const { app, command, trigger } = defineApp({ user: z.string(), tables });
  return app({
    add: command.internal(({ db }) => db.customers.set('ann', ann)),
    ...(hasTrigger && { watch: trigger('customers', () => undefined) }),
  });
}

async function deployed(migrations: object, hasTrigger = false) {
  const cluster = new SteppedCluster(shop(z.unknown()));
  await cluster.settle(cluster.node('a').command.add());
  await cluster.deploy(shop(Customer, migrations, hasTrigger));
  await cluster.pass(2000);
  const row = await cluster.settle(cluster.adminOfB().get('customers', 'ann'));
  return { cluster, record: JSON.parse(row?.record ?? 'null') as unknown };
}

const keep = (old: object): object => old;
const rename = ({ tel, ...rest }: Old): object => ({ ...rest, phone: tel });
const misspelt = ({ tel, ...rest }: Old): object => ({ ...rest, fone: tel });
const nested = (old: Old): object => ({ places: old.places.map(({ zip }) => ({ cod: zip })) });
const inPlace = (old: Old): object => Object.assign(old, { fone: old.tel });

it.each<[string, object, boolean, string]>([
  ['a plain function that deletes', { drop: () => null }, false, 'its mayDelete of 0'],
  ['a plain function under a trigger', { rename }, true, 'migration(change, { triggers })'],
  ['a misspelt field', { misspelt }, false, 'would drop the field fone'],
  ['a nested one', { nested }, false, 'would drop the field places[].cod'],
  ['one that is added in place', { inPlace }, false, 'would drop the field fone'],
  ['one before other migrations', { misspelt, keep, again: keep }, false, 'drop the field fone'],
])('stops at %s', async (_, migrations, hasTrigger, text) => {
  const { cluster, record } = await deployed(migrations, hasTrigger);
  expect(cluster.reported[0]).toContain(text);
  expect(record).toEqual(ann);
});

it.each<[string, object, boolean]>([
  ['a plain function', { rename }, false],
  ['the option triggers', { rename: migration(rename, { triggers: 'none' }) }, true],
  [
    'a field that only a later migration needs',
    { misspelt, correct: ({ fone, ...rest }: { fone: string }) => ({ ...rest, phone: fone }) },
    false,
  ],
])('migrates with %s, and lets the schema drop old fields', async (_, migrations, hasTrigger) => {
  const { cluster, record } = await deployed(migrations, hasTrigger);
  expect([record, cluster.reported]).toEqual([{ phone: '555', places: [{}] }, []]);
});

it('starts with a trigger beside a plain function that has run', async () => {
  const { cluster } = await deployed({ rename });
  await cluster.deploy(shop(Customer, { rename }, true));
  expect(await cluster.select((db) => db.customers.keys())).toEqual(['ann']);
  expect(cluster.reported).toEqual([]);
});
