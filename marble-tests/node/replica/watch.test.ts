/** The updates of a client that follows the state: a snapshot, then the commands after it. */
import { describe, expect, it } from 'vitest';
import { StateDigest } from '../../../adapters/node/replica/state/state-digest.js';
import type { CommandBatch } from '../../../adapters/node/replica/recent-commands.js';
import {
  maxBatches,
  maxBytes,
  RecentCommands,
} from '../../../adapters/node/replica/recent-commands.js';
import type { ReplicaUpdate } from '../../../adapters/node/replica/protocol.js';
import type { WatchSource } from '../../../adapters/node/replica/watch.js';
import { replicaUpdates } from '../../../adapters/node/replica/watch.js';
import { WatchedDigest } from '../../../adapters/node/replica/watched-digest.js';

const state = new Uint8Array(Buffer.from('state'));

/** A node that has applied one command at each index up to this one. */
class Source implements WatchSource {
  readonly recent = new RecentCommands();
  maxBacklogBytes = Infinity;
  readonly hasLeader = true;
  private index = 0;

  constructor(applied: number) {
    this.apply(applied);
  }

  get appliedIndex(): number {
    return this.index;
  }

  snapshot(): Iterable<Uint8Array> {
    return [state, state];
  }

  version(): number {
    return 1;
  }

  apply(to: number, command = state): void {
    while (this.index < to) {
      this.index += 1;
      this.recent.add({ term: 1, index: this.index }, command);
    }
    this.recent.notify();
  }
}

const batch = (index: number) => ({ term: 1, index, commands: [state] });

async function first(source: Source, after: number | null): Promise<ReplicaUpdate | undefined> {
  const updates = replicaUpdates(source, after, new AbortController().signal);
  const { value } = (await updates.next()) as { readonly value?: ReplicaUpdate };
  return value;
}

describe('the first update', () => {
  it.each([
    [
      'is the state for a new client',
      null,
      { type: 'snapshot', index: 4, piece: state, isLast: false },
    ],
    ['has the commands after the last seen', 2, { index: 4, batches: [batch(3), batch(4)] }],
    ['is empty for a client that has seen all', 4, { type: 'entries', index: 4, batches: [] }],
    ['is empty for a client that has seen more', 9, { type: 'entries', index: 4, batches: [] }],
  ])('%s', async (_, after, expected) => {
    expect(await first(new Source(4), after)).toMatchObject(expected);
  });

  it('is the state if the commands are compacted or no longer kept', async () => {
    const source = new Source(3);
    source.recent.reset(3);
    expect(await first(source, 2)).toMatchObject({ type: 'snapshot', index: 3 });
    expect(await first(source, 3)).toMatchObject({ type: 'entries', batches: [] });
    source.apply(3 + maxBatches + 2);
    expect(await first(source, 4)).toMatchObject({ type: 'snapshot' });
    expect(await first(source, 5)).toMatchObject({ type: 'entries' });
  });
});

it('updates are created on demand, until the client or the node ends', async () => {
  const source = new Source(3);
  const client = new AbortController();
  const updates = replicaUpdates(source, null, client.signal, 5);
  const snapshot = { type: 'snapshot', index: 3 };
  expect((await updates.next()).value).toMatchObject({ ...snapshot, isLast: false });
  expect((await updates.next()).value).toMatchObject({ ...snapshot, isLast: true });
  const next = updates.next();
  source.apply(5);
  expect((await next).value).toMatchObject({ index: 5, batches: [batch(4), batch(5)] });
  expect((await updates.next()).value).toEqual({ type: 'entries', index: 5, batches: [] });
  const last = updates.next();
  client.abort();
  expect((await last).done).toBe(true);
  const stopped = replicaUpdates(source, 5, new AbortController().signal);
  await stopped.next();
  const end = stopped.next();
  source.recent.end();
  expect((await end).done).toBe(true);
});

it('many commands are split into several updates', async () => {
  const source = new Source(0);
  source.apply(5, new Uint8Array(200 << 10));
  const updates = replicaUpdates(source, 0, new AbortController().signal);
  const indices: (number | undefined)[] = [];
  for (let piece = 0; piece < 3; piece += 1) {
    indices.push(((await updates.next()) as { readonly value?: ReplicaUpdate }).value?.index);
  }
  expect(indices).toEqual([2, 4, 5]);
});

describe('recent commands', () => {
  it('include commands without an effect', () => {
    const recent = new RecentCommands();
    recent.add({ term: 2, index: 7 }, null);
    recent.add({ term: 2, index: 7 }, state);
    expect(recent.after(0, Infinity)).toEqual([
      expect.objectContaining({ term: 2, index: 7, commands: [null, state] }),
    ]);
  });

  it('have a limit in bytes, also for a batch above the limit', () => {
    const recent = new RecentCommands();
    const large = new Uint8Array(maxBytes / 4);
    for (let index = 1; index <= 8; index += 1) {
      for (let offset = 0; offset < 6; offset += 1) recent.add({ term: 1, index }, large);
    }
    recent.add({ term: 1, index: 9 }, state);
    expect(recent.startIndex).toBe(8);
    expect(recent.after(8, Infinity)).toMatchObject([batch(9)]);
  });

  it('can be read from any index, also after older ones were removed', () => {
    const { recent } = new Source(3 * maxBatches);
    const from = 3 * maxBatches - 3;
    expect(recent.after(from, Infinity)).toMatchObject([1, 2, 3].map((at) => batch(from + at)));
    expect(recent.startIndex).toBe(2 * maxBatches);
  });
});

