/** A key-value backend in memory, and a history of writes for it. Tests can change its values. */
import { byteCodec, valueCodec } from '../../adapters/codec/values.js';
import { crc32 } from '../../adapters/codec/checksum.js';
import { errorMessage } from '../../adapters/errors.js';
import type { KeyValueBackend, Readable } from '../../adapters/storage/durable-store.js';
import { openStore } from '../../adapters/storage/durable-store.js';
import type { Operation } from '../../adapters/storage/log-writer.js';
import { StoreError } from '../../adapters/storage/store.js';
import { Run } from '../../adapters/tools/testing/storage-run.js';
import type { Bytes, StoreContent, Write } from '../../adapters/tools/testing/storage-model.js';
import {
  recoveredContent,
  nothing,
  applyWrite,
} from '../../adapters/tools/testing/storage-model.js';
import { clusterOf } from '../../lib/cluster-config.js';
import { emptyEntries, entriesOf } from '../../lib/entries.js';
import type { LogPosition } from '../../lib/position.js';

export const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');
export const unhex = (digits: string) => Uint8Array.from(Buffer.from(digits, 'hex'));
export const text = (key: string) => new TextEncoder().encode(key);
export const record = (number: number) => Uint8Array.of(...text('r'), 0, 0, 0, 0, 0, 0, 0, number);

/** The value of the key `lost`, which stores only read. */
export function sealLost(position: LogPosition): Uint8Array {
  const body = valueCodec<LogPosition>().encode(position);
  const checksum = Buffer.alloc(4);
  checksum.writeUInt32BE(crc32(Buffer.concat([Uint8Array.of(1), text('lost'), body])));
  return Uint8Array.of(1, ...checksum, ...body);
}

export class MemoryBackend implements KeyValueBackend {
  /** The keys are in hexadecimal, which sorts like their bytes. */
  private values: Map<string, Uint8Array>;

  constructor(pairs: readonly (readonly [string, string])[] = []) {
    this.values = new Map(pairs.map(([key, value]) => [key, unhex(value)]));
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.values.get(hex(key));
  }

  async *iterator({ gte, lt }: Parameters<Readable['iterator']>[0]) {
    for (const [key, value] of this.values) {
      if (gte !== undefined && key < hex(gte)) continue;
      if (lt !== undefined && key >= hex(lt)) continue;
      yield [unhex(key), value] as [Uint8Array, Uint8Array];
    }
  }

  async batch(operations: readonly Operation[]): Promise<void> {
    for (const each of operations) {
      if (each.type === 'put') this.put(each.key, each.value);
      else this.delete(each.key);
    }
  }

  async close(): Promise<void> {}

  errorOf(cause: unknown): StoreError {
    if (cause instanceof StoreError) return cause;
    return new StoreError('failed', place.where, errorMessage(cause), { cause });
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.values.set(hex(key), value);
    this.values = new Map([...this.values].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  delete(key: Uint8Array): void {
    this.values.delete(hex(key));
  }

  /** All keys and values, in hexadecimal. */
  dump(): [string, string][] {
    return [...this.values].map(([key, value]) => [key, hex(value)]);
  }
}

export const place = {
  where: 'the database',
  cluster: 'acceptance',
  node: 'a',
  commands: byteCodec,
  snapshots: byteCodec,
};

export const openAt = (backend: KeyValueBackend, options = {}) =>
  openStore<Bytes, Bytes>(backend, { ...place, ...options });

export const command = (...bytes: number[]) => ({
  type: 'command' as const,
  command: Uint8Array.from(bytes),
});

/**
 * Terms, votes, appends, truncations, a configuration and a snapshot: records 3, 4 and 6 remain.
 */
export const history: readonly Write[] = [
  { hardState: { currentTerm: 1, votedFor: 'a' } },
  { entries: entriesOf({ term: 0, index: 0 }, [{ type: 'term', term: 1 }, command(1)]) },
  { entries: entriesOf({ term: 1, index: 2 }, [command(2), command(3)]) },
  { entries: entriesOf({ term: 1, index: 4 }, [command(4), command(5), command(6)]) },
  {
    snapshot: {
      position: { term: 1, index: 5 },
      config: clusterOf(['a', 'b']),
      data: Uint8Array.of(7, 7),
    },
  },
  {
    hardState: { currentTerm: 3, votedFor: null },
    entries: entriesOf({ term: 1, index: 6 }, [{ type: 'term', term: 3 }, command(8)]),
  },
  { entries: emptyEntries({ term: 3, index: 8 }) },
  {
    entries: entriesOf({ term: 3, index: 8 }, [
      { type: 'config', config: clusterOf(['a', 'b', 'c']) },
    ]),
  },
];
export const whole = history.reduce(applyWrite, nothing);

/** `history` in format version 1, as keys and values. Do not change it. */
export const golden: readonly (readonly [string, string])[] = [
  [
    '68656164',
    '016528126cde0007a5626174636809aa67656e65726174696f6e01ab63757272656e745465726d03' +
      'a8766f746564466f72c0ab66697273745265636f726403aa6e6578745265636f726407ad736e6170' +
      '73686f74426174636806',
  ],
  ['6964656e74697479', '01e81f7025de0002a7636c7573746572aa616363657074616e6365a46e6f6465a161'],
  ['720000000000000003', '01d970a1a3000000000000000296010403909093c40104c40105c40106'],
  ['720000000000000004', '01ebb2fe020000000000000003960106029207039092c0c40108'],
  ['720000000000000006', '012048b18200000000000000049603080190940993a161a162a1639090c0'],
  ['736e617073686f74', '014d14ca63000000000000000696010592a161a1629090c4020707'],
];

/** Writes each of them in a batch of its own. */
export async function written(
  writes: readonly Write[] = history,
  backend = new MemoryBackend(),
): Promise<MemoryBackend> {
  const run = new Run(await openAt(backend));
  for (const write of writes) {
    run.persist(write);
    await run.settled();
  }
  await run.close();
  return backend;
}

/** The recovered state. */
export async function opened(backend: MemoryBackend): Promise<StoreContent> {
  const store = await openAt(backend);
  await store.close();
  return recoveredContent(store.recovered);
}
