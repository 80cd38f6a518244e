/**
 * A node of an app. Takes the options of `rxraft node` that the benchmark uses, `--app`, and
 * `--pages`, the address of its HTTP server. Each URL is a user.
 */
import { createServer } from 'node:http';
import { parseArgs } from 'node:util';
import { startApp } from '../../adapters/data/app/node.js';
import { chat } from '../crowd/chat.js';
import { counters } from './counters.js';

const text = { type: 'string', default: '' } as const;
const { values } = parseArgs({
  options: { id: text, data: text, listen: text, peers: text, pages: text, app: text },
});

const node = startApp(values.app === 'chat' ? chat : counters, {
  id: values.id,
  folder: values.data,
  nodes: Object.fromEntries(
    values.peers.split(',').map((peer) => peer.split('=') as [string, string]),
  ),
  userLimits: { framesPerSecond: 1e6, requestIds: 1e8 },
});
const [host, port] = values.pages.split(':');
// The pages of a lost node all reconnect at once.
const server = createServer().listen({ port: Number(port), host, backlog: 4096 });
node.attach(server, { authenticate: ({ url }) => url });
await node.started;
