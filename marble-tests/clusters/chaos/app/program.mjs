/**
 * Runs a node of an app whose commands and timers keep a journal. It has the options and the output
 * of `rxraft node`, so that the same faults can be injected. Node n2 runs an older program.
 *
 * It serves pages on its own port number of 127.2.0.1, and sends commands itself. It writes their
 * outcomes to the file `<data>.outcomes`.
 */
import { randomInt, randomUUID } from 'node:crypto';
import { appendFileSync } from 'node:fs';
import { createServer } from 'node:http';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { distinctUntilChanged, filter, interval, map, switchMap } from 'rxjs';
import { defineApp, Refused, table } from 'rxraft/app';
import { startApp } from 'rxraft/app/node';
import { traceFile } from 'rxraft/trace/file';
import { z } from 'zod';

const flags = ['id', 'data', 'listen', 'peers', 'trace', 'snapshot-every', 'trace-limit', 'record'];
const { values } = parseArgs({
  allowPositionals: true,
  options: {
    ...Object.fromEntries(flags.map((name) => [name, { type: 'string' }])),
    'on-disk': { type: 'boolean', default: false },
  },
});
const { id, data, listen } = values;
const isNew = id !== 'n2';

const Head = z.object({ length: z.number(), ...(isNew && { stamps: z.number().optional() }) });
const { command, query, app } = defineApp({
  user: z.string(),
  tables: { journal: table(z.any()), heads: table(Head), flags: table(z.boolean()) },
});
const keyOf = (place) => String(place).padStart(9, '0');

function append(db, entry) {
  const head = db.heads.get('head') ?? { length: 0 };
  const [length, stamps] = [head.length + 1, head.stamps ?? 0];
  db.heads.set('head', { ...head, length, ...(isNew && { stamps: stamps + 1 }) });
  db.journal.set(keyOf(length), { ...entry, ...(isNew && { stamps }) });
  return length;
}

function note({ db, now, schedule }, id) {
  if (db.flags.get('closed')) throw new Refused('closed');
  if (randomInt(4) > 0) return append(db, { id });
  // Many timers have the same time.
  const dueAt = (Math.ceil(now / 200) + randomInt(5)) * 200;
  schedule({ at: dueAt }, 'fire', id);
  return append(db, { id, dueAt });
}

const journal = app({
  note: command(z.string(), note),
  slow: command(z.string(), (context, id) => {
    // Blocks the process beyond an election timeout, without using a processor.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1500);
    return note(context, id);
  }),
  fire: command.internal(z.string(), ({ db, now }, id) => append(db, { id, firedAt: now })),
  close: command(({ db }) => db.flags.set('closed', true)),
  isClosed: query(({ db }) => db.flags.get('closed') ?? false),
  length: query(({ db }) => db.heads.get('head')?.length ?? 0),
  after: query(z.number(), ({ db }, place) =>
    db.journal
      .range({ gt: keyOf(place) })
      .take(2000)
      .values(),
  ),
});

function say(line) {
  process.stdout.write(`${id} ${line}\n`);
}

const node = startApp(journal, {
  id,
  folder: data,
  timeoutMs: randomInt(500, 5000),
  nodes: Object.fromEntries(values.peers.split(',').map((each) => each.split('='))),
  onDisk: values['on-disk'],
  snapshotEvery: { entries: Number(values['snapshot-every']) },
  trace: traceFile({ path: values.trace, limitBytes: Number(values['trace-limit']) }).write,
  record: values.record && traceFile({ path: values.record }).write,
  // Faults may take two leaders while a command is announced.
  onError: (error, source) =>
    say(`${error.code === 'rxraft/aborted' ? 'aborts' : 'finds an error:'} ${source}: ${error}`),
  onEvent: ({ type, index }) => {
    if (type === 'diskCaughtUp') say(`has all data up to entry ${index}`);
    if (type === 'snapshotInstalled') say("has the leader's snapshot");
    if (type === 'listening') say(`listens on ${listen}: process ${process.pid}`);
  },
});
node.attach(createServer().listen(Number(listen.split(':')[1]), '127.2.0.1'), {
  authenticate: ({ url }) => url.split('?')[1],
});
node.status$
  .pipe(
    map(({ role, term }) => (role === 'leader' ? term : null)),
    distinctUntilChanged(),
    filter((term) => term !== null),
  )
  .subscribe({ next: (term) => say(`leads in term ${term}`), error: end, complete: end });

// At the end the clock jumps ahead, for timers that were postponed after lost leaders.
node
  .as(id)
  .query.isClosed()
  .pipe(
    filter(Boolean),
    switchMap(() => interval(2000)),
  )
  .subscribe({
    next: () => {
      const { now } = Date;
      Date.now = () => now() + 600_000;
    },
    error: end,
  });

function end(error) {
  if (error) say(`has ended: ${error.stack}`);
  node.stop().then(
    () => process.exit(error ? 1 : 0),
    () => process.exit(1),
  );
}

for (const signal of ['SIGTERM', 'SIGINT']) {
  process.on(signal, () => node.stop().catch(() => undefined));
}

async function send(call) {
  const outcome = await node
    .as(id)
    .command.note(call)
    .catch((error) => error.outcome);
  try {
    appendFileSync(`${data}.outcomes`, `\n${call} ${outcome};`);
  } catch {
    // The disk is full: the line is missing or cut.
  }
}

const client = `${id}-${randomUUID()}`;
for (let number = 0; ; await sleep(randomInt(400))) {
  for (let left = randomInt(1, 6); left > 0; left -= 1) void send(`${client}#${(number += 1)}`);
}
