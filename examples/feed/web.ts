/** The port for clients: the page, the feed, posts and `/readyz`. It has no login. */
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { filter, firstValueFrom, map, merge, timer, withLatestFrom } from 'rxjs';
import { uniqueNodes } from 'rxraft';
import { RequestError } from 'rxraft/replica/custom';
import { WebSocketServer } from 'ws';
import { serveFeed } from './feed.js';
import { maxPostBytes } from './model.js';
import type { FeedNode } from './node.js';
import { ids, urlOf } from './place.js';

const maxConnections = 256;
/** More than the 1,000 commands that a client can get at once when it resumes. */
const maxBufferedBytes = 2 << 20;

type Answer = readonly [status: number, body: string, type?: string];

const file = (name: string, type: string): Answer => [
  200,
  readFileSync(new URL(name, import.meta.url), 'utf8'),
  type,
];

/** Pages of other sites may neither read nor post. */
const isAllowed = ({ headers: { origin } }: IncomingMessage): boolean =>
  origin === undefined || ids.map(urlOf).includes(origin.replace('localhost', '127.0.0.1'));

export function webServer({ cluster, node }: FeedNode): Server {
  const { id, status$ } = node;
  const [html, script] = [file('index.html', 'text/html'), file('page.js', 'text/javascript')];

  async function post(request: IncomingMessage): Promise<Answer> {
    const length = Number(request.headers['content-length']);
    if (!(length >= 1 && length <= maxPostBytes)) {
      return [400, `a post must have a known length of 1 to ${maxPostBytes} bytes\n`];
    }
    const text = Buffer.concat((await request.toArray()) as Buffer[]).toString();
    return [200, `${await node.dispatch({ type: 'post', text })}\n`];
  }

  async function answer(request: IncomingMessage): Promise<Answer> {
    if (!isAllowed(request)) return [403, 'this origin is not allowed\n'];
    const route = `${request.method ?? ''} ${request.url ?? ''}`;
    if (route === 'GET /') return html;
    if (route === 'GET /page.js') return script;
    if (route === 'POST /posts') return post(request);
    if (route !== 'GET /readyz') return [404, 'not found\n'];
    return (await firstValueFrom(status$)).isReady ? [200, 'ready\n'] : [503, 'not ready\n'];
  }

  /** Only after 503 is it safe to send a post again. */
  function refusal(error: unknown): Answer {
    const isNotApplied = error instanceof RequestError && error.outcome === 'notApplied';
    return [isNotApplied ? 503 : 500, `${String(error)}\n`];
  }

  const server = createServer((request, response) => {
    void answer(request)
      .catch(refusal)
      .then(([status, body, type = 'text/plain']) => {
        response.setHeader('access-control-allow-origin', '*');
        response.writeHead(status, { 'content-type': `${type}; charset=utf-8` }).end(body);
      });
  });
  server.maxConnections = maxConnections;

  // Without heartbeats, the clients of a node that is cut off move on.
  const heartbeat$ = timer(0, 1000).pipe(
    withLatestFrom(status$, (_, status) => status),
    filter(({ isReady }) => isReady),
    map(({ config }) => ({ node: id, url: urlOf(id), members: uniqueNodes(config).map(urlOf) })),
  );
  const feedAfter = serveFeed(cluster, node.applied$);

  // Clients send nothing, and can't fill a buffer with the answers to their pings.
  const limits = { maxPayload: 128, autoPong: false };
  const sockets = new WebSocketServer({ noServer: true, path: '/feed', ...limits });
  server.on('upgrade', (request, connection, head) => {
    if (!isAllowed(request)) return void connection.destroy();
    sockets.handleUpgrade(request, connection, head, (socket) => {
      const query = new URLSearchParams(request.url?.split('?')[1]);
      const after = { cluster: query.get('cluster') ?? '', cursor: Number(query.get('cursor')) };
      const sending = merge(feedAfter(after), heartbeat$).subscribe((frame) => {
        // A slow client is dropped, and resumes from its bookmark.
        if (socket.bufferedAmount > maxBufferedBytes) socket.terminate();
        else socket.send(JSON.stringify(frame));
      });
      socket.on('error', () => socket.terminate()).on('close', () => sending.unsubscribe());
    });
  });
  return server;
}
