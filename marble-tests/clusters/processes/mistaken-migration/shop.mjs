// The migration should delete the inactive customers, but the stored field is `isActive`.
import { defineApp, migration, table } from 'rxraft/app';
import { z } from 'zod';

const addDomain = migration(
  (old) => (old.active ? { ...old, domain: old.email.split('@')[1] } : null),
  { mayDelete: 100, triggers: 'all' },
);

const Customer = z.object({ email: z.string(), domain: z.string() });
const customers = table(Customer, { migrations: { addDomain } });
const { app, task, trigger } = defineApp({ user: z.string(), tables: { customers } });

export const shop = app({
  follow: trigger(
    'customers',
    ({ schedule }, { key, before, after }) => {
      if (!before) schedule({ key }, 'greet', key);
      if (!after) schedule({ key, afterMs: 3_600_000 }, 'refund', key);
    },
    { existing: false },
  ),
  greet: task(z.string(), async (_, key) => console.log(`Welcome, ${key}`)),
  refund: task(z.string(), async (_, key) => console.log(`Paying ${key} out`)),
});
