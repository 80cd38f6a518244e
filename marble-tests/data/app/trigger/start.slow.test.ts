/** A trigger begins on real ports. */
import { noop } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { startApp } from '../../../../adapters/data/app/node.js';
import { freeAddresses } from '../../../free-addresses.js';
import { newFolder } from '../served.js';
import { app, command, revenue, trigger } from './shop.js';

it('sees the first write of its leader, even while a member is down', async () => {
  const [a = '', b = '', c = ''] = await freeAddresses(3);
  const folder = newFolder();
  const order = command.internal(z.number(), ({ db }, cents) => {
    db.orders.set(`${cents}`, { cents });
    return db.totals.get('all') ?? 0;
  });
  const orderOn = async (ids: string[], more: object, cents: number) => {
    const options = { nodes: { a, b, c }, timeoutMs: 30_000, onWarning: noop };
    const nodes = ids.map((id) =>
      startApp(app({ ...more, order }), { ...options, id, folder: `${folder}/${id}` }),
    );
    for (const node of nodes) onTestFinished(node.stop);
    const total = await nodes[0]?.command.order(cents);
    await Promise.all(nodes.map((node) => node.read(noop)));
    await Promise.all(nodes.map((node) => node.stop()));
    return total;
  };
  await orderOn(['a', 'b', 'c'], {}, 1);
  const later = trigger('orders', revenue.run, { existing: false });
  expect(await orderOn(['a', 'b'], { later }, 2)).toBe(2);
});
