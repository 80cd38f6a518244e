/** A shop whose tests bring their own triggers, and give the body of each command as a function. */
import { noop } from 'rxjs';
import { expect, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import type { Admin } from '../../../../adapters/data/app/admin/admin.js';
import type { App, ContextOf, Procedure } from '../../../../adapters/data/app/index.js';
import { defineApp, table } from '../../../../adapters/data/app/index.js';
import type { AppClusterOptions } from '../../../../adapters/tools/testing/app-cluster.js';
import { SteppedCluster, upTo } from '../stepped-cluster.js';

export const Order = z.object({ cents: z.number(), tag: z.string().optional() });
export type Order = z.infer<typeof Order>;

const builderOf = ({ orders = {}, totals = {}, defaults = {}, schema = Order } = {}) =>
  defineApp({
    user: z.string(),
    tables: {
      orders: table(schema, { indexes: { byTag: ['tag'] }, migrations: orders, defaults }),
      totals: table(z.number(), { migrations: totals }),
      loose: table(z.unknown()),
    },
  });

export const { app, command, presence, query, task, trigger } = builderOf();

type Body = (context: ContextOf<typeof command.internal>) => unknown;
let body: Body = noop;

/** `changes`: the migrations of `orders` and `totals`, the `defaults` and `schema` of orders. */
export function version(more: Record<string, Procedure> = {}, changes = {}) {
  return builderOf(changes).app({ ...more, run: command.internal((context) => body(context)) });
}

export const revenue = trigger(
  'orders',
  ({ db }, { before, after }) => {
    db.totals.set('all', (db.totals.get('all') ?? 0) + (after?.cents ?? 0) - (before?.cents ?? 0));
  },
  { existing: true },
);

export class Shop extends SteppedCluster<ReturnType<typeof version>> {
  readonly logged: string[] = [];

  constructor(program = version(), options: AppClusterOptions = {}) {
    const warn = vi.spyOn(console, 'warn');
    onTestFinished(() => warn.mockRestore());
    super(program, { writeMs: { a: 20, b: 20, c: 20 }, ...options });
    warn.mockImplementation((text: string) => this.logged.push(text));
  }

  get admin(): Admin {
    return this.adminOfB();
  }

  get firstTrigger() {
    return this.statusOfB?.triggers?.[0];
  }

  run(work: Body): Promise<unknown> {
    body = work;
    return this.settle(this.node('b').command.run());
  }

  /** Stores the orders `1000`, `1001` …, with 0, 1 … cents. */
  async fill(count: number): Promise<this> {
    await this.run(({ db }) =>
      upTo(count).forEach((n) => db.orders.set(`${1000 + n}`, { cents: n })),
    );
    return this;
  }

  /** Deploys, and waits for the end of migrations and passes. */
  async complete(program?: App): Promise<void> {
    if (program) await this.deploy(program);
    await this.until(() => {
      const { triggers = [], unreadiness } = this.statusOfB ?? {};
      return !unreadiness && triggers.every(({ phase }) => phase === 'active');
    });
  }

  async expectTotal(cents?: number): Promise<void> {
    const { total, orders } = await this.select((db) => ({
      total: db.totals.get('all'),
      orders: db.orders.values(),
    }));
    expect(total).toBe(orders.reduce((sum, order) => sum + order.cents, 0));
    if (cents !== undefined) expect(total).toBe(cents);
  }
}
