/** Revenue by month, and the top customers, without reading all orders. */
import { defineApp, table, triggerState } from 'rxraft/app';
import { z } from 'zod';

const Order = z.object({
  customer: z.string(),
  cents: z.int(),
  paidAt: z.iso.datetime().optional(),
});
// Whole cents, because sums of fractions collect rounding errors.
const Total = z.object({ cents: z.int() });
const tables = {
  orders: table(Order),
  months: table(Total),
  spenders: table(Total, { indexes: { byCents: ['cents'] } }),
};
const { app, query, trigger } = defineApp({ user: z.string(), tables });

// To count again, rename this trigger and its two tables, and dismiss the old name.
const revenue = trigger(
  'orders',
  ({ db }, { before, after }) => {
    for (const [order, sign] of [
      [before, -1],
      [after, 1],
    ] as const) {
      if (!order?.paidAt) continue;
      for (const [totals, key] of [
        [db.months, order.paidAt.slice(0, 7)],
        [db.spenders, order.customer],
      ] as const) {
        const cents = (totals.get(key)?.cents ?? 0) + sign * order.cents;
        if (cents === 0) totals.delete(key);
        else totals.set(key, { cents });
      }
    }
  },
  { existing: true },
);

// For a page, use `query` with a guard.
const report = query.internal(({ db }) => {
  const { isComplete, hasMissed } = triggerState(db, revenue);
  if (!isComplete || hasMissed) return null;
  return {
    months: db.months.reverse().take(12).entries(),
    top: db.spenders.byCents().reverse().take(10).entries(),
  };
});

export const shop = app({ revenue, report });
