/**
 * One node of an app. For each line, it writes that many cards, and prints the bytes of its state,
 * its peak memory, and its microseconds of CPU time.
 */
import { createHash } from 'node:crypto';
import { createInterface } from 'node:readline';
import { z } from 'zod';
import { defineApp, table } from '../../adapters/data/app/index.js';
import { startApp } from '../../adapters/data/app/node.js';

const Card = z.object({ board: z.string(), owner: z.string(), at: z.number(), text: z.string() });
const { app, command } = defineApp({
  user: z.string(),
  tables: { cards: table(Card, { indexes: { byBoard: ['board', 'at'], byOwner: ['owner'] } }) },
});
const batch = 250;

/** As long and as scattered as a UUID, but the same in each pass. */
function idOf(count: number): string {
  return createHash('sha1').update(`${count}`).digest('hex').slice(0, 36);
}

const write = command.internal(z.number(), ({ db, now }, first) => {
  for (let at = first; at < first + batch; at += 1) {
    const [board, owner] = [idOf(at % 1000), idOf(at % 997)];
    db.cards.set(idOf(at), { board, owner, at: now, text: 'x'.repeat(175) });
  }
});

const [folder = '', listen = ''] = process.argv.slice(2);
const node = startApp(app({ write }), { folder, listen, maxStateBytes: 4e9, timeoutMs: 600_000 });
await node.started;

for await (const line of createInterface({ input: process.stdin })) {
  for (let first = 0; first < Number(line); first += batch) await node.command.write(first);
  await node.read((db) => db.cards.first());
  const metrics = await (await fetch(`http://${listen}/metrics`)).text();
  const [, ratio] = /^rxraft_state_usage_ratio\S* (.*)$/m.exec(metrics) ?? [];
  const { maxRSS, userCPUTime, systemCPUTime } = process.resourceUsage();
  console.log([Number(ratio) * 4e9, maxRSS * 1024, userCPUTime + systemCPUTime].join(' '));
}
await node.stop();
