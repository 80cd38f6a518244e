/** An app with Better Auth on three nodes in memory. Its pages use real sockets. */
import { createServer } from 'node:http';
import type { BetterAuthOptions } from 'better-auth';
import { betterAuth } from 'better-auth';
import { onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { z } from 'zod';
import type { AttachOptions } from '../../../adapters/data/app/live/attach.js';
import { attach } from '../../../adapters/data/app/live/attach.js';
import { defineLogin } from '../../../adapters/data/app/auth/index.js';
import { connect } from '../../../adapters/data/app/client/connect.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import type { Sessions } from '../../../adapters/data/app/live/sessions.js';
import type { AppClusterOptions } from '../../../adapters/tools/testing/app-cluster.js';
import { AppCluster } from '../../../adapters/tools/testing/app-cluster.js';
import { listen } from './served.js';

export const { app, command, query, trigger } = defineApp({
  user: z.object({ id: z.string(), name: z.string() }),
  tables: { titles: table(z.string()) },
});
export const team = app({
  me: query(({ user }) => user.name),
  title: query(z.string(), ({ db }, id) => db.titles.get(id) ?? null),
  setTitle: command(z.tuple([z.string(), z.string()]), ({ db }, [id, title]) =>
    db.titles.set(id, title),
  ),
});
export const ann = { name: 'Ann', email: 'ann@example.com', password: 'long enough' };
const origin = 'http://localhost';

const defaults: BetterAuthOptions = {
  baseURL: origin,
  secret: 'a secret of more than thirty-two characters',
  logger: { disabled: true },
  session: { cookieCache: { enabled: true } },
  user: { deleteUser: { enabled: true } },
  emailAndPassword: {
    enabled: true,
    password: {
      hash: async (text) => text,
      verify: async ({ hash, password }) => hash === password,
    },
  },
};

class Cluster extends AppCluster<typeof team> {
  serve(id: string, options: AttachOptions<unknown>): Promise<string> {
    const server = createServer();
    attach(this.sessions.get(id) as Sessions, server, { ...options, path: '/' });
    return listen(server);
  }
}

export async function startLogins(
  options: BetterAuthOptions = {},
  how: AppClusterOptions = {},
  program = team,
  define = defineLogin,
) {
  const login = define({ ...defaults, ...options });
  const cluster = new Cluster(login.addTo(program), { timeoutMs: 20_000, ...how });
  onTestFinished(() => cluster.stop());
  const serve = async (id: string) => {
    const auth = betterAuth({ ...login.options, database: login.database(cluster.node(id)) });
    const authenticate = login.authenticate(auth);
    /** A POST if it has a body. */
    const ask = async (path: string, body: object | null, cookie = '') => {
      const headers = { 'content-type': 'application/json', origin, cookie };
      const post = body && { method: 'POST', body: JSON.stringify(body) };
      const answer = await auth.handler(
        new Request(`${origin}/api/auth/${path}`, { headers, ...post }),
      );
      return {
        status: answer.status,
        cookie: answer.headers
          .getSetCookie()
          .map((text) => text.split(';')[0])
          .join('; '),
        json: JSON.parse((await answer.text()) || '{}') as {
          token: string;
          id: string;
          user: { id: string };
        },
      };
    };
    const { adapter, internalAdapter } = await auth.$context;
    return {
      ask,
      authenticate,
      adapter,
      internalAdapter,
      url: await cluster.serve(id, { authenticate }),
    };
  };
  return { login, cluster, a: await serve('a'), b: await serve('b'), c: await serve('c') };
}

/** `shown`: the name of the user, or the code of an error. `closes`: the codes of its sockets. */
export function openPage(url: string, cookie: string | (() => string)) {
  const page = { shown: [] as string[], closes: [] as number[], setCookies: [] as string[] };
  class WithCookie extends WebSocket {
    constructor(address: string) {
      super(address, { headers: { cookie: typeof cookie === 'string' ? cookie : cookie() } });
      this.on('upgrade', ({ headers }) => page.setCookies.push(...(headers['set-cookie'] ?? [])));
      this.on('close', (code) => page.closes.push(code));
    }
  }
  const client = connect<typeof team>(url, { webSocket: WithCookie });
  onTestFinished(client.close);
  client.query.me().subscribe({
    next: (name) => page.shown.push(name),
    error: (error: unknown) => page.shown.push((error as { code: string }).code),
  });
  return { ...page, client };
}
