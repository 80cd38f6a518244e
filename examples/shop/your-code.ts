/** Stand-ins for your code and secrets. Replace them before you deploy. */
import type { IncomingHttpHeaders } from 'node:http';
import { defineApp, Refused, table } from 'rxraft/app';
import { z } from 'zod';

const Payment = z.object({
  id: z.string(),
  order: z.string(),
  cents: z.int(),
  currency: z.string(),
});

/** Rejects unless the receiver has stored the events. */
export async function deliver(
  events: { number: number }[],
  options: { signal: AbortSignal },
): Promise<void> {
  options.signal.throwIfAborted();
  for (const event of events) console.log(`Delivered ${JSON.stringify(event)}`);
}

/** Resolves if the payment is refunded, now or earlier. */
export async function refundPayment(
  id: string,
  options: { idempotencyKey: string; signal: AbortSignal },
): Promise<void> {
  options.signal.throwIfAborted();
  console.log(`Refunded ${id} with the key ${options.idempotencyKey}`);
}

/** Throws at a wrong signature, and returns null for other events. */
export function verifiedPayment(
  body: unknown,
  headers: IncomingHttpHeaders,
): z.infer<typeof Payment> | null {
  if (headers['signature'] !== 'demo') throw new Error('wrong signature');
  return Payment.safeParse(JSON.parse(String(body))).data ?? null;
}

export function partnerOf(authorization: string | undefined): string | null {
  return authorization === 'Bearer demo' ? 'acme' : null;
}

const { app, command } = defineApp({ user: z.string(), tables: { orders: table(z.int()) } });

/** Your app, with a command `order`. */
export const shop = app({
  order: command(z.object({ cents: z.int() }), ({ db }, { cents }) => {
    if (cents === 0) throw new Refused('empty');
    db.orders.set(String(db.orders.count()), cents);
    return db.orders.count();
  }),
});
