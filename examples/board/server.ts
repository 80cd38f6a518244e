/** One process: React Router on Express, with a node of the app. */
import type { IncomingMessage } from 'node:http';
import { createServer } from 'node:http';
import { createRequestHandler } from '@react-router/express';
import express from 'express';
import type { ServerBuild } from 'react-router';
import { filter } from 'rxjs';
import type { Api } from 'rxraft/app/client';
import { startApp } from 'rxraft/app/node';
import { boards } from './board.js';

declare module 'react-router' {
  interface AppLoadContext {
    readonly user: string;
    readonly api: Api<typeof boards>;
  }
}

const { id, nodes, folder, port, origins } = JSON.parse(process.argv[2] ?? '') as {
  id: string;
  nodes: Record<string, string>;
  folder: string;
  port: number;
  origins: string[];
};

/** The example trusts a name in a cookie. A real app checks its session here. */
function authenticate({ headers }: IncomingMessage): { id: string } {
  return { id: /\buser=(\w+)/.exec(headers.cookie ?? '')?.[1] ?? 'ann' };
}

const node = startApp(boards, { id, nodes, folder });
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

web.get('/as/:user', ({ params }, response) => response.cookie('user', params.user).redirect('/'));
web.use(
  createRequestHandler({
    build: await serveAssets(),
    getLoadContext: (request) => {
      const user = authenticate(request);
      return { user: user.id, api: node.as(user) };
    },
  }),
);

await node.started;
await node.command.seed();
node.isLeader$.pipe(filter(Boolean)).subscribe(() => {
  console.log(`${id} is the leader. Kill it, and go on dragging:  kill -9 ${process.pid}`);
});
server.listen(port, '127.0.0.1', () => console.log(`${id} serves http://127.0.0.1:${port}`));
