/** An app with long keys, many fields and much pending work, for the tests of the dashboard. */
import { onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, Refused, table } from '../../adapters/data/app/index.js';
import { startApp } from '../../adapters/data/app/node.js';
import { newFolder } from '../data/app/served.js';
import { freeAddresses } from '../free-addresses.js';

const iban = 'DE89370400440532013000';

export function customerKey(number: number): string {
  return `org_6ad66924-950e-4950-98fc-248f1e851e48/eu-central-1/customer_${1000 + number}`;
}

/** Each customer has a refund that is due in an hour. One more task, `charge`, has failed. */
export async function startWallet(customers: number) {
  const Customer = z.object({
    name: z.string(),
    email: z.string(),
    iban: z.string(),
    cents: z.number(),
    createdAt: z.date(),
    isVerified: z.boolean(),
  });
  const tables = { customers: table(Customer) };
  const { app, command, task } = defineApp({ user: z.string(), tables });
  const greet = vi.fn(() => Promise.resolve());
  const wallet = app({
    add: command.internal(z.number(), ({ db, schedule }, cents) => {
      const key = customerKey(cents);
      const person = { name: 'Annabelle Meier', email: 'annabelle.meier@example.com' };
      db.customers.set(key, { ...person, iban, cents, createdAt: new Date(0), isVerified: true });
      schedule({ key, afterMs: 3_600_000 }, 'refund', { cents, iban });
      if (cents === 0) schedule({ key }, 'charge');
    }),
    welcome: command.internal(({ schedule }) => schedule({ key: 'ann' }, 'greet')),
    refund: task(z.unknown(), () => Promise.resolve()),
    charge: task(() => Promise.reject(new Refused('declined', 'the card was declined'))),
    greet: task(() => greet()),
  });
  const [listen = ''] = await freeAddresses(1);
  const node = startApp(wallet, {
    listen,
    folder: newFolder(),
    timeoutMs: 20_000,
    onError: vi.fn(),
    onWarning: vi.fn(),
  });
  onTestFinished(node.stop);
  await Promise.all(Array.from({ length: customers }, (_, cents) => node.command.add(cents)));
  return { node, greet };
}
