/** One write with one sync at a time, and an error ends the run. */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import { storageAcceptance } from '../../../adapters/testing/storage-acceptance.js';
import { Run } from '../../../adapters/testing/storage-run.js';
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
