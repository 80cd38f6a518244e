/** Damaged files give everything that was acknowledged, or a refusal (failures C10, G1, G2). */
import { truncateSync, writeFileSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { readAcknowledged } from '../../../adapters/storage/disk/acknowledged.js';
import { RecordBuilder } from '../../../adapters/storage/disk/log-record.js';
import { recoverLog } from '../../../adapters/storage/disk/log-recovery.js';
import { StoreError } from '../../../adapters/storage/store.js';
import { Run } from '../../../adapters/tools/testing/storage-run.js';
import { emptyEntries, entriesOf } from '../../../lib/entries.js';
import { origin } from '../../../lib/position.js';
import { history, newFolder, openAt, optionsAt, step, written } from './history.js';

/** What opening the folder would recover, or the StoreError. It writes nothing. */
async function recovered(folder: string): Promise<string | StoreError> {
  try {
    const { content } = await recoverLog(
      optionsAt(folder),
      (await readAcknowledged(folder)).number,
    );
    const { head, snapshot, log } = content;
    return JSON.stringify([head, snapshot, log.entries()]);
  } catch (error) {
    if (error instanceof StoreError) return error;
    throw error;
  }
}

type Damage = (bytes: Buffer) => Iterable<readonly [string, Buffer]>;

const changed = (bytes: Buffer, at: number, change: (rest: Buffer) => void): Buffer => {
  const copy = Buffer.from(bytes);
  change(copy.subarray(at));
  return copy;
};

const damages: Record<string, Damage> = {
  *'a flipped bit'(bytes) {
    for (let at = 0; at < bytes.length; at += step) {
      yield [
        `byte ${at}`,
        changed(bytes, at, (rest) => (rest[0] = (rest[0] ?? 0) ^ (1 << (at % 8)))),
      ];
    }
  },
  *'a cut'(bytes) {
    for (let at = 0; at < bytes.length; at += step) yield [`at ${at}`, bytes.subarray(0, at)];
  },
  *'a page of zeros'(bytes) {
    for (const size of [64, 512, 4096]) {
      for (let at = 0; at < bytes.length; at += size) {
        yield [`${size} at ${at}`, changed(bytes, at, (rest) => rest.subarray(0, size).fill(0))];
      }
    }
  },
};

/** The folder of two runs, and one whose segments have one record each. */
const folders = [
  async () => written(await written(newFolder(), history.slice(0, 8)), history.slice(8)),
  async () => {
    const cut = { entries: emptyEntries({ term: 1, index: 4 }) };
    const vote = { hardState: { currentTerm: 2, votedFor: null } };
    return written(newFolder(), [...history.slice(0, 4), cut, vote], { segmentBytes: 1 });
  },
];

const rows = Object.entries(damages).flatMap(([name, damage]) =>
  folders.map((create, at) => [name, at + 1, create, damage] as const),
);

describe('the log', () => {
  it.each(rows)('with %s is whole or refused, in folder %i', async (_, __, create, damage) => {
    const folder = await create();
    const undamaged = await recovered(folder);
    expect(undamaged).toEqual(expect.any(String));
    const names = (await readdir(folder)).filter((name) => !/^snapshot/.test(name));
    expect(names.length).toBeGreaterThan(2);
    const outcomes = { whole: 0, refused: 0 };
    for (const name of names) {
      const path = join(folder, name);
      const bytes = await readFile(path);
      for (const [where, bad] of damage(bytes)) {
        // In place: ext4 flushes a file that is emptied and written again.
        writeFileSync(path, bad, { flag: 'r+' });
        truncateSync(path, bad.length);
        const result = await recovered(folder);
        if (result instanceof StoreError) {
          expect(result.message, `${name}, ${where}`).toMatch(
            /: (remove the node|use the version)/,
          );
          outcomes.refused += 1;
        } else {
          expect(result, `${name}, ${where}`).toBe(undamaged);
          outcomes.whole += 1;
        }
      }
      await writeFile(path, bytes);
    }
    expect(outcomes.refused).toBeGreaterThan(10);
  });

  it('is refused with the file and the offset of the damage, and stays as it is', async () => {
    const folder = await written(newFolder(), history.slice(0, 4), { segmentBytes: 1 << 16 });
    const path = join(folder, 'log-0000000001');
    const bytes = await readFile(path);
    // The third record: the first is the head, the second a vote.
    const third = bytes.indexOf('rxl', bytes.indexOf('rxl', 1) + 1);
    const bad = changed(bytes, third + 40, (rest) => rest.fill(255, 0, 1));
    await writeFile(path, bad);
    for (const time of ['first', 'second']) {
      const refused = openAt(folder);
      await expect(refused, time).rejects.toMatchObject({ reason: 'damaged' });
      await expect(refused, time).rejects.toThrow(`${path}, offset ${third}: `);
    }
    expect(await readFile(path)).toEqual(bad);
  });

  it('is refused with the offset of a record that is missing', async () => {
    const folder = await written(newFolder(), history.slice(0, 4), { segmentBytes: 1 << 16 });
    const path = join(folder, 'log-0000000001');
    const bytes = await readFile(path);
    const second = bytes.indexOf('rxl', 1);
    await writeFile(path, bytes.copyWithin(second, bytes.indexOf('rxl', second + 1)));
    await expect(openAt(folder)).rejects.toThrow(`${path}, offset ${second}: `);
  });

  it('is opened after a torn write, also if a client has put a record into its value', async () => {
    const { bytes: record } = new RecordBuilder().seal(1, { number: 1e9, checksum: 0 }, true);
    const command = Buffer.concat([record, Buffer.alloc(5000, 1)]);
    const entries = entriesOf<Uint8Array>(origin, [
      { type: 'term', term: 1 },
      { type: 'command', command },
    ]);
    const folder = await written(newFolder(), [{ entries }]);
    const path = join(folder, 'log-0000000001');
    const bytes = await readFile(path);
    const end = bytes.lastIndexOf(1);
    await writeFile(path, bytes.fill(0, end - 4000));
    await rm(join(folder, 'acknowledged'));
    const store = await openAt(folder);
    expect(store.recovered.entries?.length).toBe(0);
    await store.close();
  });

  it('of another format version is refused (G17)', async () => {
    const folder = await written(newFolder(), []);
    const path = join(folder, 'log-0000000001');
    const bytes = await readFile(path);
    const { crc32 } = await import('node:zlib');
    bytes[3] = 2;
    const length = bytes.readUInt32BE(16);
    bytes.writeUInt32BE(crc32(bytes.subarray(28, 28 + length), crc32(bytes.subarray(0, 24))), 24);
    await writeFile(path, bytes);
    await expect(openAt(folder)).rejects.toMatchObject({ reason: 'version' });
    await expect(openAt(folder)).rejects.toThrow('format version 2');
  });

  it.each([
    ['all segments', /^log/, 'missing'],
    ['the segment of the first entries', /^log-0+3$/, 'gap'],
    ['a segment in the middle', /^log-0+4$/, 'gap'],
    ['the last segment', /^log-0+5$/, 'missing'],
  ])('without %s is refused', async (_, pattern, reason) => {
    const folder = await written(newFolder(), history.slice(0, 4), { segmentBytes: 1 });
    const names = await readdir(folder);
    expect(names.filter((name) => /^log/.test(name))).toHaveLength(5);
    for (const name of names) if (pattern.test(name)) await rm(join(folder, name));
    await expect(openAt(folder)).rejects.toMatchObject({ reason });
  });
});

it('a batch of several records is recovered as a whole or not at all', async () => {
  const folder = newFolder();
  const segmentBytes = 8 << 20;
  const run = new Run(await openAt(folder, { segmentBytes }));
  const long = { type: 'command', command: new Uint8Array(1 << 20).fill(3) } as const;
  run.persist({ hardState: { currentTerm: 1, votedFor: 'a' } });
  await run.settled();
  run.persist({ entries: entriesOf(origin, [{ type: 'term', term: 1 }, long, long, long]) });
  await run.close();
  const path = join(folder, 'log-0000000001');
  const bytes = await readFile(path);
  const lastRecord = bytes.lastIndexOf('rxl');
  expect(lastRecord).toBeGreaterThan(2 << 20);
  const cut = newFolder();
  await mkdir(cut);
  await writeFile(join(cut, 'log-0000000001'), bytes.subarray(0, lastRecord));
  for (const [place, length] of [
    [folder, 4],
    [cut, 0],
    [cut, 0],
  ] as const) {
    const store = await openAt(place, { segmentBytes });
    await store.close();
    expect(store.recovered).toMatchObject({ currentTerm: 1, entries: { length } });
  }
});
