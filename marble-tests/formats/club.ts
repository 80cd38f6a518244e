/** A sample with what apps store since 0.4: logins, command streams, crons and indexes on lists. */
import { on, once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { betterAuth } from 'better-auth';
import { expect, vi } from 'vitest';
import { WebSocket } from 'ws';
import { z } from 'zod';
import type { ServerFrame } from '../../adapters/data/app/wire/frames.js';
import { cron, defineApp, table } from '../../adapters/data/app/index.js';
import { startApp } from '../../adapters/data/app/node.js';
import { defineLogin } from '../../adapters/data/app/auth/index.js';
import { dayMs, optionsOf, type Sample, setClock, writtenAt } from './samples.js';

interface Member {
  readonly name: string;
  readonly id: string;
  readonly cookie: string;
  readonly outcomes: readonly unknown[];
}

const login = defineLogin({
  baseURL: 'http://127.0.0.1',
  secret: 'the secret that signs the recorded cookies',
  logger: { disabled: true },
  emailAndPassword: {
    enabled: true,
    // A real hash is slow, and the app stores any hash as text.
    password: {
      hash: async (password) => `hash of ${password}`,
      verify: async ({ hash, password }) => hash === `hash of ${password}`,
    },
  },
  // Better Auth compares the expiry with the real date.
  databaseHooks: {
    session: { create: { before: async () => ({ data: { expiresAt: new Date('2500-01-01') } }) } },
  },
});

const credentialsOf = (name: string) => ({
  email: `${name}@club.test`,
  password: `I drink ${name}`,
});

/** Long enough for a page of its own in the file of records. */
const text = 'é'.repeat(20_000);

/** `firings` gets each run of a cron. */
function clubApp(firings: Set<string>) {
  const Note = z.object({ tags: z.array(z.string()), text: z.string() });
  const { app, command } = defineApp({
    user: z.object({ id: z.string(), name: z.string() }),
    tables: { notes: table(Note, { indexes: { byTag: [{ each: 'tags' }] } }) },
  });
  const fire = () =>
    command.internal(({ user, cronTime }) => {
      firings.add(`${user?.name ?? 'app'} ${new Date(cronTime ?? 0).toISOString()}`);
    });
  return login.addTo(
    app({
      note: command(({ db, user }) => {
        db.notes.set(user.name, { tags: ['drink', user.name], text });
        return crypto.randomUUID();
      }),
      enrol: command(({ schedule, user }) => {
        schedule({ cron: '0 9 2 * *', timeZone: 'America/New_York', key: user.name }, 'invite');
        return crypto.randomUUID();
      }),
      invite: fire(),
      monthly: cron('0 6 2 * *', fire(), { timeZone: 'Europe/Paris' }),
    }),
  );
}

/** Sends commands as `connect` does, each with a request id. Returns values or error codes. */
async function stream(
  url: string,
  cookie: string,
  names: readonly string[],
  fields: { readonly sequence: number; readonly again?: true },
): Promise<unknown[]> {
  const socket = new WebSocket(url, { headers: { cookie } });
  const messages = on(socket, 'message', { close: ['close'] });
  await once(socket, 'open');
  for (const [id, name] of names.entries()) {
    socket.send(
      JSON.stringify({ id, type: 'command', name, requestId: `lane ${id}`, oldest: 0, ...fields }),
    );
  }
  const outcomes: unknown[] = [];
  for await (const [data] of messages) {
    const frame = JSON.parse(String(data)) as Exclude<ServerFrame, { type: 'pong' }>;
    outcomes.push(frame.type === 'error' ? frame.error.code : (frame.value ?? null));
    if (outcomes.length === names.length) break;
  }
  socket.terminate();
  return outcomes;
}

export const club: Sample = (...place) => {
  setClock(writtenAt);
  const firings = new Set<string>();
  const node = startApp(clubApp(firings), optionsOf(...place));
  const auth = betterAuth({ ...login.options, database: login.database(node) });
  const server = createServer().listen(0, '127.0.0.1');
  node.attach(server, { authenticate: login.authenticate(auth) });
  const url = (): string => `ws://127.0.0.1:${(server.address() as AddressInfo).port}/live`;
  const tagged = (tag: string) =>
    vi.waitFor(() => node.read((db) => db.notes.byTag(tag).entries()), 30_000);
  const commands = ['note', 'enrol', '$cancel'];

  return {
    async write(name): Promise<Member> {
      expect(await tagged(name)).toEqual([]);
      const { headers, response } = await auth.api.signUpEmail({
        body: { name, ...credentialsOf(name) },
        returnHeaders: true,
      });
      const cookie = headers.get('set-cookie')?.split(';')[0] ?? '';
      const outcomes = await stream(url(), cookie, commands, { sequence: 2 });
      return { name, id: response.user.id, cookie, outcomes };
    },
    async check(members) {
      expect(await tagged('drink')).toEqual(
        ['milk', 'tea'].map((name) => [name, { tags: ['drink', name], text }]),
      );
      for (const { name, id, cookie, outcomes } of members as Member[]) {
        // The stored outcomes and the cancellation keep late commands from running.
        expect(await stream(url(), cookie, ['note', 'note', 'note'], { sequence: 1 })).toEqual(
          commands.map(() => 'rxraft/invalid'),
        );
        expect(await stream(url(), cookie, commands, { sequence: 2, again: true })).toEqual(
          outcomes,
        );
        expect((await auth.api.signInEmail({ body: credentialsOf(name) })).user.id).toBe(id);
      }
      expect([...firings]).toEqual([]);
      setClock(writtenAt + 2 * dayMs);
      await expect
        .poll(() => [...firings].sort())
        .toEqual([
          'app 2026-01-02T05:00:00.000Z',
          'milk 2026-01-02T14:00:00.000Z',
          'tea 2026-01-02T14:00:00.000Z',
        ]);
    },
    stop: () => node.stop().finally(() => server.close()),
  };
};
