/** One of three equal processes: a web server with a node of the app. */
import type { IncomingMessage } from 'node:http';
import express from 'express';
import { filter } from 'rxjs';
import { startApp } from 'rxraft/app/node';
import { seats } from './seats.js';

const { id, nodes, folder, port, origins } = JSON.parse(process.argv[2] ?? '') as {
  id: string;
  nodes: Record<string, string>;
  folder: string;
  port: number;
  origins: string[];
};

/** Each tab is a guest with a random secret. A real app checks its session cookie here. */
function authenticate({ url = '' }: IncomingMessage): { id: string } | null {
  const secret = /\?guest=([\w-]{36})$/.exec(url)?.[1];
  return secret === undefined ? null : { id: secret };
}

const node = startApp(seats, { id, nodes, folder });
const server = express()
  .use(express.static(`${import.meta.dirname}/public`))
  .listen(port, '127.0.0.1');
node.attach(server, { authenticate, origins });

process.once('disconnect', () => process.exit());
await node.started;
node.isLeader$.pipe(filter(Boolean)).subscribe(() => process.send?.('leads'));
process.send?.('runs');
