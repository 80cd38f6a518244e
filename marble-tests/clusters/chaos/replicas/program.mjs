/**
 * A program that runs a node with a replicated reducer. It has the options and the output of
 * `rxraft node`, so that the same faults can be injected. Clients send JSON over HTTP:
 *
 *     POST /dispatch   { command, requestId }    result, or name, outcome and text of its error
 *     POST /read       { key, consistency }      the value of a key, version and digest
 *     POST /voters     [id, …]
 *     POST /fill       see `fill.mjs`
 *     POST /quiet                                the recipes stop sending commands
 *     GET  /state      GET /nodes
 *
 * It writes each state to the file `<data>.states`, as a line `[version, digest, bytes]`. Other
 * lines are `"start"` for each run, `"received"` for a snapshot of the leader, and `"restored"`
 * before a state from a snapshot.
 */
import { createHash } from 'node:crypto';
import { appendFileSync } from 'node:fs';
import { dirname } from 'node:path';
import process from 'node:process';
import { text as textOf } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { distinctUntilChanged, filter, map, take } from 'rxjs';
import { slice } from 'rxraft/recipes';
import { replica } from 'rxraft/replica';
import { traceFile } from 'rxraft/trace/file';
import { AddressBook } from './address-book.mjs';
import { fill } from './fill.mjs';
import { partsWith, versionsWith } from './parts.mjs';
import { onceChecker } from './reducer.mjs';
import { useRecipes } from './recipes.mjs';

const text = { type: 'string' };
const { values } = parseArgs({
  allowPositionals: true,
  options: {
    id: text,
    data: text,
    listen: text,
    peers: text,
    join: text,
    trace: text,
    alone: { type: 'boolean' },
    'snapshot-every': text,
    'trace-limit': text,
    record: text,
  },
});
const { id, data, listen } = values;

/** Unique for each process. */
const run = `${id} of ${performance.timeOrigin}`;

/** A removed node first answers the client that removed it. */
const farewellMs = 1000;

function say(line) {
  process.stdout.write(`${id} ${line}\n`);
}

function alarm(text) {
  say(`finds an error: ${text}`);
}

const parts = partsWith();

const contacts = values.join?.split(',') ?? [];
const peers = Object.fromEntries(values.peers?.split(',').map((each) => each.split('=')) ?? []);
const initialNodes = { ...peers, [id]: listen };
/** The ids of the contacts are not known yet. */
const others = contacts
  .filter((address) => !Object.values(initialNodes).includes(address))
  .map((address, at) => [`contact-${at}`, address]);
const book = new AddressBook(`${data}.nodes`, listen);

function known() {
  return { ...book.nodes, ...keys.state.nodes, ...initialNodes };
}

function inquire() {
  void book.inquire([...contacts, ...Object.values(known())]);
}

const node = replica({
  id,
  folder: data,
  ...versionsWith(Number(process.env.REDUCER ?? 1)),
  nodes: { ...Object.fromEntries(others), ...initialNodes },
  ...(contacts.length > 0 && { initialVoters: [] }),
  addressOf: (peer) => keys.state.nodes[peer] ?? book.addressOf(peer),
  snapshotEvery: { entries: Number(values['snapshot-every']) },
  trace: traced(traceFile({ path: values.trace, limitBytes: Number(values['trace-limit']) })),
  record: values.record && traceFile({ path: values.record }).write,
  onRequest: (request, response) => void serve(request, response),
  onEvent: ({ type, event, index }) => {
    if (type === 'diskCaughtUp') say(`has all data up to entry ${index}`);
    if (type === 'listening') say(`listens on ${listen}: process ${process.pid}`);
    if (type !== 'network') return;
    if (event.type === 'refused' || event.reason === 'unknownPeer') inquire();
  },
});

const checkOnce = onceChecker(alarm);
node.applied$.subscribe({
  next: ({ command, at, result }) => {
    if (command?.slice === 'keys') checkOnce(command.command, at, result?.isLate);
  },
  // `state$` reports it.
  error: () => undefined,
});

