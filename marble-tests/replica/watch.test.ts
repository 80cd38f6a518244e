/** The updates of a client that follows the state: a snapshot, then the commands after it. */
import { describe, expect, it } from 'vitest';
import { maxBatches, maxBytes, RecentCommands } from '../../adapters/replica/recent-commands.js';
import type { ReplicaUpdate, WatchSource } from '../../adapters/replica/watch.js';
import { replicaUpdates } from '../../adapters/replica/watch.js';

const state = new Uint8Array(Buffer.from('state'));

/** A node that has applied one command at each index up to this one. */
class Source implements WatchSource {
  readonly recent = new RecentCommands();
  private index = 0;

  constructor(applied: number) {
    this.apply(applied);
  }

  appliedIndex(): number {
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
      this.recent.add({ term: 1, index: this.index, offset: 0 }, command);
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
    recent.add({ term: 2, index: 7, offset: 0 }, null);
    recent.add({ term: 2, index: 7, offset: 1 }, state);
    expect(recent.after(0, Infinity)).toEqual([
      expect.objectContaining({ term: 2, index: 7, commands: [null, state] }),
    ]);
  });

  it('have a limit in bytes, also for a batch above the limit', () => {
    const recent = new RecentCommands();
    const large = new Uint8Array(maxBytes / 4);
    for (let index = 1; index <= 8; index += 1) {
      for (let offset = 0; offset < 6; offset += 1) recent.add({ term: 1, index, offset }, large);
    }
    recent.add({ term: 1, index: 9, offset: 0 }, state);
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

it('older commands are kept unchanged, whether or not they share a buffer', () => {
  const shared = Uint8Array.of(1, 2, 3, 4);
  const kinds = [
    [shared.subarray(1, 3), null, shared.subarray(3), shared.subarray(0, 0)],
    [shared, Uint8Array.of(9)],
    [null, null],
  ];
  const batches = Array.from({ length: 10 }, () => kinds).flat();
  const recent = new RecentCommands();
  batches.forEach((commands, at) => {
    commands.forEach((command, offset) => recent.add({ term: 1, index: at + 1, offset }, command));
  });
  expect(recent.after(0, Infinity).map(({ commands }) => commands)).toEqual(batches);
});
