import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import express from 'express';
import { noop } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { AppCluster } from '../../../adapters/tools/index.js';
import { programOf } from './page.js';
import { load, Shop } from './shop.js';

const payment = { id: 'p1', cents: 500, currency: 'EUR' };
const refundPayment = vi.fn<(id: string, how: { idempotencyKey: string }) => Promise<void>>(() =>
  Promise.resolve(),
);
const refunds = (): string[] => refundPayment.mock.calls.map(([, how]) => how.idempotencyKey);
const { shop: program } = await load(programOf('checkout'), { refundPayment });

/** Ann has reserved the last hat. */
async function start() {
  refundPayment.mockReset();
  const shop = new Shop(program);
  await shop.set('items', 'hat', { cents: 500, stock: 1 });
  const order = await shop.settle(shop.connect('ann').command.begin('hat'));
  const pay = (changes = {}) =>
    shop.settle(shop.node('b').command.received({ ...payment, order, ...changes }));
  const column = async (table: string, field: string) =>
    Object.values(await shop.records<Record<string, unknown>>(table)).map((row) => row[field]);
  /** The stock, the status of the order, and that of each payment. */
  async function stateAfter(minutes: number): Promise<string> {
    await shop.skipMinutes(minutes);
    return [
      ...(await column('items', 'stock')),
      ...(await column('orders', 'status')),
      ...(await column('payments', 'status')),
    ].join(' ');
  }
  return { shop, order, pay, stateAfter };
}

it('keeps a payment in time, however often its webhook comes', async () => {
  const { shop, pay, stateAfter } = await start();
  expect(await shop.codeOf(shop.connect('bob').command.begin('hat'))).toBe('sold-out');
  expect(await stateAfter(14)).toBe('0 open');
  await Promise.all([pay(), pay(), shop.failOver()]);
  expect(await stateAfter(2)).toBe('0 paid kept');
  await pay();
  expect(await stateAfter(1)).toBe('0 paid kept');
  expect(refunds()).toEqual([]);
});

it.each([
  ['a second payment', [{}, { id: 'p2' }], '0 paid kept refunded', ['refund-p2']],
  ['a wrong amount', [{ cents: 499 }], '1 expired refunded', ['refund-p1']],
  ['a wrong currency', [{ currency: 'JPY' }], '1 expired refunded', ['refund-p1']],
  ['an unknown order', [{ order: 'other' }], '1 expired review', []],
])('settles %s once', async (_, payments, state, keys) => {
  const { pay, stateAfter } = await start();
  for (const each of [...payments, ...payments]) await pay(each);
  expect(await stateAfter(16)).toBe(state);
  expect(refunds()).toEqual(keys);
});

it('refunds a late payment under one key, although the leader is lost meanwhile', async () => {
  const { shop, pay, stateAfter } = await start();
  expect(await stateAfter(16)).toBe('1 expired');
  refundPayment.mockReturnValueOnce(new Promise(noop));
  await pay();
  await shop.until(() => refunds().length === 1);
  await shop.failOver();
  await pay();
  await shop.until(() => refunds().length === 2);
  expect(await stateAfter(1)).toBe('1 expired refunded');
  expect(refunds()).toEqual(['refund-p1', 'refund-p1']);
});

it('marks a refund that keeps failing, and completes it at a retry', async () => {
  const { shop, pay, stateAfter } = await start();
  refundPayment.mockRejectedValue(new Error('down'));
  await pay({ cents: 1 });
  expect(await stateAfter(9 * 60)).toBe('1 expired review');
  refundPayment.mockReset();
  await shop.settle(shop.admin.retry('refund/p1'));
  expect(await stateAfter(1)).toBe('1 expired refunded');
});

it('leaves an order alone that an operator has marked as paid', async () => {
  const { shop, order, stateAfter } = await start();
  await shop.set('orders', order, { customer: 'ann', item: 'hat', cents: 500, status: 'paid' });
  expect(await stateAfter(16)).toBe('0 paid');
});

it('confirms a webhook only if it is signed and stored', async () => {
  function verifiedPayment(body: Buffer, { signature }: { signature: string }): unknown {
    if (signature !== 'right') throw new Error('wrong signature');
    return JSON.parse(body.toString());
  }
  const { webhook } = await load<{ webhook: (node: unknown) => express.Router }>(
    programOf('webhook'),
    { verifiedPayment },
  );
  const cluster = new AppCluster(program);
  const node = cluster.node('a');
  const server = express().use(webhook(node)).listen(0, '127.0.0.1');
  onTestFinished(() => cluster.stop().finally(() => server.close()));
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/webhook`;
  async function post(signature: string, id: string | null): Promise<number> {
    const body = JSON.stringify(id && { ...payment, id, order: 'o1' });
    return (await fetch(url, { method: 'POST', headers: { signature }, body })).status;
  }
  expect(await post('wrong', 'p1')).toBe(500);
  expect(await post('right', null)).toBe(200);
  expect(await post('right', 'p2')).toBe(200);
  expect(await node.read((db) => db['payments']?.keys())).toEqual(['p2']);
  await node.stop();
  expect(await post('right', 'p3')).toBe(500);
});
