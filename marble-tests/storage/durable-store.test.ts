/**
 * Opening a store recovers everything that was acknowledged, or fails with a StoreError that names
 * the location and the solution, and changes nothing (failures C8–C11, G).
 */
import { describe, expect, it } from 'vitest';
import { crc32 } from '../../adapters/codec/checksum.js';
import { packEntries, packSnapshot } from '../../adapters/codec/entries.js';
import { byteCodec } from '../../adapters/codec/values.js';
import { recover } from '../../adapters/storage/durable-store.js';
import { openHead, sealHead, sealNumbered } from '../../adapters/storage/records.js';
import type { StoreError } from '../../adapters/storage/store.js';
import { applyWrite } from '../../adapters/tools/testing/storage-model.js';
import { clusterOf } from '../../lib/cluster-config.js';
import { entriesOf } from '../../lib/entries.js';
import type { LogPosition } from '../../lib/position.js';
import {
  command,
  golden,
  hex,
  history,
  MemoryBackend,
  openAt,
  opened,
  place,
  record,
  text,
  unhex,
  whole,
  written,
} from './memory-backend.js';

describe('records', () => {
  it('are one per append; those that are covered or replaced are deleted', async () => {
    const database = await written();
    const numbers = database
      .dump()
      .map(([key]) => key)
      .filter((key) => key.startsWith('72'));
    // 1 and 2 are covered by the snapshot at 5. 4 cuts 3; 5, a cut, gives way to 6.
    expect(numbers).toEqual([3, 4, 6].map((number) => hex(record(number))));
    expect(await opened(database)).toEqual(whole);
  });

  it('of format version 1 stay readable (G17)', async () => {
    expect(await opened(new MemoryBackend(golden))).toEqual(whole);
  });

  it('are written in format version 1', async () => {
    expect((await written()).dump()).toEqual(golden);
  });

  it('of an unknown format version are refused, and nothing is changed (G17)', async () => {
    for (const key of [text('identity'), text('head'), text('snapshot'), record(4)]) {
      const database = await written();
      const value = Buffer.from((await database.get(key)) ?? []);
      value[0] = 2;
      value.writeUInt32BE(crc32(value.subarray(5), crc32(key, crc32(Buffer.of(2)))), 1);
      database.put(key, value);
      await refusedAs(database, 'version', 'format version 2');
    }
  });

  it.each<[string, Uint8Array, StoreError['reason'], string]>([
    ['the first', record(3), 'gap', 'record 4'],
    ['one in the middle', record(4), 'gap', 'record 6'],
    ['the last', record(6), 'gap', 'record 6'],
    ['the snapshot', text('snapshot'), 'missing', 'snapshot'],
    ['the head', text('head'), 'missing', 'head'],
    ['the identity', text('identity'), 'missing', 'identity'],
  ])('without %s are refused, and nothing is changed (C11)', async (_, key, reason, message) => {
    const database = await written();
    database.delete(key);
    await refusedAs(database, reason, message);
  });

  it('with an older snapshot than that of the head are refused (C11)', async () => {
    const database = await written();
    const old = await database.get(text('snapshot'));
    const data = Uint8Array.of(1);
    const snapshot = { position: { term: 3, index: 8 }, config: clusterOf(['a']), data };
    await written([{ snapshot }], database);
    database.put(text('snapshot'), old ?? data);
    await refusedAs(database, 'missing', 'snapshot');
  });

  it('under the key of another record are refused', async () => {
    const database = await written();
    const value = (await database.get(record(6))) ?? text('');
    database.put(record(4), value);
    await refusedAs(database, 'damaged', 'record 4');
  });

  it.each([
    ['too short', text('r1')],
    ['too great', Uint8Array.of(...text('r'), ...new Uint8Array(8).fill(255))],
  ])('under a number that is %s are refused', async (_, key) => {
    const database = await written(history.slice(0, 2));
    database.put(key, (await database.get(record(1))) ?? text(''));
    database.delete(record(1));
    await refusedAs(database, 'damaged', 'record');
  });

  it('under an unknown key are refused', async () => {
    const database = await written();
    database.put(text('rubbish'), text('rubbish'));
    await refusedAs(database, 'damaged', 'record');
  });

  it('that the codec can not decode are refused', async () => {
    const database = await written();
    const decode = () => {
      throw new SyntaxError('no value');
    };
    const refused = openAt(database, { commands: { ...byteCodec, decode } });
    await expect(refused).rejects.toMatchObject({ reason: 'damaged' });
    expect(await opened(database)).toEqual(whole);
  });

  it('covered completely by a snapshot are deleted', async () => {
    const data = Uint8Array.of(1);
    const snapshot = { position: { term: 3, index: 9 }, config: clusterOf(['a']), data };
    const database = await written([{ snapshot }], await written());
    expect(database.dump().map(([key]) => key)).toEqual([
      hex(text('head')),
      hex(text('identity')),
      hex(text('snapshot')),
    ]);
    expect(await opened(database)).toEqual(applyWrite(whole, { snapshot }));
  });

  /** Values that are valid by themselves, but contradict the others. */
  const head = openHead(unhex(golden[0]?.[1] ?? ''), 'golden');
  const link = (number: number, before: number, position: LogPosition) => {
    const body = packEntries(entriesOf(position, [command(1)]), byteCodec);
    return sealNumbered(record(number), before, body);
  };
  const foreign = { position: { term: 2, index: 5 }, config: clusterOf(['a']), data: text('') };
  const unlike = packSnapshot(foreign, byteCodec);
  it.each<[string, string, Uint8Array, Uint8Array]>([
    ['a head that begins earlier', 'gap', text('head'), sealHead({ ...head, firstRecord: 2 })],
    ['a head that ends earlier', 'gap', text('head'), sealHead({ ...head, nextRecord: 6 })],
    ['a head that ends later', 'gap', text('head'), sealHead({ ...head, nextRecord: 8 })],
    ['a head without snapshot', 'missing', text('head'), sealHead({ ...head, snapshotBatch: 0 })],
    ['a record after another', 'gap', record(6), link(6, 5, { term: 3, index: 8 })],
    ['a record off the log', 'gap', record(6), link(6, 4, { term: 2, index: 8 })],
    [
      'a snapshot off the log',
      'gap',
      text('snapshot'),
      sealNumbered(text('snapshot'), head.snapshotBatch, unlike),
    ],
  ])('with %s are refused as a %s', async (_, reason, key, value) => {
    const database = await written();
    expect(database.dump().map(([each]) => each)).toContain(hex(key));
    database.put(key, value);
    await refusedAs(database, reason, 'with a new id');
  });

  it.each(['generation', 'batch', 'nextRecord'])(
    'with a %s near the last safe integer are refused, and nothing is changed (H6)',
    async (field) => {
      const database = await written();
      const last = sealHead({ ...head, [field]: Number.MAX_SAFE_INTEGER });
      database.put(text('head'), last);
      await refusedAs(database, 'damaged', 'head');
    },
  );

  it('of an impossible history are refused', async () => {
    const entries = entriesOf<Uint8Array>({ term: 0, index: 0 }, [{ type: 'term', term: 5 }]);
    const database = await written([{ entries }]);
    await refusedAs(database, 'damaged', 'with a new id');
  });

  it('with any value truncated, or any byte changed, are refused as damaged (C10, G2)', async () => {
    for (const [key, value] of golden) {
      const bytes = unhex(value);
      for (let at = 0; at < bytes.length; at += 1) {
        const changed = Uint8Array.from(bytes);
        changed[at] = (changed[at] ?? 0) ^ (1 << (at % 8));
        for (const bad of [changed, bytes.subarray(0, at)]) {
          const database = new MemoryBackend([...golden, [key, hex(bad)]]);
          const refused = recover(database, place);
          await expect(refused, `${key} at ${at}`).rejects.toMatchObject({ reason: 'damaged' });
        }
      }
    }
  });
});

/** Opens it twice: the first attempt must not change the data. */
async function refusedAs(database: MemoryBackend, reason: string, message: string): Promise<void> {
  const before = database.dump();
  for (const time of ['first', 'second']) {
    await expect(openAt(database), time).rejects.toMatchObject({ name: 'StoreError', reason });
    await expect(openAt(database), time).rejects.toThrow(message);
    await expect(openAt(database), time).rejects.toThrow(place.where);
  }
  expect(database.dump()).toEqual(before);
}
