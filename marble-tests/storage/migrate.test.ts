/** What `rxraft migrate` makes of each content of LevelDB. `releases/` has the real writers. */
import { readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { lastValueFrom, of } from 'rxjs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { LogPosition } from '../../lib/position.js';
import { levelErrorOf } from '../../adapters/tools/cli/migrate/database.js';
import { migrate } from '../../adapters/tools/cli/migrate/migrate.js';
import { crc32 } from '../../adapters/codec/checksum.js';
import { pack } from '../../adapters/codec/message-pack.js';
import { byteCodec } from '../../adapters/codec/values.js';
import { packBatch, RequestIds } from '../../adapters/node/replica/requests/command-log.js';
import { diskStore } from '../../adapters/storage/disk/disk-store.js';
import { openStore } from '../../adapters/storage/durable-store.js';
import { headKey, numberBytes, openHead } from '../../adapters/storage/records.js';
import { cleanUp, temporaryFolder } from '../clusters/processes/cluster.js';
import { sealLost } from './memory-backend.js';

type Bytes = Uint8Array;

interface Content {
  readonly snapshot?: Bytes;
  readonly commands?: readonly Bytes[];
  readonly lost?: LogPosition;
}

afterEach(async () => {
  vi.doUnmock('classic-level');
  await cleanUp();
});

const place = { cluster: 'test', node: 'a', commands: byteCodec, snapshots: byteCodec };
const hardState = { currentTerm: 3, votedFor: 'b' };
const config = { voters: ['a', 'b'], newVoters: [], nonVoters: [] };
const bytesOf = (value: unknown): Bytes => new Uint8Array(pack(value));
const key = Uint8Array.of(7);
const put = bytesOf([1, key, key, null]);
const firstSnapshot = bytesOf([1, key, bytesOf([])]);

function recoveredOf({ snapshot: data, commands = [] }: Content) {
  const prevPosition = data ? { term: 1, index: 5 } : { term: 0, index: 0 };
  const entries = {
    prevPosition,
    length: commands.length + 1,
    terms: [{ index: prevPosition.index + 1, term: 2 }],
    configs: [],
    commands: commands.length > 0 ? [undefined, ...commands] : null,
  };
  return { snapshot: data ? { position: prevPosition, config, data } : null, entries };
}

/** Writes a folder as `levelStore` did. */
async function levelFolder(content: Content = {}): Promise<string> {
  const folder = temporaryFolder();
  const database = new ClassicLevel<Bytes, Bytes>(folder, {
    keyEncoding: 'view',
    valueEncoding: 'view',
  });
  const store = await openStore(
    {
      get: (name) => database.get(name),
      iterator: (range) => database.iterator(range),
      async batch(operations) {
        await database.batch([...operations]);
        const number = numberBytes(openHead((await database.get(headKey)) ?? key, folder).batch);
        const checksum = numberBytes(crc32(number)).subarray(4);
        writeFileSync(join(folder, 'acknowledged'), Buffer.concat([number, checksum]));
      },
      close: () => database.close(),
      errorOf: (cause) => levelErrorOf(folder, cause),
    },
    { ...place, where: folder },
  );
  if (content.lost) await database.put(Buffer.from('lost'), sealLost(content.lost));
  const write = { type: 'persist', sequence: 1, hardState, ...recoveredOf(content) } as const;
  await lastValueFrom(of(write).pipe(store.storage));
  await store.close();
  return folder;
}

async function expectKept(folder: string, content: Content): Promise<void> {
  const store = await diskStore({ ...place, folder });
  await store.close();
  expect(store.recovered).toMatchObject({ ...hardState, ...recoveredOf(content) });
}

const fileOf = (folder: string, form: RegExp): string =>
  join(folder, readdirSync(folder).find((name) => form.test(name)) ?? '');

it.each<[string, Content]>([
  ['no snapshot and no commands', {}],
  ['the commands 1 and 2 of a loop', { commands: [bytesOf([1]), bytesOf([2])] }],
  ['the state 1', { snapshot: bytesOf(1) }],
  ['an empty state and an empty command', { snapshot: Uint8Array.of(), commands: [key.slice(1)] }],
  ['no MessagePack', { snapshot: Uint8Array.of(0xc1, 0), commands: [Uint8Array.of(0xc1)] }],
  ['one command like a key-value store', { commands: [put, bytesOf(['other'])] }],
  ['such a command, and another state', { snapshot: bytesOf({}), commands: [put] }],
  ['a snapshot of a replica of 0.1', { snapshot: firstSnapshot }],
  ['a state that begins like that', { snapshot: bytesOf([1, 2, 3]) }],
  ['a node that has caught up after a loss', { commands: [key], lost: { term: 2, index: 2 } }],
])('keeps each byte of a folder with %s', async (_, content) => {
  const folder = await levelFolder(content);
  expect(await migrate(folder)).toMatchObject({ kind: 'program', cluster: 'test', node: 'a' });
  expect(await migrate(folder)).toBeNull();
  await expectKept(folder, content);
  await expectKept(folder, content);
});

describe('the kind of a folder', () => {
  it('is asked for if the log fits a key-value store and a replica', async () => {
    const ids = new RequestIds();
    const items = [1, 2, 3].map((number) => ({ requestId: ids.idOf(number), command: key }));
    const content = { commands: [packBatch(items)] };
    const [folder, other] = [await levelFolder(content), await levelFolder(content)];
    await expect(migrate(folder)).rejects.toThrow('--kind program');
    await migrate(folder, 'program');
    await expectKept(folder, content);
    expect(await migrate(other, 'key-value')).toMatchObject({ kind: 'key-value' });
  });

  it('is corrected if a program has the very format of the key-value store', async () => {
    const content = { commands: [put] };
    const folder = await levelFolder(content);
    const original = join(folder, 'before-migration');
    const advice = `rxraft migrate --kind program --data ${original}`;
    expect(await migrate(folder)).toMatchObject({ kind: 'key-value' });
    await expect(diskStore({ ...place, folder })).rejects.toThrow(advice);
    await expect(migrate(folder, 'program')).rejects.toThrow(advice);
    await migrate(original, 'program');
    await expectKept(original, content);
  });

  it('is refused if the data does not fit it', async () => {
    const folder = await levelFolder({ commands: [key] });
    await expect(migrate(folder, 'key-value')).rejects.toThrow('leave out --kind');
  });
});

it.each<[string, (folder: string) => void, string]>([
  [
    'a cut log',
    (folder) => {
      const log = fileOf(folder, /\.log$/);
      truncateSync(log, statSync(log).size - 1);
    },
    'was acknowledged',
  ],
  ['no log', (folder) => rmSync(fileOf(folder, /\.log$/)), 'was acknowledged'],
  ['no manifest', (folder) => rmSync(fileOf(folder, /^MANIFEST/)), 'is missing'],
  ['a damaged manifest', (folder) => writeFileSync(fileOf(folder, /^MANIFEST/), 'x'), 'damaged'],
  [
    'no table of contents',
    (folder) => [/^CURRENT/, /^MANIFEST/].forEach((form) => rmSync(fileOf(folder, form))),
    'CURRENT of its database is missing',
  ],
])('refuses a database with %s, also the second time', async (_, harm, text) => {
  const folder = await levelFolder({ commands: [key] });
  harm(folder);
  await expect(migrate(folder)).rejects.toThrow(text);
  await expect(migrate(folder)).rejects.toThrow(text);
});

it.each([
  { term: 0, index: 0 },
  { term: 2, index: 3 },
])('refuses a node that has not caught up with its loss at %j', async (lost) => {
  const folder = await levelFolder({ commands: [key], lost });
  await expect(migrate(folder)).rejects.toThrow('has not caught up');
});

it('refuses a folder in use, and migrates it afterwards', async () => {
  const folder = await levelFolder();
  const database = new ClassicLevel(folder);
  await database.open();
  await expect(migrate(folder)).rejects.toMatchObject({ reason: 'locked' });
  await database.close();
  await migrate(folder);
  await expectKept(folder, {});
});

it('names the package that is missing', async () => {
  const folder = await levelFolder();
  vi.doMock('classic-level', () => Promise.reject(new Error('not installed')));
  await expect(migrate(folder)).rejects.toThrow('npm install classic-level');
});

describe('the kept bytes of a converted snapshot', () => {
  it('are refused if they are damaged', async () => {
    const folder = await levelFolder({ snapshot: firstSnapshot });
    await migrate(folder);
    const file = fileOf(folder, /\.raw$/);
    writeFileSync(file, readFileSync(file).reverse());
    await expect(diskStore({ ...place, folder })).rejects.toMatchObject({ reason: 'damaged' });
  });

  it('are deleted after a later snapshot', async () => {
    const folder = await levelFolder({ snapshot: firstSnapshot });
    await migrate(folder);
    const store = await diskStore({ ...place, folder });
    const snapshot = { position: { term: 2, index: 6 }, config, data: key };
    const write = { type: 'persist', sequence: 1, hardState, snapshot, entries: null } as const;
    await lastValueFrom(of(write).pipe(store.storage));
    await store.close();
    const next = await diskStore({ ...place, folder });
    await next.close();
    expect(next.recovered.snapshot).toEqual(snapshot);
    expect(readdirSync(folder).join()).not.toContain('.raw');
  });
});
