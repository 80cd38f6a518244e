/**
 * An app, written against release 0.3. It takes flags of `rxraft node`, and serves pages on the same
 * port of 127.0.0.2. Only `--trigger` needs release 0.5.
 */
import { createServer } from 'node:http';
import { defineApp, Refused, table } from 'rxraft/app';
import { startApp } from 'rxraft/app/node';
import { z } from 'zod';

const flag = (name) => process.argv.find((_, at) => process.argv[at - 1] === `--${name}`);
const peers = [`${flag('id')}=${flag('listen')}`, ...(flag('peers')?.split(',') ?? [])].sort();

const { app, command, query, trigger } = defineApp({
  user: z.object({ id: z.string() }),
  tables: {
    counts: table(z.number()),
    receipts: table(z.object({ count: z.number() }), { indexes: { byCount: ['count'] } }),
  },
});

const counter = app({
  ...(process.argv.includes('--trigger') && {
    seen: trigger(
      'counts',
      ({ db }, { key }) => {
        if (key === 'all') db.counts.set('seen', (db.counts.get('seen') ?? 0) + 1);
      },
      { existing: false },
    ),
  }),
  add: command(z.number(), ({ db, schedule }, by) => {
    if (by < 0) throw new Refused('negative');
    const count = (db.counts.get('all') ?? 0) + by;
    db.counts.set('all', count);
    schedule({ afterMs: 200 }, 'confirm', count);
    return count;
  }),
  confirm: command.internal(z.number(), ({ db }, count) => {
    db.receipts.set(crypto.randomUUID(), { count });
  }),
  count: query(({ db }) => db.counts.get('all') ?? 0),
  lines: query(({ db }) => {
    const count = db.counts.get('all') ?? 0;
    return Array.from({ length: 50 }, (_, at) => `line ${count - at}`);
  }),
  receipts: query(({ db }) => db.receipts.byCount().count()),
});

const node = startApp(counter, {
  id: flag('id'),
  nodes: Object.fromEntries(peers.map((peer) => peer.split('='))),
  folder: flag('data'),
  snapshotEvery: { entries: 20 },
  ...(flag('priority') === 'never' && { priority: 'never' }),
  ...(process.argv.includes('--on-disk') && { onDisk: true }),
});
const server = createServer().listen(flag('listen').split(':')[1], '127.0.0.2');
node.attach(server, { authenticate: ({ url }) => (url.endsWith('?guest') ? null : { id: 'ann' }) });
process.once('SIGTERM', () => node.stop().then(() => server.close()));
await node.started;
