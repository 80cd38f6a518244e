/**
 * A cascading delete of a tenant with more records than one command may write. Let your guards
 * check that the tenant exists, so that no user sees a half-deleted list. Backups and the archive
 * still contain the records.
 */
import { defineApp, Refused, table } from 'rxraft/app';
import { z } from 'zod';

const orders = table(z.object({ tenant: z.string(), cents: z.int() }), {
  indexes: { byTenant: ['tenant'] },
});
const customers = table(z.object({ tenant: z.string(), email: z.string() }), {
  indexes: { byTenant: ['tenant'] },
});
const tables = { tenants: table(z.object({ name: z.string() })), orders, customers };
const { app, command, trigger } = defineApp({ user: z.string(), tables });
const owned = ['orders', 'customers'] as const;

const cascade = trigger(
  'tenants',
  ({ db, schedule }, { key, before, after }) => {
    if (!after) schedule({ key }, purge, key);
    if (!before && owned.some((name) => db[name].byTenant(key).first()))
      throw new Refused('deleting', `${key} is still being deleted`);
  },
  { existing: false },
);

const purge = command.internal(z.string(), ({ db, schedule }, tenant) => {
  const name = owned.find((name) => db[name].byTenant(tenant).first());
  if (!name || db.tenants.get(tenant)) return;
  // Take fewer if triggers make more than eight writes for each deletion.
  for (const key of db[name].byTenant(tenant).take(100).keys()) db[name].delete(key);
  schedule({ key: tenant }, purge, tenant);
});

// This also checks imports, so import `tenants` first.
const needsTenant = (name: (typeof owned)[number]) =>
  trigger(
    name,
    ({ db }, { before, after }) => {
      if (after && after.tenant !== before?.tenant && !db.tenants.get(after.tenant))
        throw new Refused('no-tenant', `there is no tenant ${after.tenant}`);
    },
    { existing: false },
  );

export const shop = app({
  cascade,
  purge,
  orderTenant: needsTenant('orders'),
  customerTenant: needsTenant('customers'),
});
