/** Gives a command the same readers for a cluster and for past data. */
import { setImmediate } from 'node:timers/promises';
import { asyncScheduler, NEVER, noop } from 'rxjs';
import { ensure } from '../../../../lib/internal.js';
import type { Past } from '../../../data/archive/internal.js';
import type { Request, StoreAnswer, Transport } from '../../../data/key-value/internal.js';
import {
  keyQueries,
  storeMethods,
  toNodeRequest,
  toStoreAnswer,
} from '../../../data/key-value/internal.js';
import type { Store } from '../../../data/store/internal.js';
import { isApp } from '../app/find-app.js';
import type { RecordReader } from '../app/reader.js';
import { liveRecords } from '../app/reader.js';
import { jsonBytes } from '../../../data/key-value/server/internal.js';
import type { KeyFlags, KeyReader } from '../keys/store.js';
import { pagesOf, withStore } from '../keys/store.js';
import type { PastFlags } from './flags.js';
import { withPastOf } from './flags.js';

export interface ReaderFlags extends KeyFlags, PastFlags {
  readonly raw?: true;
}

interface Work<T> {
  app(records: RecordReader): Promise<T>;
  /** With `--raw`, the keys may be those of an app, and so of its secret tables. */
  store(keys: KeyReader, secretTables: RecordReader['secretTables']): Promise<T>;
}

const expiriesPerStep = 1000;

/** Does the work for the kind of the data. With `--from`, it contacts no node. */
export async function withReader<T>(flags: ReaderFlags, work: Work<T>): Promise<T> {
  const { from, at } = flags;
  if (from === undefined) {
    if (await isApp(flags)) return work.app(liveRecords(flags));
    return withStore(flags, (store) => work.store(store, () => liveSecretTables(flags)));
  }
  const { newestSecretTables, PastRecords } = await import('./records.js');
  return withPastOf(from, { at }, async (past, signal) => {
    const { store, point } = past;
    const later = at && ((): Promise<string[]> => newestSecretTables(from, signal));
    const records = (): RecordReader => new PastRecords(store.keys, point.revision, signal, later);
    if (past.isApp && !flags.raw && !flags.hex) return work.app(records());
    const time = at !== undefined && 'time' in at ? at.time : point.time;
    if (time !== null) await expireUntil(time, store, signal);
    return work.store(pastKeys(past, signal), async () =>
      past.isApp ? records().secretTables() : [],
    );
  });
}

async function liveSecretTables({ raw, hex, ...flags }: ReaderFlags): Promise<readonly string[]> {
  return (raw ?? hex) && (await isApp(flags)) ? liveRecords(flags).secretTables() : [];
}

/** The log has the removal of a key only some time after its deadline. */
async function expireUntil(time: number, store: Store, signal: AbortSignal): Promise<void> {
  for (let count = 1; store.keyspace.expireNext(time); count += 1) {
    await store.file?.makeRoom();
    if (count % expiriesPerStep === 0) await setImmediate(undefined, { signal });
  }
}

function pastKeys({ store, position }: Past, signal: AbortSignal): KeyReader {
  const queries = keyQueries(store);
  const answer = async (request: Request): Promise<StoreAnswer> => {
    // Ctrl-C and the progress line need a turn of the event loop.
    await setImmediate(undefined, { signal });
    const query = toNodeRequest(request);
    ensure(query.type === 'query', () => 'past data is only read');
    return toStoreAnswer({ type: 'reply', reply: queries.answer(query, position.index) });
  };
  const transport: Transport = {
    scheduler: asyncScheduler,
    ask: (request, receiver) => {
      answer(request).then(
        (known) => receiver.resolve(known),
        (error: unknown) => receiver.reject(error),
      );
    },
    watch$: () => NEVER,
    closed$: NEVER,
    close: noop,
  };
  const keys = storeMethods(transport, { keys: jsonBytes, values: jsonBytes });
  return { ...keys, scan: (prefix) => pagesOf(keys, { prefix, all: true }) };
}
