/**
 * A checkout that reserves an item for 15 minutes, and refunds a late, second or wrong payment.
 * After `rxraft restore`, compare `payments` with your provider's records before you resume.
 */
import { defineApp, Refused, table } from 'rxraft/app';
import { z } from 'zod';
import { refundPayment } from './your-code.js';

const Id = z.string();
const Order = z.object({
  customer: Id,
  item: Id,
  cents: z.int(),
  status: z.enum(['open', 'paid', 'expired']),
});
const Payment = z.object({ id: Id, order: Id, cents: z.int(), currency: z.string() });
// Let your staff check `byStatus('review')`: unknown orders, and failed refunds.
const payments = table(
  Payment.extend({ status: z.enum(['kept', 'refunding', 'refunded', 'review']) }),
  { indexes: { byStatus: ['status'] } },
);
const tables = {
  items: table(z.object({ cents: z.int(), stock: z.int() })),
  orders: table(Order),
  payments,
};
const { app, command, task } = defineApp({ user: z.string(), tables });

// Give the returned id to your provider.
const begin = command(Id, ({ db, user, schedule }, item) => {
  const offer = db.items.get(item);
  if (!offer || offer.stock < 1) throw new Refused('sold-out');
  const id = crypto.randomUUID();
  db.items.patch(item, { stock: offer.stock - 1 });
  db.orders.set(id, { customer: user, item, cents: offer.cents, status: 'open' });
  schedule({ afterMs: 15 * 60_000, key: id }, expire, id);
  return id;
});

const expire = command.internal(Id, ({ db }, id) => {
  const order = db.orders.get(id);
  if (order?.status !== 'open') return;
  db.orders.patch(id, { status: 'expired' });
  const offer = db.items.get(order.item);
  if (offer) db.items.patch(order.item, { stock: offer.stock + 1 });
});

// Not a trigger, so that an import never starts a refund.
const received = command.internal(Payment, ({ db, schedule }, payment) => {
  if (db.payments.get(payment.id)) return;
  const order = db.orders.get(payment.order);
  if (!order) return db.payments.set(payment.id, { ...payment, status: 'review' });
  const isDue =
    order.status === 'open' && payment.cents === order.cents && payment.currency === 'EUR';
  db.payments.set(payment.id, { ...payment, status: isDue ? 'kept' : 'refunding' });
  if (isDue) db.orders.patch(payment.order, { status: 'paid' });
  else schedule({ key: payment.id }, refund, payment.id);
});

const refunded = command.internal(Id, ({ db }, id) =>
  db.payments.patch(id, { status: 'refunded' }),
);
const review = command.internal(Id, ({ db }, id) => db.payments.patch(id, { status: 'review' }));

// `rxraft retry refund/PAYMENT` repeats a failed refund.
const refund = task(
  Id,
  async ({ run, signal }, id) => {
    await refundPayment(id, { idempotencyKey: `refund-${id}`, signal });
    await run(refunded, id);
  },
  { onFailed: review },
);

export const shop = app({ begin, expire, received, refund, refunded, review });
