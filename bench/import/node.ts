/** A node of a shop, with the options of `rxraft node` that the benchmark uses, and `--pages`. */
import { createServer } from 'node:http';
import { parseArgs } from 'node:util';
import { startApp } from '../../adapters/data/app/node.js';
import { shop } from './shop.js';

const text = { type: 'string', default: '' } as const;
const options = { id: text, data: text, listen: text, peers: text, pages: text };
const { id, data: folder, peers, pages } = parseArgs({ options }).values;
const members = peers.split(',').map((peer) => peer.split('=') as [string, string]);
const userLimits = { framesPerSecond: 1e6 };
const node = startApp(shop, { id, folder, nodes: Object.fromEntries(members), userLimits });
const [host, port] = pages.split(':');
node.attach(createServer().listen(Number(port), host), { authenticate: () => 'ann' });
await node.started;
