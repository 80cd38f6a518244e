/** A bare `stateMachine` with a large state, on `diskStore` and `websocketNetwork`. */
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import type { Server } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { OrderedMap } from 'immutable';
import { identity, map, pipe } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { clock } from '../../adapters/clock/clock.js';
import { valueCodec } from '../../adapters/codec/values.js';
import {
  acceptPeers,
  websocketNetwork,
} from '../../adapters/network/websocket/websocket-network.js';
import type { StateMachine } from '../../adapters/state-machine/state-machine.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { diskStore } from '../../adapters/storage/disk/disk-store.js';
import type { StorageAction } from '../../lib/index.js';
import { loop, raft } from '../../lib/index.js';
import { newFolder } from '../storage/disk/history.js';

type Row = readonly [string, { readonly note: string }];

interface Shape {
  readonly of: (rows: readonly Row[]) => unknown;
  readonly save?: (state: State) => State | Promise<State>;
  /** An operator before the store applies it to the data of each snapshot. */
  readonly convert?: (data: State) => State;
}

interface State {
  readonly rows: unknown;
  readonly count: number;
}

interface Running {
  readonly machine: StateMachine<State, number, null>;
  /** The indexes of the snapshots that the node has given to its store. */
  readonly snapshots: number[];
  readonly errors: unknown[];
  stop(): Promise<void>;
}

const patience = { timeout: 30_000, interval: 10 };
const rowsOf = (length: number): Row[] =>
  Array.from({ length }, (_, id) => [`k${id}`, { note: `${id}`.padEnd(1000) }]);

/** A command replaces the rows by that many, and 0 keeps them. */
async function cluster(ids: readonly string[], { of, save, convert = identity }: Shape) {
  const base = newFolder();
  const servers = new Map(ids.map((id) => [id, createServer().listen(0, '127.0.0.1')]));
  await Promise.all([...servers.values()].map((server) => once(server, 'listening')));
  onTestFinished(() => servers.forEach((server) => server.close()));
  const peers = (id: string): string =>
    `127.0.0.1:${(servers.get(id)?.address() as AddressInfo).port}`;
  const start = async (id: string): Promise<Running> => {
    const commands = valueCodec<readonly number[]>();
    const common = { cluster: 'c', commands, snapshots: valueCodec<State>() };
    const store = await diskStore({ ...common, node: id, folder: join(base, id) });
    const machine = stateMachine({
      initialState: { rows: of([]), count: 0 },
      reducer: ({ rows, count }: State, length: number) => ({
        state: { rows: length === 0 ? rows : of(rowsOf(length)), count: count + 1 },
        result: null,
      }),
      ...(save && { save, load: (data: State) => data }),
    });
    const sockets = acceptPeers(servers.get(id) as Server);
    const founders = id === 'a' ? { initialVoters: ['a'] } : {};
    const limits = { trailingEntries: 0 };
    const [snapshots, errors]: [number[], unknown[]] = [[], []];
    const subscription = loop(raft({ id, ...founders, limits, ...store.recovered }), {
      clock: clock(),
      storage: pipe(
        map(({ snapshot, ...action }: StorageAction<readonly number[], State>) => ({
          ...action,
          snapshot: snapshot && { ...snapshot, data: convert(snapshot.data) },
        })),
        store.storage,
      ),
      network: websocketNetwork({ ...common, id, peers, sockets }),
      stateMachine: machine.adapter,
    }).subscribe({
      next: (action) => {
        if (action.type !== 'persist' || !action.snapshot) return;
        snapshots.push(action.snapshot.position.index);
      },
      error: (error: unknown) => errors.push(error),
    });
    const stop = (): Promise<void> => (subscription.unsubscribe(), store.close());
    onTestFinished(stop);
    return { machine, snapshots, errors, stop };
  };
  const files = (id: string): string[] =>
    readdirSync(join(base, id)).filter((name) => name.startsWith('snapshot-'));
  const a = await start('a');
  await vi.waitFor(() => a.machine.dispatch(4000), patience);
  const texts = (id: string): string[] =>
    files(id).map((name) => readFileSync(join(base, id, name), 'latin1'));
  return { a, start, files, texts };
}

const list: Shape = { of: (rows) => rows };

it.each<[string, Shape]>([
  ['a list', list],
  ['an object', { of: (rows) => Object.fromEntries(rows) }],
  ['a Map', { of: (rows) => new Map(rows) }],
  ['an OrderedMap', { of: (rows) => OrderedMap(new Map(rows)) }],
  ['a list with its own save', { ...list, save: async (state) => state }],
])('a new node gets the snapshot of %s, and opens it again', async (_, shape) => {
  const { a, start } = await cluster(['a', 'b'], shape);
  const index = a.machine.takeSnapshot();
  await expect.poll(() => a.snapshots, patience).toEqual([index]);
  await a.machine.dispatch(0);
  const b = await start('b');
  await a.machine.changeConfig({ voters: ['a'], newVoters: [], nonVoters: ['b'] });
  await expect.poll(() => b.machine.state.count, patience).toBe(2);
  expect(b.snapshots).toEqual([index]);
  await b.stop();
  const again = await start('b');
  await expect.poll(() => again.machine.state.count, patience).toBe(2);
  for (const { machine, errors } of [b, again]) {
    expect(machine.state).toEqual(a.machine.state);
    expect(Object.isFrozen(machine.state)).toBe(shape.save === undefined);
    expect(errors).toEqual([]);
  }
});

it('encodes the state before the log gets the snapshot, so that commands need not wait', async () => {
  const { a, files } = await cluster(['a'], list);
  const index = a.machine.takeSnapshot();
  expect(a.snapshots).toEqual([]);
  await a.machine.dispatch(0);
  await expect.poll(() => a.snapshots, patience).toEqual([index]);
  const file: unknown = expect.stringMatching(/^snapshot-[0-9a-f]{64}$/);
  await expect.poll(() => files('a'), patience).toEqual([file]);
});

it('writes only the data that an operator before the store passes on', async () => {
  const convert = (): State => ({ rows: 'encrypted', count: 0 });
  const { a, texts } = await cluster(['a'], { ...list, convert });
  const index = a.machine.takeSnapshot();
  await expect.poll(() => a.snapshots, patience).toEqual([index]);
  await a.machine.dispatch(0);
  expect(texts('a').map((text) => text.includes('encrypted'))).toEqual([true]);
});

it('gives the log a small state at once', async () => {
  const { a } = await cluster(['a'], list);
  await a.machine.dispatch(10);
  const index = a.machine.takeSnapshot();
  expect(a.snapshots).toEqual([index]);
});

it('a node that stops during a snapshot leaves no file, and keeps its log', async () => {
  const { a, start, files } = await cluster(['a'], list);
  a.machine.takeSnapshot();
  await a.stop();
  expect(files('a')).toEqual([]);
  const again = await start('a');
  await expect.poll(() => again.machine.state.count, patience).toBe(1);
});

it("warns of a large state that can't be saved, and goes on", async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  const { a, files } = await cluster(['a'], { of: (rows) => [...rows, '\ud800'] });
  a.machine.takeSnapshot();
  await expect.poll(() => warn.mock.calls.join(), patience).toContain('a lone surrogate');
  await a.machine.dispatch(0);
  expect([files('a'), a.errors]).toEqual([[], []]);
});
