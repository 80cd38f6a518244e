import { noop } from 'rxjs';
import { expect, it } from 'vitest';
import { upTo } from '../app/stepped-cluster.js';
import { programOf } from './page.js';
import { load, Shop } from './shop.js';

interface Event {
  readonly number: number;
  readonly key: string;
  readonly order: unknown;
}

/** It skips repeated events, as feed.ts demands. */
class Receiver {
  state: 'up' | 'down' | 'without answers' = 'up';
  calls = 0;
  readonly events: Event[] = [];

  readonly deliver = (events: Event[]): Promise<void> => {
    this.calls += 1;
    if (this.state === 'down') return Promise.reject(new Error('down'));
    this.events.push(...events.filter(({ number }) => number > (this.events.at(-1)?.number ?? 0)));
    return this.state === 'up' ? Promise.resolve() : new Promise(noop);
  };
}

const orders = (count: number) =>
  upTo(count).map((n) => [`o${n % 120}`, { customer: 'ann', cents: n }] as const);

async function start(state: Receiver['state'], code = programOf('feed')) {
  const receiver = Object.assign(new Receiver(), { state });
  const shop = new Shop((await load(code, { deliver: receiver.deliver })).shop);
  async function expectDelivered(changes: (readonly [string, unknown])[]): Promise<void> {
    await shop.eventually(async () => (await shop.count('outbox')) === 0);
    const events = changes.map(([key, order], at) => ({ number: at + 1, key, order }));
    expect(receiver.events).toEqual(events);
  }
  return { shop, receiver, expectDelivered };
}

it('sends each change without waiting for the cron, whenever it meets the task', async () => {
  const { shop, expectDelivered } = await start('up');
  for (const [key, order] of orders(8)) {
    await shop.set('orders', key, order);
    await shop.pass(order.cents * 20);
  }
  await expectDelivered(orders(8));
  expect(shop.virtual.now()).toBeLessThan(10_000);
});

it('keeps the order if the leader is lost between a delivery and its answer', async () => {
  const { shop, receiver, expectDelivered } = await start('without answers');
  await shop.import('orders', orders(350));
  await shop.until(() => receiver.calls === 1);
  await shop.failOver();
  receiver.state = 'up';
  await shop.delete('orders', 'o1');
  await expectDelivered([...orders(350), ['o1', null]]);
});

it('outlasts an outage that is longer than all attempts of a task', async () => {
  const code = programOf('feed').replace(
    '});\n\nconst proceed',
    '}, { attempts: 2 });const proceed',
  );
  const { shop, receiver, expectDelivered } = await start('down', code);
  await shop.import('orders', orders(150));
  await shop.skipMinutes(5.5);
  expect(receiver.calls).toBe(12);
  receiver.state = 'up';
  await shop.skipMinutes(1);
  await expectDelivered(orders(150));
});

it('goes on after an operator has cancelled the task', async () => {
  const { shop, receiver, expectDelivered } = await start('down');
  await shop.import('orders', orders(3));
  await shop.until(() => shop.reported.length > 0);
  await shop.settle(shop.admin.cancel('send/feed'));
  receiver.state = 'up';
  await shop.skipMinutes(1);
  await expectDelivered(orders(3));
});

it('fails writes while the outbox is full, and leaves no gap', async () => {
  const code = programOf('feed').replace('100_000', '110');
  const { shop, receiver, expectDelivered } = await start('down', code);
  await expect(shop.import('orders', orders(120))).rejects.toThrow();
  expect([await shop.count('orders'), await shop.count('outbox')]).toEqual([110, 110]);
  expect(shop.reported.join()).toContain('the outbox is full');
  receiver.state = 'up';
  await expectDelivered(orders(110));
  await shop.import('orders', orders(120));
  await expectDelivered(orders(120));
});
