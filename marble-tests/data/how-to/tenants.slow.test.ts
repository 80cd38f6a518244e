import { expect, it } from 'vitest';
import { upTo } from '../app/stepped-cluster.js';
import { sized } from '../../search.js';
import { programOf } from './page.js';
import { load, Shop } from './shop.js';

const { shop: program } = await load(programOf('tenants'));

async function addTenant(shop: Shop, tenant: string, records: number): Promise<void> {
  const half = (fields: object) =>
    upTo(records / 2).map((n) => [`${n}-${tenant}`, { tenant, ...fields }] as const);
  await shop.set('tenants', tenant, { name: tenant });
  await shop.import('orders', half({ cents: 1 }));
  await shop.import('customers', half({ email: 'ann@example.com' }));
}

it('deletes all records of one tenant through a failover and a restart', async () => {
  const shop = new Shop(program);
  await addTenant(shop, 'acme', sized({ gate: 3000, campaign: 30_000 }));
  await addTenant(shop, 'acme2', 2);
  await shop.delete('tenants', 'acme');
  await expect(shop.set('tenants', 'acme', { name: 'New' })).rejects.toThrow('being deleted');
  await shop.failOver();
  await shop.deploy(program);
  expect(await shop.count('customers')).toBeGreaterThan(1);
  await shop.eventually(async () => (await shop.count('customers')) === 1);
  for (const table of ['orders', 'customers']) {
    expect(Object.keys(await shop.records(table))).toEqual(['0-acme2']);
  }
  await addTenant(shop, 'acme', 2);
  await shop.skipMinutes(1);
  expect(await shop.count('orders')).toBe(2);
  expect(shop.reported).toEqual([]);
});

it('refuses to import or move a record into a deleted tenant', async () => {
  const shop = new Shop(program);
  await addTenant(shop, 'acme', 2);
  await addTenant(shop, 'other', 2);
  await shop.delete('tenants', 'acme');
  const order = { tenant: 'acme', cents: 1 };
  await expect(shop.import('orders', [['late', order]])).rejects.toThrow('no tenant acme');
  await expect(shop.set('orders', '0-other', order)).rejects.toThrow('no tenant acme');
});
