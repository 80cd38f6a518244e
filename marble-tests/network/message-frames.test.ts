/** Large messages are split into frames, so that every entry of the log can be replicated. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

import { filter, firstValueFrom, pipe, Subject, tap } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';
import { encodedSnapshots } from '../../adapters/codec/snapshot-store.js';
import { clock } from '../../adapters/clock/clock.js';
import { byteCodec, valueCodec } from '../../adapters/codec/values.js';
import type { StateMachine } from '../../adapters/state-machine/state-machine.js';
import { stateMachine, OutcomeUnknown } from '../../adapters/state-machine/state-machine.js';
import { memoryStore } from '../../adapters/storage/memory-store.js';
import { messageCodec, framesOf } from '../../adapters/codec/messages.js';
import { turnScheduler } from '../../adapters/clock/turn-scheduler.js';
import {
  acceptPeers,
  EntryTooLarge,
  websocketNetwork,
} from '../../adapters/network/websocket/websocket-network.js';
import type { LogEntry } from '../../lib/entries.js';
import { entriesOf, positionedEntries } from '../../lib/entries.js';
import { loop, raft } from '../../lib/index.js';
import type { NetworkInput } from '../../lib/input.js';
import type { AppendEntriesCall } from '../../lib/message.js';

const codec = messageCodec(byteCodec);

function call(list: LogEntry<Uint8Array>[], commitIndex = 0): AppendEntriesCall<Uint8Array> {
  const entries = entriesOf({ term: 1, index: 4 }, list);
  return { type: 'appendEntriesCall', from: 'a', term: 9, round: 3, commitIndex, entries };
}

const command = (bytes: number, fill = 7): LogEntry<Uint8Array> => ({
  type: 'command',
  command: new Uint8Array(bytes).fill(fill),
});

describe('the frames of a message', () => {
  it('are one if it fits', () => {
    const message = call([command(500)]);
    expect(framesOf(message, codec, 1000)).toEqual([codec.encode(message)]);
  });

  it('are calls of the same round with the same entries, none over the limit', () => {
    const config = { voters: ['a', 'b'], newVoters: [], nonVoters: ['c'] };
    const list: LogEntry<Uint8Array>[] = Array.from({ length: 40 }, (_, i) => {
      if (i % 10 === 3) return { type: 'term', term: 2 + i };
      return i % 10 === 7 ? { type: 'config', config } : command(i * 20, i);
    });
    const message = call(list, 5);
    const frames = framesOf(message, codec, 1000);
    expect(Math.max(...frames.map(({ length }) => length))).toBeLessThanOrEqual(1000);
    const calls = frames.map((frame) => codec.decode(frame) as typeof message);
    const entries = calls.flatMap((each) => [...positionedEntries(each.entries)]);
    expect(entries).toEqual([...positionedEntries(message.entries)]);
    for (const each of calls) expect(each).toMatchObject({ term: 9, round: 3, commitIndex: 5 });
  });

  it('throw for an entry that is too large, unless it is committed', () => {
    const message = call([command(500), command(2000), command(500)]);
    expect(() => framesOf(message, codec, 1000)).toThrow(EntryTooLarge);
    expect(() => framesOf(message, codec, 1000)).toThrow(
      /index 6 .*maxCommandBytes.*maxFrameBytes/,
    );
    expect(framesOf({ ...message, commitIndex: 6 }, codec, 1000)).toHaveLength(3);
  });
});

const cleanups: (() => void)[] = [];
afterEach(() => cleanups.splice(0).forEach((each) => each()));

interface Member {
  readonly texts: StateMachine<number, string, number>;
  readonly error$: Subject<unknown>;
  /** The number of entries in each call that this node has received. */
  readonly received: number[];
}

