/**
 * A node of an app with one table and two indexes. Its argument is `CommentsOptions` as JSON. For
 * each line `FIRST END BYTES`, it writes those records, and prints how many the first author has.
 * The line `stop` stops the node, and leaves the process.
 */
import { createInterface } from 'node:readline';
import { z } from 'zod';
import { defineApp, table } from '../../adapters/data/app/index.js';
import { startApp } from '../../adapters/data/app/node.js';
import type { CommentsOptions } from './comments-node.js';

const { hasIndexes = true, ...options } = JSON.parse(process.argv[2] ?? '') as CommentsOptions;
const indexes = { byIssue: ['issue', 'at'], byAuthor: ['author', 'at'] } as const;

const Comment = z.object({
  issue: z.string(),
  author: z.string(),
  at: z.number(),
  text: z.string(),
});
const { app, command } = defineApp({
  user: z.string(),
  tables: {
    comments: table(Comment, { indexes: (hasIndexes ? indexes : {}) as typeof indexes }),
  },
});

const Batch = z.object({ first: z.number(), end: z.number(), bytes: z.number() });
const write = command.internal(Batch, ({ db }, { first, end, bytes }) => {
  for (let at = first; at < end; at += 1) {
    const [issue, author] = [`i${at % 50_000}`, `u${at % 1000}`];
    db.comments.set(crypto.randomUUID(), { issue, author, at, text: 'x'.repeat(bytes) });
  }
});

const node = startApp(app({ write }), { ...options, maxStateBytes: 1e12, timeoutMs: 600_000 });
await node.started;

const lines = createInterface({ input: process.stdin });
process.once('SIGTERM', () => lines.close());
for await (const line of lines) {
  if (line === 'stop') {
    await node.stop();
    console.log('0');
    continue;
  }
  const [start = 0, end = 0, bytes = 0] = line.split(' ').map(Number);
  const step = Math.min(500, Math.ceil(250_000 / bytes));
  for (let first = start; first < end; first += step) {
    await node.command.write({ first, end: Math.min(first + step, end), bytes });
  }
  const count = await node.read(({ comments }) =>
    hasIndexes ? comments.byAuthor('u0').count() : Math.ceil(comments.count() / 1000),
  );
  console.log(`${count}`);
}
await node.stop();
process.exit();
