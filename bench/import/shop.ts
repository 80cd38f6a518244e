/** A table with two indexes, and the command that a program would use to fill it. */
import { z } from 'zod';
import { defineApp, table } from '../../adapters/data/app/index.js';

const Customer = z.object({
  id: z.string(),
  email: z.string(),
  city: z.string(),
  balance: z.number(),
  isActive: z.boolean(),
  since: z.coerce.date<string | Date>(),
});
const indexes = { byEmail: { unique: ['email'] }, byCity: ['city'] } as const;
const { app, command } = defineApp({
  user: z.string(),
  tables: { customers: table(Customer, { indexes }) },
});

export const shop = app({
  add: command(z.array(Customer), ({ db }, customers) => {
    for (const customer of customers) db.customers.set(customer.id, customer);
  }),
});

export function customersOf(first: number, length: number): z.input<typeof Customer>[] {
  return Array.from({ length }, (_, at) => ({
    id: `c${first + at}`,
    email: `customer${first + at}@example.com`,
    city: `City ${at % 100}`,
    balance: at / 4,
    isActive: at % 2 === 0,
    since: new Date(1.7e12 + at * 1000).toISOString(),
  }));
}