/** The servers of two nodes, and a function that starts a node. */
async function openPair(
  sizeOf?: () => number,
  { maxFrameBytes = 1000, bytes = 64 << 20, hasTurns = true } = {},
): Promise<(id: string) => Member> {
  const ids = ['a', 'b'];
  const servers = await Promise.all(
    ids.map(async () => {
      const server = createServer();
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
      cleanups.push(() => server.close());
      return server;
    }),
  );
  const address = (id: string): string =>
    `127.0.0.1:${(servers[ids.indexOf(id)]?.address() as AddressInfo).port}`;
  return (id) => {
    const server = servers[ids.indexOf(id)];
    if (server === undefined) throw new Error(`no ${id}`);
    const texts = stateMachine({
      reducer: (sum: number, text: string) => ({ state: sum + text.length, result: sum }),
      initialState: 0,
      ...(sizeOf === undefined ? {} : { sizeOf }),
    });
    const { recovered, storage } = memoryStore<readonly string[], number>();
    const error$ = new Subject<unknown>();
    const network = websocketNetwork({
      cluster: 'x',
      id,
      peers: address,
      sockets: acceptPeers(server),
      maxFrameBytes,
      commands: valueCodec<readonly string[]>({ bytes }),
      snapshots: encodedSnapshots(valueCodec<number>()),
    });
    const received: number[] = [];
    const counting = tap<NetworkInput<readonly string[], number>>((input) => {
      if (!('message' in input) || input.message.type !== 'appendEntriesCall') return;
      received.push(input.message.entries.length);
    });
    const adapters = {
      clock: clock(),
      storage,
      network: pipe(network, counting),
      stateMachine: texts.adapter,
    };
    // All entries of a turn are one message.
    const core = raft(
      { id, initialVoters: ids, ...recovered },
      hasTurns ? turnScheduler : undefined,
    );
    const running = loop(core, adapters);
    const subscription = running.subscribe({ error: (error: unknown) => error$.next(error) });
    cleanups.push(() => subscription.unsubscribe());
    return { texts, error$, received };
  };
}

/** Dispatches on all nodes until the leader takes it. */
async function dispatch(members: readonly Member[], text: string): Promise<unknown> {
  for (;;) {
    const tries = members.map(({ texts }) => texts.dispatch(text));
    const ends = await Promise.allSettled(tries);
    const done = ends.find((each) => each.status === 'fulfilled');
    if (done !== undefined) return done.value;
    const errors = ends.map((each) => (each.status === 'rejected' ? each.reason : null) as unknown);
    const unknown = errors.find((error) => error instanceof OutcomeUnknown);
    if (unknown !== undefined) return unknown;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

it("a burst stays within the limit of the network's codec", async () => {
  const open = await openPair(undefined, { maxFrameBytes: 1 << 20, bytes: 1000 });
  const members = [open('a'), open('b')];
  await dispatch(members, 'first');
  const ends = Array.from({ length: 60 }, () => dispatch(members, 'x'.repeat(300)));
  expect(await Promise.all(ends)).toEqual(ends.map(() => expect.any(Number) as unknown));
});

it('the commit update of a single caller travels with its next command', async () => {
  const open = await openPair(undefined, { hasTurns: false });
  const members = [open('a'), open('b')];
  await dispatch(members, 'first');
  for (let count = 0; count < 100; count += 1) await dispatch(members, 'x');
  const calls = members.flatMap(({ received }) => received);
  expect(calls.filter((length) => length > 0).length).toBeGreaterThanOrEqual(100);
  // Heartbeats have no entries either.
  expect(calls.filter((length) => length === 0).length).toBeLessThan(80);
});

describe('a cluster with frames of at most 1,000 bytes', () => {
  it('commits more entries at once than fit into a frame', async () => {
    const open = await openPair();
    const a = open('a');
    const b = open('b');
    await dispatch([a, b], 'first');
    await Promise.all(Array.from({ length: 60 }, () => dispatch([a, b], 'x'.repeat(300))));
    const all = [a, b].map(({ texts }) =>
      firstValueFrom(texts.state$.pipe(filter((sum) => sum >= 60 * 300))),
    );
    for (const sum of await Promise.all(all)) expect(sum).toBeGreaterThanOrEqual(60 * 300);
  });

  it('ends a leader with an entry that is too large, and settles all requests', async () => {
    const open = await openPair(() => 1);
    const members = [open('a'), open('b')];
    const [first, second] = members.map(({ error$ }) => firstValueFrom(error$));
    await dispatch(members, 'first');
    const end = dispatch(members, 'x'.repeat(3000));
    expect(await Promise.race([first, second])).toBeInstanceOf(EntryTooLarge);
    expect(await end).toMatchObject({ outcome: 'unknown' });
  });
});