it('recent commands are copied after their entry, and stay whole while their buffer grows and wraps around', () => {
  const recent = new RecentCommands();
  const commandsAt = (index: number) => [
    new Uint8Array((index * 7919) % 3000).fill(index),
    null,
    new Uint8Array(),
  ];
  let before: ReturnType<typeof commandsAt> = [];
  for (let index = 1; index <= 15_000; index += 1) {
    const commands = commandsAt(index);
    for (const command of commands) recent.add({ term: 1, index }, command);
    for (const command of before) command?.fill(0);
    before = commands;
    if (index % 3000 !== 0) continue;
    const textOf = (commands: CommandBatch['commands']) =>
      commands.map((each) => each && Buffer.from(each).toString('latin1')).join();
    const kept = recent.after(recent.startIndex, Infinity);
    expect(kept.length).toBeGreaterThan(2000);
    const isWrong = (each: CommandBatch) =>
      textOf(each.commands) !== textOf(commandsAt(each.index));
    expect(kept.filter(isWrong)).toEqual([]);
  }
});

it('clients that read a batch at the same time share its commands', () => {
  const { recent } = new Source(1);
  expect(recent.after(0, 1)[0]?.commands).toBe(recent.after(0, 1)[0]?.commands);
});

it('lets the event loop run between two pieces of the state', async () => {
  const updates = replicaUpdates(new Source(1), null, new AbortController().signal);
  await updates.next();
  let hasRun = false;
  setImmediate(() => (hasRun = true));
  await updates.next();
  expect(hasRun).toBe(true);
});

it.each([
  [
    'sends the commands between the pieces',
    maxBatches / 2,
    Infinity,
    'piece 1, entries, piece 1, entries, last 1, entries',
  ],
  [
    'sends no commands after a gap',
    maxBatches + 1,
    Infinity,
    `piece 1, piece 1, last 1, piece ${3 * maxBatches + 4}`,
  ],
  ['stops at the limit of the backlog', 1, 1, 'piece 1, entries, piece 1, last 1, entries'],
])('during a snapshot, a node %s', async (_, entriesPerPiece, maxBacklogBytes, expected) => {
  const source = new Source(1);
  source.maxBacklogBytes = maxBacklogBytes;
  source.snapshot = () => [state, state, state];
  const sent: string[] = [];
  let next = 2;
  for await (const update of replicaUpdates(source, null, new AbortController().signal)) {
    if (update.type === 'snapshot') {
      sent.push(`${update.isLast ? 'last' : 'piece'} ${update.index}`);
      source.apply(source.appliedIndex + entriesPerPiece);
    } else {
      expect(update.batches[0]?.index).toBe(next);
      next = update.index + 1;
      if (sent.at(-1) !== 'entries') sent.push('entries');
    }
    if (sent.at(-2) === 'last 1') break;
  }
  expect(sent.join(', ')).toBe(expected);
});

describe('the digest of the state', () => {
  const stateAt = (index: number, length: number) => Array.from({ length }, () => index);

  class CheckedSource extends Source {
    length = 1;
    reads = 0;
    readonly digest = new WatchedDigest(this, () => {
      this.reads += 1;
      return stateAt(this.appliedIndex, this.length);
    });
  }

  function digestAt(index: number, length = 1): number {
    const digest = new StateDigest();
    Array.from(digest.update(stateAt(index, length)));
    return digest.value;
  }

  const watch = (source: Source, after: number) =>
    replicaUpdates(source, after, new AbortController().signal);

  it('is computed once for all clients, and not without one', async () => {
    const source = new CheckedSource(3);
    const clients = [watch(source, 1), watch(source, 2)];
    for (const updates of clients) {
      expect((await updates.next()).value).toMatchObject({ index: 3, digest: digestAt(3) });
    }
    for (const updates of clients) await updates.return(null);
    source.apply(5);
    expect(source.reads).toBe(1);
  });

  it('reaches a client that is always behind', async () => {
    const source = new CheckedSource(0);
    const large = new Uint8Array(300_000);
    source.apply(2, large);
    const updates = watch(source, 0);
    expect((await updates.next()).value).toMatchObject({ index: 1, digest: null });
    source.apply(4, large);
    expect((await updates.next()).value).toMatchObject({ index: 2, digest: digestAt(2) });
  });

  it('of a large state is computed in slices, while commands are applied', async () => {
    const source = new CheckedSource(3);
    const length = (source.length = 100_000);
    source.digest.open();
    expect(source.digest.newest()).toBeNull();
    source.apply(4);
    const updates = watch(source, 2);
    for (const index of [3, 4]) {
      const expected = { index, batches: [batch(index)], digest: digestAt(index, length) };
      expect((await updates.next()).value).toMatchObject(expected);
    }
  });
});
