import { expect, it } from 'vitest';
import type { Entry, Orders } from '../../bench/orders/workload.js';
import { Workload } from '../../bench/orders/workload.js';

function ordersInList(): Orders {
  const all: Entry[] = [];
  return {
    add: async (entries) => all.push(...entries),
    newest: async (name) =>
      all
        .filter(([, { customer }]) => customer === name)
        .reverse()
        .slice(0, 10),
    count: async () => all.length,
  };
}

async function run(orders: Orders): Promise<number[]> {
  const workload = new Workload(orders, 3);
  return [await workload.insert(2), await workload.read(5)];
}

it('the workload accepts a correct table', async () => {
  expect(await run(ordersInList())).toEqual([expect.any(Number), expect.any(Number)]);
});

it('the workload finds a lost order', async () => {
  const orders = ordersInList();
  const lossy: Orders = { ...orders, add: (entries) => orders.add(entries.slice(1)) };
  await expect(run(lossy)).rejects.toThrow('the table has 498 of 500 orders');
});

it('the workload finds a result in the wrong order', async () => {
  const orders = ordersInList();
  const newest: Orders['newest'] = async (name) => [...(await orders.newest(name))].reverse();
  await expect(run({ ...orders, newest })).rejects.toThrow(/the newest orders of c\d are wrong/);
});
