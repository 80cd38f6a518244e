/** Inserts orders with random keys, reads the newest ones of a customer, and checks the results. */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';

export const Order = z.object({
  customer: z.string(),
  at: z.number(),
  state: z.string(),
  text: z.string(),
});
export type Entry = readonly [id: string, order: z.infer<typeof Order>];

export const ordersPerTransaction = 250;
export const ordersPerCustomer = 20;
export const ordersPerRead = 10;

/** A table with one index on `customer` and `at`, and one on `state` and `at`. */
export interface Orders {
  /** Checks the orders with their schema, and stores them in one durable transaction. */
  add(entries: Entry[]): Promise<unknown>;
  /** At most `ordersPerRead`. The newest is first. */
  newest(customer: string): Promise<readonly Entry[]>;
  count(): Promise<number>;
}

const states = ['new', 'paid', 'sent'];

/** One caller. Its methods resolve with a rate per second, and reject if a result is wrong. */
export class Workload {
  /** For each customer: the ids and times of the orders, in the order of their inserts. */
  private readonly inserted: (readonly [id: string, at: number])[][];
  private count = 0;

  constructor(
    private readonly orders: Orders,
    customers: number,
  ) {
    this.inserted = Array.from({ length: customers }, () => []);
  }

  async insert(transactions: number): Promise<number> {
    const begin = performance.now();
    for (let left = transactions; left > 0; left -= 1) {
      await this.orders.add(Array.from({ length: ordersPerTransaction }, () => this.nextEntry()));
    }
    const rate = perSecond(transactions * ordersPerTransaction, begin);
    const count = await this.orders.count();
    if (count !== this.count) throw new Error(`the table has ${count} of ${this.count} orders`);
    return rate;
  }

  async read(reads: number): Promise<number> {
    const customers = Array.from({ length: reads }, () => this.randomCustomer());
    const results: (readonly Entry[])[] = [];
    const begin = performance.now();
    for (const customer of customers) results.push(await this.orders.newest(nameOf(customer)));
    const rate = perSecond(reads, begin);
    for (const [at, customer] of customers.entries()) {
      if (isDeepStrictEqual(results[at], this.newestOf(customer))) continue;
      throw new Error(`the newest orders of ${nameOf(customer)} are wrong`);
    }
    return rate;
  }

  private nextEntry(): Entry {
    const [customer, id, at] = [this.randomCustomer(), randomUUID(), this.count++];
    this.inserted[customer]?.push([id, at]);
    return entryOf(customer, id, at);
  }

  private newestOf(customer: number): Entry[] {
    const newest = this.inserted[customer]?.slice(-ordersPerRead).reverse() ?? [];
    return newest.map(([id, at]) => entryOf(customer, id, at));
  }

  private randomCustomer(): number {
    return Math.floor(Math.random() * this.inserted.length);
  }
}

function nameOf(customer: number): string {
  return `c${customer}`;
}

function entryOf(customer: number, id: string, at: number): Entry {
  const state = states[at % states.length] as string;
  return [id, { customer: nameOf(customer), at, state, text: 'x'.repeat(100) }];
}

function perSecond(count: number, begin: number): number {
  return (1000 * count) / (performance.now() - begin);
}
