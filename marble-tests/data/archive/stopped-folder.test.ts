/** The folder of a stopped node as a source of past data. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { lastValueFrom, of } from 'rxjs';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { ArchiveError } from '../../../adapters/data/archive/source.js';
import { openStoppedFolder } from '../../../adapters/data/archive/stopped-folder.js';
import { writeSnapshot } from '../../../adapters/codec/snapshot-store.js';
import { byteCodec } from '../../../adapters/codec/values.js';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import { clusterOf } from '../../../lib/cluster-config.js';

let folder: string;

beforeEach(() => {
  folder = fs.mkdtempSync(join(tmpdir(), 'rxraft-'));
  return () => fs.rmSync(folder, { recursive: true });
});

const openStore = () => diskStore({ folder, cluster: 'shop', node: 'a', commands: byteCodec });
const fileOf = (start: string) =>
  join(folder, fs.readdirSync(folder).find((name) => name.startsWith(start)) ?? '');

/** The first word has the voters of a snapshot at 10. Each other has voters, or is a command. */
async function write(log: string, committed: number): Promise<void> {
  const [voters = '', ...words] = log.split(' ');
  const store = await openStore();
  const position = { term: 1, index: 10 };
  const data = await writeSnapshot([Uint8Array.of(1, 2, 3)], store.snapshots);
  const entries = {
    prevPosition: position,
    length: words.length,
    terms: [],
    configs: words.flatMap((word, at) =>
      word === '.' ? [] : [{ index: 11 + at, config: clusterOf(word.split('')) }],
    ),
    commands: words.map((word) => (word === '.' ? Uint8Array.of(7) : undefined)),
  };
  const snapshot = { position, config: clusterOf(voters.split('')), data };
  const hardState = { currentTerm: 1, votedFor: null };
  const persist = { type: 'persist', sequence: 1, hardState, entries, snapshot } as const;
  await lastValueFrom(of(persist).pipe(store.storage));
  store.noteCommitted?.(committed);
  // As a replica does. Otherwise these made-up bytes would show a folder of the bare operator.
  await store.saveIdentity();
  await store.close();
}

async function read(takesAll = false) {
  const warnings: string[] = [];
  const indexes: number[] = [];
  const pieces: Uint8Array[] = [];
  const { logs } = await openStoppedFolder(folder, (text) => warnings.push(text), takesAll);
  const bases = logs.flatMap((log) => log.bases);
  for (const base of bases)
    for await (const piece of (await base.open()).pieces) pieces.push(piece);
  const lists = await Promise.all(logs.flatMap(({ groups }) => groups.map((each) => each.list())));
  for (const range of lists.flat()) {
    for await (const { position } of (await range.open()).entries) indexes.push(position.index);
  }
  return { bases, pieces, indexes, warnings };
}

it.each([
  ['abc . . .', 13, [11, 12, 13]],
  ['abc . . .', 12, [11, 12]],
  ['abc . . .', 0, []],
  ['a . . .', 0, [11, 12, 13]],
  ['b . . .', 11, [11]],
  ['a . ab .', 11, [11]],
  ['ab . a .', 11, [11]],
  ['ab . a .', 12, [11, 12, 13]],
])(
  'reads only committed entries, or all of a sole voter, and warns of the rest: "%s", %i, %j',
  async (log, stored, expected) => {
    await write(log, stored);
    const { indexes, warnings } = await read();
    expect(indexes).toEqual(expected);
    const leftOut: unknown = expect.stringContaining(`entries ${11 + expected.length} to 13`);
    expect(warnings).toEqual(expected.length === 3 ? [] : [leftOut]);
  },
);

it('gives a restore the entries that the leader may have acknowledged', async () => {
  await write('abc . . .', 11);
  expect(await read(true)).toMatchObject({ indexes: [11, 12, 13], warnings: [] });
});

it('changes nothing, even after a crash', async () => {
  await write('a . .', 12);
  fs.appendFileSync(fileOf('log-'), 'torn');
  for (const name of ['lock-0123456789abcdef', 'snapshot-00.part']) {
    fs.writeFileSync(join(folder, name), '');
  }
  const paths = ['.', ...fs.readdirSync(folder)].map((name) => join(folder, name));
  for (const path of paths) fs.utimesSync(path, 5, 5);
  expect((await read()).indexes).toEqual([11, 12]);
  expect(paths.filter((path) => fs.statSync(path).mtimeMs !== 5000)).toEqual([]);
});

it.each([
  [5.25, 5250],
  [5, 6000],
])('a snapshot whose file is of second %d has no write after %i ms', async (mtime, time) => {
  await write('a .', 11);
  fs.utimesSync(fileOf('snapshot-'), mtime, mtime);
  expect((await read()).bases).toMatchObject([{ index: 10, time }]);
});

it('begins with the empty state if there is no snapshot', async () => {
  await (await openStore()).close();
  expect(await read()).toMatchObject({ bases: [{ index: 0, time: Infinity }], indexes: [] });
});

it('refuses the folder of a running node', async () => {
  const store = await openStore();
  onTestFinished(() => store.close());
  await expect(read()).rejects.toThrow('its node is running');
});

it.each([
  ['snapshot-', 'missing', (path: string) => fs.rmSync(path)],
  ['snapshot-', 'damaged', (path: string) => fs.writeFileSync(path, 'x', { flag: 'r+' })],
  ['log-', 'cut', (path: string) => fs.truncateSync(path, 150)],
])(
  'names a file %s… that is %s, and does not advise to empty the folder',
  async (name, _, harm) => {
    await write('a . .', 12);
    const path = fileOf(name);
    harm(path);
    await expect(read()).rejects.toThrow(ArchiveError);
    await expect(read()).rejects.toThrow(path);
    await expect(read()).rejects.toThrow(/an archive or a backup$/);
  },
);

it('names the command that converts a folder of LevelDB', async () => {
  fs.writeFileSync(join(folder, 'CURRENT'), '');
  await expect(read()).rejects.toThrow('rxraft migrate');
});
