/** One node of an example, with its route. */
import { once } from 'node:events';
import express from 'express';
import type { App } from 'rxraft/app';
import { startApp } from 'rxraft/app/node';
import { shop as checkout } from './checkout.js';
import { shop as feed } from './feed.js';
import { rest } from './rest.js';
import { shop as revenue } from './revenue.js';
import { shop as tenants } from './tenants.js';
import { webhook } from './webhook.js';
import { shop as orders } from './your-code.js';

export async function serve(
  name: string,
  { listen, folder, port }: { listen: string; folder: string; port: number },
): Promise<void> {
  const web = express();
  async function start<A extends App>(app: A) {
    const node = startApp(app, { listen, folder, timeoutMs: 5000 });
    await node.started;
    return node;
  }

  if (name === 'revenue') await start(revenue);
  if (name === 'feed') await start(feed);
  if (name === 'tenants') await start(tenants);
  if (name === 'checkout') web.use(webhook(await start(checkout)));
  if (name === 'rest') web.use(rest(await start(orders)));
  await once(web.listen(port, '127.0.0.1'), 'listening');
}
