/** The frames of a page, on a new node for each input, while another user has a live query. */
import { firstValueFrom } from 'rxjs';
import { vi } from 'vitest';
import { z } from 'zod';
import type { ClientFrame, ServerFrame } from '../../../adapters/data/app/wire/frames.js';
import { defineApp, Refused, table } from '../../../adapters/data/app/index.js';
import { applyPatch } from '../../../adapters/data/app/wire/patch.js';
import type { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import { AttachedApp } from '../attached-app.js';
import { texts } from '../dictionary.js';
import { mutateBytes, mutateValue } from '../mutate.js';
import type { FuzzTarget, Outcome } from '../target.js';
import { Violation } from '../target.js';

const Post = z.object({ key: z.string().max(300), body: z.json() });
const { command, query, app } = defineApp({
  user: z.string(),
  tables: { posts: table(Post, { indexes: { byKey: ['key'] } }), counts: table(z.number()) },
});
const board = app({
  add: command(({ db }) => {
    db.counts.set('all', (db.counts.get('all') ?? 0) + 1);
    return db.counts.get('all');
  }),
  post: command(Post, ({ db }, post) => db.posts.set(post.key, post)),
  refuse: command(z.string().max(300), (_, text) => {
    throw new Refused('no', text[0], { [text]: text[0] });
  }),
  hidden: command.internal(unreachable),
  secrets: query.internal(unreachable),
  search: query(z.string(), ({ db }, prefix) =>
    db.posts.byKey().range({ prefix, all: true }).keys(),
  ),
  up: query(({ db, page }) => db.posts.page(page)),
  down: query(({ db, page }) => db.posts.byKey().reverse().page(page)),
  all: query(({ db }) => ({
    count: db.counts.get('all'),
    posts: Object.fromEntries(db.posts.entries()),
    initials: db.posts.keys().map((key) => [key[0], db.posts.get(key.slice(0, 1))?.key]),
  })),
});

function unreachable(): never {
  throw new Violation('a page has reached an internal procedure');
}

const userLimits = {
  connections: 2,
  frameBytes: 32 << 10,
  framesPerSecond: 10,
  subscriptions: 3,
  pendingCommands: 8,
};

/** One of each list. */
async function validCursors(): Promise<string[]> {
  const node = new AttachedApp(board, {});
  const { command, query } = node.connect('ann');
  const posts = Array.from({ length: 21 }, (_, at) => command.post({ key: `${at}`, body: null }));
  await node.awaiting('the posts').settle(Promise.all(posts));
  const lists = [query.up(), query.down()].map((list$) => firstValueFrom(list$));
  const pages = await node.awaiting('the lists').settle(Promise.all(lists));
  await node.awaiting('the end of the node').settle(node.stop());
  return pages.map(({ cursors }) => cursors.end ?? '');
}

const cursors = await validCursors();

/** It may be of the other list, damaged within its encoding, or any text. */
function anyCursor(random: Random): string | undefined {
  const valid = random.pick(cursors) ?? '';
  const damaged = Buffer.from(mutateBytes(random, Buffer.from(valid, 'base64'))).toString('base64');
  return random.oneOf(undefined, undefined, valid, valid, damaged, random.pick(texts));
}

/** `Required` makes the compiler ask for each new field of a frame. */
function validFrame(random: Random, id: number): Required<ClientFrame> {
  const text = random.pick(texts);
  const body = random.chance(0.1) ? '🎉'.repeat(random.below(9000)) : { [`${text}`]: [1, text] };
  const other = random.below(id + 1);
  const lane = { requestId: `lane-${other}`, sequence: random.below(3) };
  switch (random.below(14)) {
    case 0:
      return { id, type: 'hello', page: 'page', attempt: other, patches: random.chance(0.8) };
    case 1:
      return { id, type: 'ping' };
    case 2:
      return { id: other, type: 'unsubscribe' };
    case 3:
      return { id, type: 'sync' };
    case 4:
      return { id, type: 'track', ...lane };
    case 5:
    case 6:
    case 7:
      return {
        id,
        type: 'subscribe',
        name: random.pick(queries) ?? '',
        input: text,
        crashes: random.below(3),
        recovers: random.chance(0.5),
        onChange: 'not from a page' as never,
        page: {
          size: random.oneOf(1, 2, 1000),
          after: anyCursor(random),
          until: random.chance(0.3) ? null : anyCursor(random),
        },
      };
    default: {
      const name = random.pick(commands) ?? '';
      const input = name === 'post' ? { key: random.pick(texts), body } : text;
      const order = { oldest: other, seen: random.below(50_000), again: random.chance(0.3) };
      return {
        id,
        type: 'command',
        name,
        input,
        ...lane,
        ...order,
        withinMs: random.below(3) * 50,
        // Only the server may set this field, so a node must ignore it.
        local: { owner: '', aborted$: text as never },
      };
    }
  }
}

const queries = ['all', 'all', 'search', 'secrets', 'up', 'down'];
const commands = ['add', 'add', 'post', 'post', 'refuse', 'hidden', '$cancel', '$disconnect'];
const optionalFields = [
  'requestId',
  'sequence',
  'oldest',
  'seen',
  'again',
  'withinMs',
  'crashes',
  'page',
  'patches',
];
const kinds = ['binary', 'ping', 'pong', 'raw', 'wait', 'connect'] as const;

interface Step {
  /** `raw`: bytes below the WebSocket protocol. `connect`: the user opens another connection. */
  readonly kind: 'text' | (typeof kinds)[number];
  readonly bytes: Buffer;
}

function stepOf(random: Random, id: number): Step {
  const kind = random.chance(0.85) ? 'text' : (random.pick(kinds) ?? 'text');
  const fields = Object.entries(validFrame(random, id)).filter(
    ([field]) => !optionalFields.includes(field) || random.chance(0.7),
  );
  const valid = kind === 'pong' ? id << 12 : Object.fromEntries(fields);
  const frame = random.chance(0.4) ? mutateValue(random, valid) : valid;
  // A bigint marks the place for JSON that `stringify` can't write.
  const depth = random.pick([62, 63, 64, 65, 8000]) ?? 0;
  const text = JSON.stringify(frame ?? null, (_, each: unknown) =>
    typeof each === 'bigint' || each === Infinity ? '?' : each,
  ).replace('"?"', random.chance(0.5) ? '1e400' : '['.repeat(depth) + ']'.repeat(depth));
  const bytes = Buffer.from(text);
  const isMutated = kind !== 'text' || random.chance(0.05);
  return {
    kind,
    bytes: isMutated && kind !== 'pong' ? Buffer.from(mutateBytes(random, bytes)) : bytes,
  };
}

/** After these steps, the page gets most changes as patches. */
const opening = [
  { id: 'hello', type: 'hello', page: 'page', attempt: 0, patches: true },
  { id: 'post', type: 'command', name: 'post', input: { key: 'long', body: 'x'.repeat(200) } },
  { id: 'all', type: 'subscribe', name: 'all' },
]
  .map((frame): Step => ({ kind: 'text', bytes: Buffer.from(JSON.stringify(frame)) }))
  .concat(Array<Step>(10).fill({ kind: 'wait', bytes: Buffer.alloc(0) }));

const Command = z.looseObject({
  type: z.literal('command'),
  id: z.number().or(z.string().max(128)),
});

/** A frame that must get an answer, or none. */
function commandsIn(bytes: Buffer): z.infer<typeof Command>[] {
  try {
    return [Command.parse(JSON.parse(String(bytes)))];
  } catch {
    return [];
  }
}

function withId<T extends { id: unknown }>(frames: readonly T[], id: unknown): T[] {
  return frames.filter((frame) => frame.id === id);
}

function resultsIn(frames: readonly ServerFrame[]): Set<unknown> {
  return new Set(frames.flatMap((frame) => (frame.type === 'result' && frame.value) || []));
}

type Node = AttachedApp<typeof board>;

/** A connection that expects an answer to each command, unless it ends or is garbled. */
class Page {
  private readonly messages: string[] = [];
  private readonly commands: z.infer<typeof Command>[] = [];
  private isGarbled = false;
  private mayGetPatches = false;

  constructor(readonly link: Awaited<ReturnType<Node['open']>>) {
    const parts: string[] = [];
    link.socket.on('message', (data: Buffer) => {
      const text = String(data);
      parts.push(text.replace(/^[+=]/, ''));
      if (!text.startsWith('+')) this.messages.push(parts.splice(0).join(''));
    });
  }

  /** Throws if the node has sent anything but JSON. */
  get frames(): ServerFrame[] {
    return this.messages.map((text) => JSON.parse(text) as ServerFrame);
  }

  get isIntact(): boolean {
    return !this.isGarbled && this.link.socket.readyState === this.link.socket.OPEN;
  }

  get isAnswered(): boolean {
    const answers = this.frames.filter(({ type }) => type === 'result' || type === 'error');
    return this.commands.every(
      ({ id }) => withId(answers, id).length >= withId(this.commands, id).length,
    );
  }

  /** Each run of `add` has another result, and no other command has one. */
  get hasRunTwice(): boolean {
    const { frames, commands } = this;
    return commands.some(({ id }) => {
      const requests = withId(commands, id).map(({ requestId, sequence }, at) =>
        typeof requestId === 'string' && typeof sequence === 'number'
          ? `${sequence} ${requestId}`
          : at,
      );
      return resultsIn(withId(frames, id)).size > new Set(requests).size;
    });
  }

  /** Each patch must be asked for, and must fit the last value of its subscription. */
  checkPatches(): void {
    const values = new Map<unknown, unknown>();
    for (const frame of this.frames) {
      if (frame.type !== 'next') continue;
      const { id, value, patch } = frame;
      if (patch && !(this.mayGetPatches && values.has(id))) {
        throw new Violation('a page gets a patch that it cannot apply');
      }
      values.set(id, patch ? applyPatch(values.get(id), patch) : value);
    }
  }

  send({ kind, bytes }: Step): void {
    const { socket, stream } = this.link;
    if (socket.readyState !== socket.OPEN) return;
    if (kind === 'ping' || kind === 'pong') return socket[kind](bytes.subarray(0, 125));
    this.isGarbled ||= kind === 'raw';
    this.mayGetPatches ||= /"patches"\s*:\s*true/.test(String(bytes));
    this.commands.push(...commandsIn(bytes));
    if (kind === 'raw') stream.write(bytes);
    else socket.send(bytes, { binary: kind === 'binary' });
  }
}

async function play(node: Node, steps: readonly Step[], faults: unknown[]): Promise<Outcome> {
  const witness = node.connect('bob');
  let shown: number | undefined;
  witness.query.all().subscribe({
    next: ({ count }) => (shown = count),
    error: (error: unknown) => faults.push(error),
  });
  const pages = [new Page(await node.open('ann'))];
  for (const step of steps) {
    if (step.kind === 'wait') await node.step();
    else if (step.kind === 'connect') pages.push(new Page(await node.open('ann')));
    else pages.at(-1)?.send(step);
  }
  await node.step();
  await node
    .awaiting('an answer')
    .until(() => pages.every((page) => !page.isIntact || page.isAnswered));
  const frames = pages.flatMap((page) => page.frames);
  const count =
    (await node.awaiting('the result of another user').settle(witness.command.add())) ?? 0;
  // The answer to another frame with the same id may have passed for that of a command.
  await node.awaiting('the result of an applied command').until(() => {
    const results = [...resultsIn(pages.flatMap((page) => page.frames))];
    const earlier = results.filter((result) => Number(result) < count);
    return earlier.length === count - 1 || pages.some((page) => !page.isIntact);
  });
  for (const { link } of pages) link.socket.terminate();
  await node.awaiting('the result on a new page').settle(node.connect('ann').command.add());
  if (faults.length > 0) throw faults[0];
  if ((shown ?? 0) < count) throw new Violation('the query of another user is stale');
  const added = resultsIn(frames);
  if (count <= added.size) {
    throw new Violation(`${count - 1} commands were applied, and ${added.size} acknowledged`);
  }
  if (pages.some((page) => page.hasRunTwice)) throw new Violation('a repetition has run again');
  for (const page of pages) page.checkPatches();
  const codes = frames.flatMap((frame) => (frame.type === 'error' ? frame.error.code : []));
  if (codes.includes('rxraft/internal')) throw new Violation('the node has thrown');
  if (Object.keys(Object.prototype).length > 0) throw new Violation('a prototype is polluted');
  return frames.some(({ type }) => type === 'result') ? 'accepted' : 'refused';
}

export const pagesTarget: FuzzTarget<readonly Step[]> = {
  name: 'frames of pages',
  weight: 1,
  generate(random) {
    const steps = Array.from({ length: random.between(1, 24) }, (_, id) => stepOf(random, id));
    const repeated = steps.filter(() => random.chance(0.3));
    return [...(random.chance(0.2) ? opening : []), ...steps, ...repeated];
  },
  async run(steps) {
    const faults: unknown[] = [];
    // The timeouts of closing sockets would keep the nodes of many inputs in memory.
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const { warn } = console;
    console.warn = () => undefined;
    // The node reports what the field `crashes` claims.
    const onError = (error: unknown): unknown =>
      String(error).includes('a page has lost two nodes') || faults.push(error);
    const node = new AttachedApp(board, { userLimits, onError });
    try {
      return await play(node, steps, faults);
    } finally {
      console.warn = warn;
      await node
        .awaiting('the end of the node')
        .settle(node.stop())
        .finally(() => vi.useRealTimers());
    }
  },
  smaller: (steps) => steps.map((_, left) => steps.filter((__, at) => at !== left)),
  show: (steps) =>
    steps
      .map(({ kind, bytes }) => `${kind} ${JSON.stringify(String(bytes).slice(0, 300))}`)
      .join('\n'),
};
