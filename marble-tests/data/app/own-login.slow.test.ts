/** A login without Better Auth follows what `authenticate` has read, without an option. */
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { preload } from '../../../adapters/data/app/client/connect.js';
import { Refused } from '../../../adapters/data/app/index.js';
import type { AppNode } from '../../../adapters/data/app/node.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { freeAddresses } from '../../free-addresses.js';
import { app, command, openPage, query } from './logins.js';
import { listen, newFolder } from './served.js';

const sessions = app({
  me: query(({ user }) => user.name),
  put: command.internal(z.tuple([z.string(), z.string()]), ({ db }, [key, text]) =>
    db.titles.set(key, text),
  ),
  take: command.internal(({ db }) => {
    const name = db.titles.get('token');
    db.titles.delete('token');
    return name;
  }),
  touch: command.internal(({ db }) => {
    const name = db.titles.get('token');
    if (name) db.titles.set('token', `Ann ${crypto.randomUUID()}`);
    return name;
  }),
  check: command.internal(({ db }) => ({ name: db.titles.get('token') })),
  require: command.internal(({ db }) => {
    if (!db.titles.get('token')) throw new Refused('revoked');
  }),
  mark: command.internal(({ db }) => {
    const name = db.titles.get('token');
    db.titles.set('token', '');
    return name;
  }),
  upsert: command.internal(({ db }) => {
    const logins = Number(db.titles.get('ann') ?? 0) + 1;
    db.titles.set('ann', String(logins));
    return logins;
  }),
  session: query.internal(({ db }) => db.titles.get('token')),
  requireRevoked: query.internal(({ db }) => {
    if (db.titles.get('token')) throw new Refused('valid');
  }),
});

type Node = AppNode<typeof sessions>;
type Login = (node: Node) => Promise<string | undefined>;

const read: Login = (node) => node.read((db) => db.titles.get('token'));

const touch: Login = async (node) => (await node.command.touch()) && 'Ann';
const required: Login = (node) =>
  node.command.require().then(
    () => 'Ann',
    () => undefined,
  );

/** Longer than the node takes to try a command again. */
const quietMs = 1500;

async function serve(login: Login) {
  const [address = ''] = await freeAddresses(1);
  const errors: string[] = [];
  const node = startApp(sessions, {
    listen: address,
    folder: newFolder(),
    onError: (error) => errors.push(String(error)),
  });
  onTestFinished(node.stop);
  const web = createServer();
  node.attach(web, {
    authenticate: async () => {
      const name = await login(node);
      return name ? { id: 'ann', name } : null;
    },
  });
  await node.command.put(['token', 'Ann']);
  const url = `${await listen(web)}/live`;
  return { node, errors, url, ...openPage(url, '') };
}

it.each<[string, Login]>([
  ['reads the session', read],
  ['reads it after another await', (node) => node.read(() => null).then(() => read(node))],
  ['touches it with a command', touch],
  ['checks it with a command', async (node) => (await node.command.check()).name],
  ['catches the refusal of a command', required],
  ['calls a query', async (node) => (await preload(node.query.session)).value],
  [
    'catches the refusal of a query',
    (node) =>
      preload(node.query.requireRevoked).then(
        () => undefined,
        () => 'Ann',
      ),
  ],
  [
    'writes another record',
    (node) => node.command.put(['last use', crypto.randomUUID()]).then(() => read(node)),
  ],
  [
    'creates a record that it has missed',
    async (node) => {
      if (!(await node.read((db) => db.titles.get('ann')))) await node.command.put(['ann', 'new']);
      return read(node);
    },
  ],
])('a deleted session ends its page if authenticate %s', async (_, login) => {
  const { node, shown, errors } = await serve(login);
  await expect.poll(() => shown).toEqual(['Ann']);
  await node.command.take();
  await expect.poll(() => shown).toEqual(['Ann', 'rxraft/unauthenticated']);
  expect(errors).toEqual([]);
});

it.each<[string, (node: Node) => unknown]>([
  ['counts its uses', (node) => node.command.put(['token', crypto.randomUUID()])],
  ['does not await that', (node) => void node.command.put(['token', crypto.randomUUID()])],
  ['deletes a ticket', (node) => node.command.take()],
])('refuses a login that changes the record that it has read: it %s', async (_, write) => {
  const { errors, shown } = await serve(async (node) => {
    const name = await read(node);
    await write(node);
    return name && 'Ann';
  });
  await expect.poll(() => errors[0]).toContain('it changes a record that it reads');
  expect(shown).not.toContain('Ann');
});

it('serves a login that redeems its ticket within one command', async () => {
  const { shown, errors } = await serve((node) => node.command.take());
  await expect.poll(() => shown).toEqual(['Ann']);
  expect(errors).toEqual([]);
});

it.each<[string, Login]>([
  ['returns nothing', touch],
  ['refuses', required],
])('a session that is marked as revoked ends its page if the command %s', async (_, login) => {
  const { node, shown, errors } = await serve(login);
  await expect.poll(() => shown).toEqual(['Ann']);
  await node.command.mark();
  await expect.poll(() => shown, { timeout: 10_000 }).toEqual(['Ann', 'rxraft/unauthenticated']);
  expect(errors).toEqual([]);
});

it.each<[string, Login]>([
  ['touches the session', touch],
  ['upserts the user', (node) => node.command.upsert().then(() => 'Ann')],
])('runs once for each of two pages if authenticate %s', async (_, login) => {
  let runs = 0;
  const { shown, url, errors } = await serve((node) => login(node).finally(() => (runs += 1)));
  await expect.poll(() => shown).toEqual(['Ann']);
  const second = openPage(url, '');
  await expect.poll(() => second.shown).toEqual(['Ann']);
  await sleep(quietMs);
  expect([runs, errors]).toEqual([2, []]);
});

it('ends the page of a marked ticket when that is deleted, since it may be the user', async () => {
  const { node, shown } = await serve((node) => node.command.mark());
  await expect.poll(() => shown).toEqual(['Ann']);
  await node.command.take();
  await expect.poll(() => shown).toEqual(['Ann', 'rxraft/unauthenticated']);
});

it.each(['take', 'mark'] as const)('keeps the page of a ticket after %s', async (redeem) => {
  const { node, shown, errors } = await serve(async (node) => {
    const name = await node.command[redeem]();
    await node.command.upsert();
    return name;
  });
  await expect.poll(() => shown).toEqual(['Ann']);
  await node.command.upsert();
  await sleep(quietMs);
  expect([shown, errors]).toEqual([['Ann'], []]);
});
