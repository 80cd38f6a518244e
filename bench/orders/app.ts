/** The orders as a table of an app on one node, which runs in the process of the caller. */
import { z } from 'zod';
import { defineApp, table } from '../../adapters/data/app/index.js';
import { startApp } from '../../adapters/data/app/node.js';
import { freeAddresses } from '../cluster/node-process.js';
import type { Entry, Orders } from './workload.js';
import { Order, ordersPerRead } from './workload.js';

const { command, app } = defineApp({
  user: z.string(),
  tables: {
    orders: table(Order, { indexes: { byCustomer: ['customer', 'at'], byState: ['state', 'at'] } }),
  },
});

const ordersApp = app({
  // The table checks each order with its schema.
  add: command.internal(z.custom<Entry[]>(), ({ db }, entries) => {
    for (const [id, order] of entries) db.orders.set(id, order);
  }),
});

export async function appOrders(folder: string, onDisk: boolean): Promise<Orders> {
  const [listen = ''] = await freeAddresses(1);
  const node = startApp(ordersApp, { folder, onDisk, listen, timeoutMs: 60_000 });
  await node.started;
  return {
    add: (entries) => node.command.add(entries),
    newest: (customer) =>
      node.read((db) => db.orders.byCustomer(customer).reverse().take(ordersPerRead).entries()),
    count: () => node.read((db) => db.orders.count()),
  };
}
