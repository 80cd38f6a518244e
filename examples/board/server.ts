/** One process: React Router on Express, with a node of the app. */
import { createServer } from 'node:http';
import { createRequestHandler } from '@react-router/express';
import { betterAuth } from 'better-auth';
import { toNodeHandler } from 'better-auth/node';
import express from 'express';
import type { ServerBuild } from 'react-router';
import { RouterContextProvider } from 'react-router';
import { filter } from 'rxjs';
import type { Api } from 'rxraft/app/client';
import { startApp } from 'rxraft/app/node';
import { defineLogin } from 'rxraft/better-auth';
import type { User } from './model/base.js';
import { model } from './model/index.js';

declare module 'react-router' {
  interface RouterContextProvider {
    readonly session: { user: User; api: Api<typeof model> } | null;
  }
}

const { id, nodes, folder, port, origins } = JSON.parse(process.argv[2] ?? '') as {
  id: string;
  nodes: Record<string, string>;
  folder: string;
  port: number;
  origins: string[];
};

const url = `http://127.0.0.1:${port}`;
const login = defineLogin({ emailAndPassword: { enabled: true } });
const node = startApp(login.addTo(model), { id, nodes, folder, onDisk: true, timeoutMs: 10_000 });
// It reads its secret from BETTER_AUTH_SECRET.
const auth = betterAuth({ ...login.options, baseURL: url, database: login.database(node) });
const authenticate = login.authenticate(auth);

const web = express();
const server = createServer(web);
node.attach(server, { authenticate, origins });
process.once('disconnect', () => process.exit());

async function serveAssets(): Promise<() => Promise<ServerBuild>> {
  if (process.env['NODE_ENV'] === 'production') {
    web.use(express.static('dist/web/client'));
    const file = new URL('web/server/index.js', import.meta.url).href;
    return () => import(file) as Promise<ServerBuild>;
  }
  const { createServer: createVite } = await import('vite');
  const vite = await createVite({ server: { middlewareMode: true, ws: { server } } });
  web.use(vite.middlewares);
  return () => vite.ssrLoadModule('virtual:react-router/server-build') as Promise<ServerBuild>;
}

// A login holds for one host name.
web.use((request, response, next) =>
  request.hostname === 'localhost' ? response.redirect(url + request.url) : next(),
);
const handleAuth = toNodeHandler(auth);
web.all('/api/auth/*path', (request, response) => {
  // Better Auth limits logins by this header. Behind a proxy, set `trust proxy` of Express.
  request.headers['x-forwarded-for'] = request.ip;
  return handleAuth(request, response);
});
web.use(
  createRequestHandler({
    build: await serveAssets(),
    getLoadContext: async (request) => {
      const user = await authenticate(request);
      const session = user && { user, api: node.as(user) };
      return Object.assign(new RouterContextProvider(), { session });
    },
  }),
);

await node.started;
node.isLeader$.pipe(filter(Boolean)).subscribe(() => {
  console.log(`${id} is the leader. Kill it, and go on dragging:  kill -9 ${process.pid}`);
});
server.listen(port, '127.0.0.1', () =>
  console.log(`${id} serves ${url} and its dashboard http://${node.address}`),
);
