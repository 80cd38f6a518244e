/**
 * A node of an app with one table and two indexes. Its argument is `AppOptions` as JSON. For each
 * line `FIRST END BYTES`, it writes those records, and prints how many the first author has.
 */
import { createInterface } from 'node:readline';
import { z } from 'zod';
import { defineApp, table } from '../../adapters/app/index.js';
import type { AppOptions } from '../../adapters/app/node.js';
import { startApp } from '../../adapters/app/node.js';

const Comment = z.object({
  issue: z.string(),
  author: z.string(),
  at: z.number(),
  text: z.string(),
});
const { app, command } = defineApp({
  user: z.string(),
  tables: {
    comments: table(Comment, { indexes: { byIssue: ['issue', 'at'], byAuthor: ['author', 'at'] } }),
  },
});

const Batch = z.object({ first: z.number(), end: z.number(), bytes: z.number() });
const write = command.internal(Batch, ({ db }, { first, end, bytes }) => {
  for (let at = first; at < end; at += 1) {
    const [issue, author] = [`i${at % 50_000}`, `u${at % 1000}`];
    db.comments.set(crypto.randomUUID(), { issue, author, at, text: 'x'.repeat(bytes) });
  }
});

const options = JSON.parse(process.argv[2] ?? '') as AppOptions;
const node = startApp(app({ write }), { ...options, maxStateBytes: 1e12, timeoutMs: 600_000 });
await node.started;

const lines = createInterface({ input: process.stdin });
process.once('SIGTERM', () => lines.close());
for await (const line of lines) {
  const [start = 0, end = 0, bytes = 0] = line.split(' ').map(Number);
  const step = Math.min(500, Math.ceil(250_000 / bytes));
  for (let first = start; first < end; first += step) {
    await node.command.write({ first, end: Math.min(first + step, end), bytes });
  }
  console.log(`${await node.read((db) => db.comments.byAuthor('u0').count())}`);
}
await node.stop();
process.exit();
