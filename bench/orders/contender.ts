/**
 * The process of one contender. Its argument is a `Contender` as JSON. For each line
 * `insert TRANSACTIONS` or `read COUNT`, it prints the rate. A wrong result ends it.
 */
import { createInterface } from 'node:readline';
import { appOrders } from './app.js';
import { postgresOrders } from './postgres.js';
import { Workload } from './workload.js';

export interface Contender {
  readonly kind: 'disk' | 'memory' | 'postgres';
  /** The folder of a node, or the URL of Postgres. */
  readonly place: string;
  readonly customers: number;
}

const { kind, place, customers } = JSON.parse(process.argv[2] ?? '') as Contender;
const orders = await (kind === 'postgres'
  ? postgresOrders(place)
  : appOrders(place, kind === 'disk'));
const workload = new Workload(orders, customers);

for await (const line of createInterface({ input: process.stdin })) {
  const [verb, count] = line.split(' ');
  const rate = await (verb === 'insert'
    ? workload.insert(Number(count))
    : workload.read(Number(count)));
  console.log(rate.toFixed(1));
}
process.exit();
