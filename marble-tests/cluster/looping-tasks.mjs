// One node that runs a task of the given kind beside sound ones. It prints what happens, and ends.
import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { defineApp, table } from 'rxraft/app';
import { startApp } from 'rxraft/app/node';
import { firstValueFrom, skip } from 'rxjs';
import { z } from 'zod';

const { kind, count, ...options } = JSON.parse(process.argv[2]);
const cell = new Int32Array(new SharedArrayBuffer(4));
// Blocks like a computation, but leaves the processor to other tests.
function block(ms) {
  for (const end = performance.now() + ms; performance.now() < end;) Atomics.wait(cell, 0, 0, 20);
}
const loopAfter = (promise) => Promise.resolve(promise).then(() => block(Infinity));

const blocks = [Infinity];
const kinds = {
  'loops after a microtask': () => loopAfter(null),
  'loops after its command': ({ run }) => loopAfter(run('note')),
  'loops after a read': () => loopAfter(node.read(() => 0)),
  'loops after a query': () => loopAfter(firstValueFrom(node.query.last().pipe(skip(3)))),
  'loops in a promise that it awaits later': async () => {
    const work = loopAfter(sleep(1));
    await sleep(1500);
    await work;
  },
  'loops once, and then computes': async () => {
    await sleep(500);
    block(blocks.shift() ?? 1500);
  },
  'loops after its timeout': () => loopAfter(sleep(3000)),
  'loops with async hooks': () => new AsyncLocalStorage().run(1, () => loopAfter(sleep(1))),
  'loops around an await': async () => {
    for (;;) await null;
  },
  'computes for 4 s': () => sleep(1).then(() => block(4000)),
  'waits while the program computes': () => {
    setTimeout(() => block(22_000));
    return sleep(100);
  },
};

const { command, query, task, app } = defineApp({
  user: z.string(),
  tables: { notes: table(z.number()) },
});
const once = { attempts: 1, timeoutMs: 60_000 };
let ends = 0;
const finishing = (name, work) => async (context) => {
  await work(context);
  console.log(`DONE ${name}`);
  ends += 1;
};
const program = app({
  note: command.internal(({ db, now }) => db.notes.set('n', now)),
  last: query.internal(({ db }) => db.notes.get('n')),
  plan: command.internal(({ schedule }) => {
    for (let at = 0; at < count; at += 1) schedule({}, 'work', 0);
    schedule({}, 'sound', 0);
  }),
  work: task(z.number(), finishing('work', kinds[kind]), {
    ...once,
    ...(kind.startsWith('loops after') && { timeoutMs: 2000 }),
  }),
  sound: task(
    z.number(),
    finishing('sound', async ({ run }) => {
      await Promise.resolve().then().then();
      await run('note');
    }),
    once,
  ),
});

const node = startApp(program, {
  ...options,
  timeoutMs: 60_000,
  onWarning: (text) => console.log(`WARNING ${text}`),
  onError: (error, source) => {
    console.log(`ERROR ${error.code} ${source}: ${error.message}`);
    ends += 1;
  },
});
await node.command.plan();
const isRunning = () => ends <= count;
while (isRunning()) await node.command.note().then(() => sleep(20));
await sleep(2000);
await node.command.note();
await node.stop();
