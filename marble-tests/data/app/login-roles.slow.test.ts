/** A login that checks only by a command follows a changed role, and no other page's touch. */
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { connect } from '../../../adapters/data/app/client/connect.js';
import type { AppError } from '../../../adapters/data/app/index.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import type { AppNode } from '../../../adapters/data/app/node.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { freeAddresses } from '../../free-addresses.js';
import { listen, newFolder } from './served.js';

const Member = z.object({
  role: z.string(),
  note: z.string().optional(),
  code: z.string().optional(),
  seenAt: z.number().optional(),
  uses: z.number().optional(),
});
const { app, command, query } = defineApp({
  user: z.object({ id: z.string(), role: z.string() }),
  tables: {
    members: table(Member),
    tickets: table(z.object({ token: z.string(), isUsed: z.boolean() }), {
      indexes: { byToken: { unique: ['token'] } },
    }),
  },
});
const Token = z.string();

const club = app({
  role: query(({ user }) => user.role),
  seed: command.internal(({ db }) => {
    db.members.set('ann', { role: 'admin', code: 'one' });
    for (const token of ['one', 'two']) db.tickets.set(`of ${token}`, { token, isUsed: false });
  }),
  edit: command.internal(z.record(z.string(), z.string()), ({ db }, changes) =>
    db.members.patch('ann', changes),
  ),
  remove: command.internal(({ db }) => db.members.delete('ann')),

  check: command.internal(Token, ({ db }) => ({ role: db.members.get('ann')?.role })),
  touch: command.internal(Token, ({ db, now }) => {
    const member = db.members.get('ann');
    if (member) db.members.patch('ann', { seenAt: now, uses: (member.uses ?? 0) + 1 });
    return member;
  }),
  sign: command.internal(Token, ({ db, now }) => {
    const member = db.members.get('ann');
    if (member) db.members.patch('ann', { seenAt: now });
    return member && `${member.role} ${crypto.randomUUID()}`;
  }),
  note: command.internal(Token, ({ db }, token) => {
    const member = db.members.get('ann');
    if (member) db.members.patch('ann', { code: token });
    return member;
  }),
  open: command.internal(Token, ({ db }) => {
    const session = crypto.randomUUID();
    for (const [key, { isUsed }] of db.tickets.entries()) if (isUsed) db.tickets.delete(key);
    db.tickets.set(session, { token: session, isUsed: false });
    return { role: db.members.get('ann')?.role, session };
  }),
  create: command.internal(Token, ({ db, now }) => {
    const member = { role: 'admin', seenAt: now, code: crypto.randomUUID() };
    if (!db.members.get('ann')) db.members.set('ann', member);
    return db.members.get('ann');
  }),
  seal: command.internal(Token, ({ db }, token) =>
    db.tickets.delete(`of ${token}`)
      ? `${db.members.get('ann')?.role} ${crypto.randomUUID()}`
      : null,
  ),
  take: command.internal(Token, ({ db }, token) => {
    const [key] = db.tickets.byToken(token).keys();
    return key && db.tickets.delete(key) ? { role: db.members.get('ann')?.role } : null;
  }),
  mark: command.internal(Token, ({ db, now }, token) => {
    const member = db.members.get('ann');
    if (!member || db.tickets.get(`of ${token}`)?.isUsed !== false) return null;
    db.tickets.patch(`of ${token}`, { isUsed: true });
    db.members.patch('ann', { seenAt: now });
    return { role: member.role, session: crypto.randomUUID() };
  }),
  join: command.internal(Token, ({ db, now }, token) => {
    if (db.tickets.get(token)) return null;
    db.tickets.set(token, { token: `used ${token}`, isUsed: true });
    if (!db.members.get('ann')) db.members.set('ann', { role: 'admin', seenAt: now });
    return { role: db.members.get('ann')?.role, since: db.members.get('ann')?.seenAt };
  }),
  clear: command.internal(Token, ({ db }, token) => {
    const member = db.members.get('ann');
    if (member?.code !== token) return { isValid: false };
    db.members.patch('ann', { code: 'two' });
    return { isValid: true, role: member.role };
  }),
});

type Node = AppNode<typeof club>;
const repeatable = ['check', 'touch', 'sign', 'note', 'open', 'create'] as const;
const singleUse = ['take', 'mark', 'clear', 'join', 'seal'] as const;

/** Longer than the node takes to try a command again, twice. */
const quietMs = 2500;

async function serve(name: (typeof repeatable | typeof singleUse)[number]) {
  const [address = ''] = await freeAddresses(1);
  const errors: unknown[] = [];
  const onError = (error: unknown) => errors.push(error);
  const node: Node = startApp(club, { listen: address, folder: newFolder(), onError });
  onTestFinished(node.stop);
  const web = createServer();
  const runs: string[] = [];
  node.attach(web, {
    authenticate: async ({ url = '' }) => {
      const token = url.split('=')[1] ?? '';
      runs.push(token);
      const answer = await node.command[name](token);
      const role = typeof answer === 'string' ? answer.split(' ')[0] : answer?.role;
      return role ? { id: 'ann', role } : null;
    },
  });
  if (name !== 'join' && name !== 'create') await node.command.seed();
  const url = `${await listen(web)}/live`;
  const open = async (token: string) => {
    const shown: unknown[] = [];
    const page = connect<typeof club>(`${url}?token=${token}`);
    onTestFinished(() => page.close());
    page.query.role().subscribe({
      next: (role) => shown.push(role),
      error: (error: unknown) => shown.push((error as AppError).code),
    });
    await expect.poll(() => shown).toEqual(['admin']);
    return shown;
  };
  return { node, open, runs, errors };
}

const soon = { timeout: 10_000 };

it.each(repeatable)('gives the page its new role after the command %s', async (name) => {
  const { node, open, errors } = await serve(name);
  const shown = await open('one');
  await node.command.edit({ role: 'guest' });
  await expect.poll(() => shown, soon).toEqual(['admin', 'guest']);
  expect(errors).toEqual([]);
});

it.each(singleUse)('ends the page of the ticket of %s when its role changes', async (name) => {
  const { node, open, errors } = await serve(name);
  const shown = await open('one');
  await node.command.edit({ role: 'guest' });
  await expect.poll(() => shown, soon).toEqual(['admin', 'rxraft/unauthenticated']);
  expect(errors).toEqual([]);
});

it.each(['check', 'touch', 'take', 'mark', 'clear', 'join'] as const)(
  'ends a deleted user of %s',
  async (name) => {
    const { node, open } = await serve(name);
    const shown = await open('one');
    await node.command.remove();
    await expect.poll(() => shown, soon).toEqual(['admin', 'rxraft/unauthenticated']);
  },
);

it.each([...repeatable, ...singleUse])('runs %s once for each of two pages', async (name) => {
  const { node, open, runs, errors } = await serve(name);
  const pages = [await open('one'), await open('two')];
  if (['check', 'take', 'clear', 'join'].includes(name))
    await node.command.edit({ note: 'no right' });
  await sleep(quietMs);
  expect([pages, runs, errors]).toEqual([[['admin'], ['admin']], ['one', 'two'], []]);
});