const keys = slice(node, parts, 'keys');
const recipes = useRecipes(node, parts, { folder: dirname(data), run, alarm });

/** Also reports the snapshots in the trace. */
function traced(file) {
  return (line) => {
    file.write(line);
    if (line.includes('"event":"restore"')) note('"restored"');
    if (!line.includes('"event":"receiveSnapshot"')) return;
    note('"received"');
    say("has the leader's snapshot");
  };
}

function note(line) {
  try {
    appendFileSync(`${data}.states`, `${line}\n`);
  } catch {
    // The disk is full: the line is missing or cut.
  }
}

async function serve(request, response) {
  let answer;
  try {
    answer = await answerTo(request.url, await textOf(request));
  } catch ({ name, message, outcome = 'unknown' }) {
    response.statusCode = 503;
    answer = { name, outcome, text: message };
  }
  response.setHeader('content-type', 'application/json');
  response.end(JSON.stringify(answer));
}

async function answerTo(url, body) {
  switch (url) {
    case '/dispatch': {
      const { command, requestId } = JSON.parse(body);
      return { outcome: 'done', ...(await keys.dispatch(command, { requestId })) };
    }
    case '/read': {
      const { key, consistency } = JSON.parse(body);
      const look = ({ keys, ...state }) => ({ ...seenOf(state), found: keys[key] ?? null });
      const seen = await keys.read(look, { consistency });
      return { outcome: 'done', ...seen, run };
    }
    case '/fill':
      return { outcome: 'done', samples: await fill(keys, JSON.parse(body)) };
    case '/voters':
      await node.changeVoters(JSON.parse(body));
      return { outcome: 'done' };
    case '/nodes':
      return known();
    case '/quiet':
      recipes.quiet();
      return { outcome: 'done' };
    default:
      if (status === null) throw new Error('the node has no status yet');
      return { ...status, ...overview() };
  }
}

/** Digests of the keys and of the whole state. */
function overview() {
  const { granted } = recipes;
  const whole = createHash('sha256').update(JSON.stringify(node.state)).digest('hex');
  return { ...seenOf(keys.state), whole, due: node.state.tasks.due.length, granted };
}

function seenOf({ version, digest, bytes }) {
  return { version, digest, bytes };
}

let status = null;
// The newline ends a line that a kill or a full disk has cut.
note('\n"start"');
keys.state$
  .pipe(
    map(({ nodes }) => nodes),
    distinctUntilChanged(),
  )
  .subscribe({
    next: (nodes) => book.learn(nodes),
    error: () => undefined,
  });
keys.state$.subscribe({
  next: ({ version, digest, bytes }) => note(JSON.stringify([version, digest, bytes])),
  error: (error) => end(error),
  complete: () => end(null),
});
node.status$.subscribe({ next: (each) => (status = each), error: () => undefined });
node.status$
  .pipe(
    map(({ role, term }) => (role === 'leader' ? term : null)),
    distinctUntilChanged(),
    filter((term) => term !== null),
  )
  .subscribe({ next: (term) => say(`leads in term ${term}`), error: () => undefined });
node.status$
  .pipe(
    filter(({ isRemoved }) => isRemoved),
    take(1),
  )
  .subscribe({ next: () => void leave(), error: () => undefined });

async function leave() {
  say('was removed from the cluster, and stops');
  await sleep(farewellMs);
  await node.stop();
}

function end(error) {
  if (error !== null) say(`has ended: ${error.stack}`);
  node.stop().then(
    () => process.exit(error === null ? 0 : 1),
    () => process.exit(1),
  );
}

for (const signal of ['SIGTERM', 'SIGINT']) {
  process.on(signal, () => node.stop().catch(() => undefined));
}

// A joining node asks until it knows another one.
for (; contacts.length > 0 && Object.keys(known()).length === 1; await sleep(300)) inquire();
