/**
 * Serves the dashboard of `rxraft start` in its own process, so that it survives the nodes. The
 * page can also stop and start nodes; for that it needs the secret at the end of its URL.
 */
import { randomBytes } from 'node:crypto';
import type { IncomingMessage, Server } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { map } from 'rxjs';
import * as v from 'valibot';
import type { WebSocket } from 'ws';
import { acceptSockets, closeCode } from '../../../network/websocket/internal.js';
import type { ControlFrame } from '../../../node/server/internal.js';
import {
  clusterFile,
  controlPath,
  pageFile,
  refusePage,
  sameSecret,
} from '../../../node/server/internal.js';
import type { Processes } from './child-process.js';

export interface PageServer {
  /** Contains the secret. */
  readonly url: string;
  /** Origins of the page, which the nodes have to accept. */
  readonly origins: readonly string[];
  close(): void;
}

export interface PageServerOptions {
  /** 0, or a port in use: any free port. */
  readonly port: number;
  readonly members: Readonly<Record<string, string>>;
  readonly processes: Processes;
}

const controlRequest = v.strictObject({
  type: v.picklist(['stop', 'start', 'freeze', 'thaw']),
  node: v.string(),
});

const maxConnections = 32;
const maxPayload = 1024;

export async function pageServer(options: PageServerOptions): Promise<PageServer> {
  const server = createServer((request, response) => {
    const path = (request.url ?? '').split('?', 1)[0] ?? '';
    const file = path === '/cluster.json' ? clusterFile(options.members) : pageFile(path);
    const isRead = request.method === 'GET' || request.method === 'HEAD';
    if (file === null || !isRead) {
      response.writeHead(404).end();
      return;
    }
    response.writeHead(file.status, { ...file.headers, 'cache-control': 'no-store' });
    response.end(file.body);
  });
  const port = await listen(server, options.port).catch(() => listen(server, 0));
  const token = randomBytes(18).toString('base64url');
  const sockets = acceptSockets(server, {
    path: controlPath,
    maxPayload,
    maxSockets: maxConnections,
    refuse: (request) => refusalOf(request, port, token),
  }).subscribe(({ socket }) => serveControl(socket, options.processes));
  return {
    url: `http://127.0.0.1:${port}/#${token}`,
    origins: [`http://127.0.0.1:${port}`, `http://localhost:${port}`],
    close() {
      sockets.unsubscribe();
      server.close();
      server.closeAllConnections();
    },
  };
}

function listen(server: Server, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => {
      server.off('error', reject);
      server.on('error', () => undefined);
      resolve((server.address() as AddressInfo).port);
    });
  });
}

function refusalOf(
  { headers, url = '' }: IncomingMessage,
  port: number,
  token: string,
): string | null {
  const addresses = (): string[] => [`127.0.0.1:${port}`];
  const refusal = refusePage(headers, { origins: [], addresses });
  if (refusal !== null) return `403 Forbidden: ${refusal}`;
  // The path can be an invalid URL: parse only the query.
  return sameSecret(new URLSearchParams(url.split('?')[1]).get('token') ?? '', token)
    ? null
    : '403 Forbidden: open the URL that rxraft start has printed';
}

function serveControl(socket: WebSocket, processes: Processes): void {
  const frame$ = processes.state$.pipe(
    map((states): ControlFrame => ({ type: 'processes', processes: states })),
  );
  const frames = frame$.subscribe((frame) => socket.send(JSON.stringify(frame)));
  socket.on('close', () => frames.unsubscribe());
  socket.on('message', (data) => {
    try {
      processes.onRequest(v.parse(controlRequest, JSON.parse((data as Buffer).toString())));
    } catch {
      socket.close(closeCode.unreadable, 'unknown request: reload the page');
    }
  });
}
