// A node of an app whose code is slow, loops, or kills its process. It prints what happens.
import { writeSync } from 'node:fs';
import { createServer } from 'node:http';
import { defineApp, table } from 'rxraft/app';
import { startApp } from 'rxraft/app/node';
import { z } from 'zod';

const { fault, migrates, port, ...options } = JSON.parse(process.argv[2]);
const print = (line) => writeSync(1, `${line}\n`);
// Blocks like a computation, but leaves the processor to the other nodes.
const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

function misbehave() {
  print('RUN');
  if (fault === 'crashing') process.kill(process.pid, 'SIGKILL');
  // Longer than the connections between nodes may usually be silent.
  block(5000);
  if (fault === 'looping') for (;;) block(100);
}

function work(count) {
  misbehave();
  return count + 1;
}

const { command, query, task, app } = defineApp({
  user: z.string(),
  tables: {
    counts: table(z.number(), { migrations: migrates ? { work } : {} }),
    notes: table(z.number()),
  },
});
let leads = false;
const brief = { attempts: 1, timeoutMs: fault === 'slow' ? 8000 : 2000 };
const program = app({
  fill: command(({ db }) => db.counts.set('n', 0)),
  count: command(({ db }) => db.counts.get('n')),
  note: command(({ db, now }) => db.notes.set('n', now)),
  plan: command(z.string(), ({ schedule }, name) => schedule({ afterMs: 500 }, name, 0)),
  work: command(z.unknown(), ({ db }) => db.counts.set('n', work(db.counts.get('n')))),
  workView: query(() => work(0)),
  // Nodes that all block at the same time would elect no other leader.
  costly: query(({ db }) => block(leads ? 900 : 250) && db.notes.get('n')),
  finish: command(({ db }) => db.counts.set('n', 1)),
  workNow: task(
    z.number(),
    async ({ run }) => {
      misbehave();
      await run('finish');
    },
    brief,
  ),
  workLater: task(
    z.number(),
    async ({ run, signal }) => {
      await run('note');
      misbehave();
      await run('note');
      if (!signal.aborted) await run('finish');
    },
    brief,
  ),
});

const node = startApp(program, {
  ...options,
  onError: (error, source) =>
    print(`ERROR ${error.code ?? error.cause?.code} ${source}: ${error.message}`),
});
node.isLeader$.subscribe((isLeader) => (leads = isLeader) && print('LEADS'));
node.attach(createServer().listen(port, '127.0.0.1'), { authenticate: () => 'ann' });
