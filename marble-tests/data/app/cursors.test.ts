/** What the cursors of a page reveal, and where they hold. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { SteppedCluster } from './stepped-cluster.js';

const { app, command } = defineApp({
  user: z.string(),
  tables: { members: table(z.object({ email: z.string() }), { indexes: { byEmail: ['email'] } }) },
});
const emails = ['ann@a.example', 'jane.doe@clinic.example', 'jane.doe@shelter.example'];
const directory = app({
  fill: command.internal(({ db }) => emails.forEach((email) => db.members.set(email, { email }))),
});

async function start() {
  const cluster = new SteppedCluster(directory);
  await cluster.settle(cluster.node('a').command.fill());
  const pageAt = (id: string, size: number, after?: string) =>
    cluster.select((db) => db.members.byEmail().page({ size, after }), id);
  const cursorAt = async (id: string, size: number) => (await pageAt(id, size)).cursors.end ?? '';
  return { cluster, pageAt, cursorAt };
}

it('a cursor has no part of a record, and its length does not say how alike two are', async () => {
  const { cursorAt } = await start();
  const [first, second] = [await cursorAt('a', 1), await cursorAt('a', 2)];
  expect(second + atob(second)).not.toContain('jane.doe');
  expect(first).toHaveLength(second.length);
});

it('a cursor is the same on each node, and holds after a restart of all', async () => {
  const { cluster, pageAt, cursorAt } = await start();
  const { cursors } = await pageAt('a', 2);
  await cluster.deploy(directory);
  for (const id of cluster.ids) {
    expect((await pageAt(id, 2)).cursors).toEqual(cursors);
    const { items } = await pageAt(id, 2, await cursorAt('a', 2));
    expect(items.map(([key]) => key)).toEqual(emails.slice(2));
  }
});

it('another app with the same records has other cursors and list ids', async () => {
  const [one, other] = [await start(), await start()];
  const [own, foreign] = [(await one.pageAt('a', 2)).cursors, (await other.pageAt('a', 2)).cursors];
  expect(own.list).not.toBe(foreign.list);
  await expect(one.pageAt('a', 2, foreign.end ?? '')).rejects.toThrow('begin at its first page');
});

it('refuses a cursor that its user has changed or made', async () => {
  const { pageAt, cursorAt } = await start();
  const valid = await cursorAt('a', 2);
  for (const cursor of [(valid[0] === 'A' ? 'B' : 'A') + valid.slice(1), btoa('jane'), '', '%']) {
    await expect(pageAt('a', 2, cursor)).rejects.toMatchObject({ code: 'rxraft/invalid' });
  }
});
