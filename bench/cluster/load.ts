/**
 * The clients of a cluster. They run in the process of the benchmark, and share a few connections,
 * as the requests of an application server do.
 */
import { setTimeout } from 'node:timers/promises';
import { WebSocket } from 'ws';
import { keyValueClient } from '../../adapters/data/key-value/client.js';
import { client } from '../../adapters/node/reducer/client.js';
import type { WebSocketClass } from '../../adapters/node/rpc/connection.js';
import { quantile } from '../statistics.js';
import { keyName, requests } from './requests.js';

/**
 * Each client sends its next request after the answer to the last one. `fill`, `fillBlocks`: until
 * each key has a value. `paced`: 300 puts a second, also while earlier ones have no answer.
 */
export type Work = keyof typeof requests | 'dispatch' | 'increment';

export interface Load {
  readonly work: Work;
  readonly clients: number;
  readonly seconds: number;
  /** The number of different keys, as with `--key-space-size` of etcd's benchmark. */
  readonly keys: number;
  readonly valueBytes: number;
  /** The only node that the clients are given. Default: the leader. */
  readonly via?: 'follower';
  readonly onAnswer?: () => void;
}

export const smallValues = { keys: 10_000, valueBytes: 128 };

export interface Measured {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly longestMs: number;
}

const pacedPerSecond = 300;

/** More clients share these connections. */
export const maxConnections = 8;

/** The first part of the time is not measured, because compilers warm up. */
const warmUpShare = 0.2;

/** Sends one request of a client. */
type Ask = (client: number, key: number) => Promise<void>;

/** Uses only the public clients. Rejects if a request fails. */
export async function runLoad(
  address: string,
  load: Load,
  webSocket: WebSocketClass = WebSocket,
): Promise<Measured> {
  const length = Math.min(load.clients, maxConnections);
  const connections = Array.from({ length }, () => connect(address, load, webSocket));
  const ask: Ask = async (at, key) => {
    await connections[at % length]?.send(key);
    load.onAnswer?.();
  };
  try {
    return await (load.work === 'paced' ? runPaced(ask, load) : runClients(ask, load));
  } finally {
    for (const connection of connections) connection.close();
  }
}

export async function runClients(
  ask: Ask,
  { work, clients, seconds, keys }: Load,
): Promise<Measured> {
  const begin = performance.now();
  const from = begin + seconds * 1000 * warmUpShare;
  const latencies: number[] = [];
  const isFill = work.startsWith('fill');
  let sent = 0;
  const runClient = async (_: unknown, at: number): Promise<void> => {
    for (;;) {
      const sentAt = performance.now();
      // A pause can last for a whole round, which then goes on until it has a result.
      if (isFill ? sent >= keys : sentAt >= begin + seconds * 1000 && latencies.length > 0) return;
      sent += 1;
      await ask(at, isFill ? sent - 1 : randomKey(keys));
      if (sentAt >= from) latencies.push(performance.now() - sentAt);
    }
  };
  await Promise.all(Array.from({ length: clients }, runClient));
  return summarize(latencies, performance.now() - from);
}

/** Each put counts from the moment when it was due, so that a pause counts for all puts in it. */
async function runPaced(ask: Ask, { seconds, keys }: Load): Promise<Measured> {
  const begin = performance.now();
  const latencies: Promise<number>[] = [];
  while (latencies.length < seconds * pacedPerSecond) {
    const due = begin + (latencies.length * 1000) / pacedPerSecond;
    while (performance.now() < due) await setTimeout(due - performance.now());
    const latency = ask(0, randomKey(keys)).then(() => performance.now() - due);
    // `Promise.all` reports the error.
    latency.catch(() => undefined);
    latencies.push(latency);
  }
  return summarize(await Promise.all(latencies), performance.now() - begin);
}

function randomKey(keys: number): number {
  return Math.floor(Math.random() * keys);
}

interface Connection {
  readonly send: (key: number) => Promise<unknown>;
  readonly close: () => void;
}

let dispatchCount = 0;

function connect(
  address: string,
  { work, valueBytes, keys }: Load,
  webSocket: WebSocketClass,
): Connection {
  if (work === 'increment') throw new Error('only an app and etcd increment: choose another work');
  // A long pause of the cluster is a result, not a failure.
  const options = { webSocket, timeoutMs: 120_000, maxPending: 65_536, maxBufferedBytes: 64 << 20 };
  if (work === 'dispatch') {
    const { dispatch, close } = client([address], options);
    // Each value is new: an immutable map does no work for a value that it already has.
    const next = (): string => `${(dispatchCount += 1)}`.padEnd(valueBytes, 'x');
    return { send: (key) => dispatch({ key: keyName(key), value: next() }), close };
  }
  const store = keyValueClient([address], options);
  const value = 'x'.repeat(valueBytes);
  return { send: (key) => requests[work](store, key, value, keys), close: store.close };
}

export function summarize(latencies: readonly number[], ms: number): Measured {
  return {
    perSecond: (latencies.length / ms) * 1000,
    p50Ms: quantile(latencies, 0.5),
    p99Ms: quantile(latencies, 0.99),
    longestMs: quantile(latencies, 1),
  };
}
