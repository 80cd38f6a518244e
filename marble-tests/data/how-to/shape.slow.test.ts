import { firstValueFrom } from 'rxjs';
import { expect, it } from 'vitest';
import { triggerState } from '../../../adapters/data/app/index.js';
import { upTo } from '../app/stepped-cluster.js';
import { shapePrograms } from './page.js';
import type { Program } from './shop.js';
import { load, Shop } from './shop.js';

const programs = await Promise.all(shapePrograms().map(async (code) => (await load(code)).shop));
const step = (number: number): Program => programs[number] as Program;

class ServingShop extends Shop {
  private amounts: number[] = [];
  private saves = 0;

  async fill(count: number): Promise<void> {
    this.amounts = upTo(count);
    await this.import(
      'orders',
      this.amounts.map((cents) => [String(cents), { cents }]),
    );
  }

  async edit(id: number, record: { cents: number; price?: object }): Promise<void> {
    await this.set('orders', String(id), record);
    this.amounts[id] = record.cents;
  }

  /** Saves an order, and reads that one and another on each node. */
  async serve(): Promise<void> {
    this.saves += 1;
    const id = (this.saves * 337) % this.amounts.length;
    const cents = (this.amounts[id] = 10_000 + this.saves);
    await this.settle(this.node('b').command.save({ id: String(id), cents }));
    for (const node of this.ids) {
      await this.select(() => null, node);
      for (const each of [id, id >> 1]) {
        const amount$ = this.node(node).query.amount(String(each));
        expect(await this.settle(firstValueFrom(amount$))).toBe(this.amounts[each]);
      }
    }
  }

  async roll(program: Program): Promise<void> {
    for (const id of this.ids) {
      await this.deploy(program, [id]);
      await this.serve();
    }
  }

  async awaitPass(name: string): Promise<{ hasMissed: boolean }> {
    const state = () => this.select((db) => triggerState(db, name));
    await this.eventually(async () => {
      await this.serve();
      return (await state()).isComplete;
    });
    return state();
  }

  async finish(): Promise<void> {
    await this.confirm('fillPrice');
    await this.roll(step(3));
    await this.failOver();
    expect(await this.awaitPass('dropCents')).toMatchObject({ hasMissed: false });
    await this.dismiss('dropCents');
    await this.roll(step(4));
    const expected = this.amounts.map((cents) => ({ price: { cents, currency: 'EUR' } }));
    expect(Object.values(await this.records('orders'))).toEqual(expected);
    expect(this.statusOfB?.triggers ?? []).toEqual([]);
    expect(this.reported).toEqual([]);
  }

  async dismiss(name: string): Promise<void> {
    await this.settle(this.admin.allowMissed(name));
  }

  async confirm(name: string): Promise<void> {
    await this.settle(this.admin.dismiss(name));
  }
}

it('serves the right amounts through all four deploys, with edits and failovers', async () => {
  const shop = new ServingShop(step(0));
  await shop.fill(600);
  await shop.roll(step(1));
  await shop.failOver();
  expect(await shop.awaitPass('fillPrice')).toMatchObject({ hasMissed: false });
  await shop.edit(1, { cents: 7 });
  await shop.edit(2, { cents: 8, price: { cents: 2, currency: 'EUR' } });
  await shop.dismiss('fillPrice');
  await shop.roll(step(2));
  await shop.finish();
});

it('repairs what an old leader has written, by a pass under a new name', async () => {
  const shop = new ServingShop(step(0));
  await shop.fill(50);
  await shop.roll(step(1));
  await shop.awaitPass('fillPrice');
  await shop.dismiss('fillPrice');
  await shop.roll(step(0));
  await shop.roll(step(1));
  expect(await shop.awaitPass('fillPrice')).toMatchObject({ hasMissed: true });
  await shop.roll((await load(shapePrograms()[1]?.replace('fillPrice', 'again') ?? '')).shop);
  await shop.confirm('fillPrice');
  expect(await shop.awaitPass('again')).toMatchObject({ hasMissed: false });
  await shop.dismiss('again');
  await shop.roll(step(2));
  await shop.confirm('again');
  await shop.finish();
});

it('serves the right amounts when each later deploy is rolled back once', async () => {
  const shop = new ServingShop(step(0));
  await shop.fill(50);
  await shop.roll(step(1));
  await shop.awaitPass('fillPrice');
  let last = 1;
  for (const number of [2, 1, 2, 3, 2, 3, 4, 3, 4]) {
    if (last === 1) await shop.dismiss('fillPrice');
    if (last === 3) await shop.dismiss('dropCents');
    await shop.roll(step(number));
    if (number === 2 && last === 1) await shop.confirm('fillPrice');
    last = number;
  }
  expect(shop.reported).toEqual([]);
});
