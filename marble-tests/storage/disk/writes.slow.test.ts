/** One write with one sync at a time, and an error ends the run. */
import type { FileHandle } from 'node:fs/promises';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import { storageAcceptance } from '../../../adapters/tools/testing/storage-acceptance.js';
import { Run } from '../../../adapters/tools/testing/storage-run.js';
import { clusterOf } from '../../../lib/cluster-config.js';
import { emptyEntries, entriesOf } from '../../../lib/entries.js';
import { origin } from '../../../lib/position.js';
import { command, newFolder, openAt, opened, optionsAt, whole, written } from './history.js';
import type { FileMethods } from './recorded-disk.js';
import { fileMethods } from './recorded-disk.js';

/** The suite throws on failure; vitest is set to require an assertion. */
const test = (name: string, body: () => void | Promise<void>) =>
  it(name, async () => expect(await body()).toBeUndefined());

describe.each([
  ['one segment', 64 << 20],
  ['a segment for each write', 1],
])('diskStore with %s', (_, segmentBytes) => {
  storageAcceptance(test, () => {
    const folder = newFolder();
    return { open: () => openAt(folder, { segmentBytes }) };
  });
});

afterEach(() => vi.restoreAllMocks());

type Write = FileMethods['write'];

/** Replaces the writes to files. */
async function onWrite(body: (write: Write) => Write): Promise<void> {
  const methods = await fileMethods();
  const replaced = body(methods.write);
  vi.spyOn(methods, 'write').mockImplementation(replaced);
}

describe('writes', () => {
  it('are one batch if they arrive during another write (J8)', async () => {
    const run = new Run(await openAt(newFolder(), { segmentBytes: 1 << 20 }));
    let calls = 0;
    await onWrite(
      (write) =>
        function (...args) {
          calls += 1;
          return write.apply(this, args);
        },
    );
    for (let term = 1; term <= 100; term += 1) {
      run.persist({ hardState: { currentTerm: term, votedFor: null } });
    }
    await run.settled();
    expect([calls, run.answers]).toEqual([2, [1, 100]]);
    await run.close();
  });

  it('allocate blocks for the next records, unless they are long', async () => {
    const run = new Run(await openAt(newFolder(), { segmentBytes: 1 << 20 }));
    const write = vi.spyOn(await fileMethods(), 'write');
    for (const [index, bytes] of [20_000, 100, 100].entries()) {
      const entry = { type: 'command', command: new Uint8Array(bytes).fill(1) } as const;
      run.persist({ entries: entriesOf({ term: 0, index }, [entry]) });
      await run.settled();
    }
    const records = write.mock.calls.filter(([, , , position]) => position !== 0);
    expect(records.map(([, , length]) => Number(length) >> 10)).toEqual([19, 16, 0]);
    // No bytes of the long record are left among the zeros.
    const padding = (records[1]?.[0] as Uint8Array).subarray(1024);
    expect(new Set(padding)).toEqual(new Set([0]));
    await run.close();
  });

  const failure = (code: string) => async () => {
    throw Object.assign(new Error(`${code}: write`), { code });
  };
  it.each<[string, Write, RegExp]>([
    ['the disk is full', failure('ENOSPC'), /make room .* start the node again/],
    ['too many files are open', failure('EMFILE'), /allow this process more .* start the node/],
    ['the disk fails', failure('EIO'), /check this disk, and start the node again/],
    [
      'only a part is written',
      async (bytes) => ({ bytesWritten: (bytes as Uint8Array).length - 1 }),
      /make room .* start the node again/,
    ],
  ])('end the run if %s: nothing more is acknowledged (G3, G4)', async (_, failing, text) => {
    const folder = newFolder();
    const run = new Run(await openAt(folder));
    run.persist({ hardState: { currentTerm: 1, votedFor: 'a' } });
    await run.settled();
    await onWrite(() => failing);
    run.persist({ hardState: { currentTerm: 2, votedFor: 'a' } });
    await run.settled();
    vi.restoreAllMocks();
    run.persist({ hardState: { currentTerm: 3, votedFor: 'a' } });
    expect([run.ending, run.answers]).toEqual(['failed', [1]]);
    expect(run.error).toMatchObject({ name: 'StoreError', reason: 'failed', location: folder });
    expect((run.error as Error).message).toMatch(text);
    await run.store.close();
    expect(await opened(folder)).toMatchObject({ hardState: { currentTerm: 1 } });
  });

  it('that do not fit the log end the run, and are not written', async () => {
    const data = Uint8Array.of(1);
    for (const write of [
      { entries: emptyEntries({ term: 3, index: 20 }) },
      { entries: emptyEntries({ term: 2, index: 10 }) },
      { entries: emptyEntries({ term: 1, index: 4 }) },
      { snapshot: { position: { term: 1, index: 3 }, config: clusterOf(['a']), data } },
    ]) {
      const folder = await written(newFolder());
      const run = new Run(await openAt(folder));
      run.persist(write);
      await run.settled();
      expect([run.ending, run.answers]).toEqual(['failed', []]);
      expect((run.error as Error).message).toContain('the write is invalid');
      await run.store.close();
      expect(await opened(folder)).toEqual(whole);
    }
  });

  it('of a value that can not be encoded end the run, with the cause', async () => {
    const encode = (): never => {
      throw new TypeError('no bytes for it');
    };
    const commands = { ...optionsAt('').commands, encode };
    const run = new Run(await openAt(newFolder(), { commands }));
    run.persist({ entries: entriesOf(origin, [{ type: 'term', term: 1 }, command(1)]) });
    await run.settled();
    expect((run.error as Error).message).toContain('the write is invalid: no bytes for it');
    await run.store.close();
  });

  it('that refer to a snapshot that was not written end the run', async () => {
    const store = await diskStore(optionsAt(newFolder()));
    const data = { digest: '0'.repeat(64), pieces: 1, bytes: 1 };
    const snapshot = { position: { term: 1, index: 1 }, config: clusterOf(['a']), data };
    const run = new Run(store as never);
    run.persist({ snapshot } as never);
    await run.settled();
    expect((run.error as Error).message).toContain('its snapshot was not written');
    await store.close();
  });
});

describe.each([
  ['within a segment', 8 << 20],
  ['at the start of a segment', 1],
])('a failed write %s', (_, segmentBytes) => {
  /** The disk takes this many more bytes of records. */
  const leaveRoom = (room: number): Promise<void> =>
    onWrite(
      (write) =>
        function (...args) {
          const [bytes, , length, position] = args as [Buffer, number, number, number];
          if (bytes.toString('latin1', 0, 3) !== 'rxl') return write.apply(this, args);
          const taken = Math.min(length, room);
          room -= taken;
          return write.call(this, bytes, 0, taken, position);
        },
    );

  async function failAfter(room: number, beforeFailure = (): unknown => null): Promise<string> {
    const folder = newFolder();
    const run = new Run(await openAt(folder, { segmentBytes }));
    run.persist({ entries: entriesOf(origin, [command(1)]) });
    await run.settled();
    await leaveRoom(room);
    beforeFailure();
    const long = { type: 'command', command: new Uint8Array(1 << 20).fill(1) } as const;
    run.persist({ entries: entriesOf({ term: 0, index: 1 }, [long, long, long]) });
    await run.settled();
    expect(run.answers).toEqual([1]);
    expect((run.error as Error).message).toContain('make room');
    await run.store.close();
    vi.restoreAllMocks();
    return folder;
  }

  async function reopened(folder: string): Promise<{ isCut: boolean; entries: unknown }> {
    const store = await diskStore({ ...optionsAt(folder), segmentBytes });
    await store.close();
    return { isCut: store.voteMarks.isCut, entries: store.recovered.entries?.length };
  }

  it.each([0, 10, 5000, 2_500_000])('is taken back after %i bytes', async (room) => {
    const folder = await failAfter(room);
    expect(await reopened(folder)).toEqual({ isCut: false, entries: 1 });
    expect(await reopened(folder)).toEqual({ isCut: false, entries: 1 });
  });

  it('is taken back at a start on a disk that is still full', async () => {
    const folder = await failAfter(0);
    await leaveRoom(40);
    await expect(reopened(folder)).rejects.toThrow('make room');
    vi.restoreAllMocks();
    expect(await reopened(folder)).toEqual({ isCut: false, entries: 1 });
  });

  it('counts as a cut tail if the disk refuses to take it back', async () => {
    const methods = await fileMethods();
    const { truncate } = methods;
    const folder = await failAfter(5000, () =>
      vi.spyOn(methods, 'truncate').mockImplementation(function (this: FileHandle, size) {
        return size === segmentBytes ? truncate.call(this, size) : Promise.reject(new Error('EIO'));
      }),
    );
    expect(await reopened(folder)).toEqual({ isCut: true, entries: 1 });
  });
});
