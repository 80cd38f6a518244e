/** Reads the files that a real node has written. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { Moment, Write } from '../../../adapters/data/archive/internal.js';
import {
  readVersions,
  verifySource,
  withChanges,
  withPast,
} from '../../../adapters/data/archive/internal.js';
import type { StoreNodeOptions } from '../../../adapters/data/key-value/embedded.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { connect } from '../../../adapters/node/server/node-connection.js';
import { freeAddresses } from '../../free-addresses.js';

const root = fs.mkdtempSync(join(tmpdir(), 'rxraft-archive-'));
const [address = ''] = await freeAddresses(1);
const archive = join(root, 'archive');
const minute = (count: number) => Date.UTC(2027, 2, 1, 14, count);
const at = (count: number) => ({ time: minute(count) });
const textOf = (bytes?: Uint8Array | null) => bytes && Buffer.from(bytes).toString();
const place = { id: 'a', nodes: { a: address }, folder: join(root, 'data') };

/** One run of the node, in which it sets `k` to each minute, at that minute. */
async function run(
  minutes: number[],
  options: Partial<StoreNodeOptions> = {},
  endsWithSnapshot = false,
) {
  vi.setSystemTime(minute(minutes[0] ?? 0));
  const node = keyValueNode({
    ...place,
    archive: { folder: archive },
    onWarning: () => undefined,
    ...options,
  });
  await node.transaction({ operations: [{ put: 'started', value: '' }] });
  for (const each of minutes) {
    vi.setSystemTime(minute(each));
    await node.put('k', String(each));
  }
  if (endsWithSnapshot) {
    const connection = await connect(address, nodeProtocol(), { connectTimeoutMs: 10_000 });
    await connection.ask({ type: 'snapshot' });
    connection.close();
  }
  await node.stop();
  vi.useRealTimers();
}

function read(from: string, moment?: Moment, onWarning?: (text: string) => void) {
  return withPast(from, { at: moment, onWarning }, async ({ store }) =>
    textOf(store.get(Buffer.from('k'))),
  );
}

async function versionsIn(from: string, moment?: Moment) {
  const all: unknown[] = [];
  await readVersions(from, 'k', { at: moment }, (version) => {
    if (version.type === 'gap') all.push(version.isFault ? 'fault' : 'gap');
    else all.push(Number(textOf(version.value)));
  });
  return all;
}

/** Adds the values of `k` to `all`, so that a test also sees those before a failure. */
async function changesIn(from: string, since?: Moment, end?: Moment, all: number[] = []) {
  const onWrites = async (writes: readonly Write[]) => {
    all.push(...writes.flatMap(({ changes }) => changes.map(({ value }) => Number(textOf(value)))));
  };
  const reader = { isWanted: (key: string) => key === 'k', onWrites };
  return withChanges(from, { since, at: end }, reader, async () => all);
}

function filesIn(folder: string) {
  const names = fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort();
  return names.map((name) => join(folder, name)).filter((path) => fs.statSync(path).isFile());
}

/** A copy of the archive, its first base, and its file with the write of minute 20. */
function copy() {
  const folder = fs.mkdtempSync(join(root, 'copy-'));
  fs.cpSync(archive, folder, { recursive: true });
  const files = filesIn(folder);
  const ranges = files.filter((path) => path.includes('entries-'));
  const range = ranges.find((path) => Number(path.split('-').at(-1)) >= minute(20)) ?? '';
  return { folder, base: files[0] ?? '', range, other: ranges[0] ?? '' };
}

function flip(path: string) {
  const bytes = fs.readFileSync(path);
  bytes.writeUInt8(bytes.readUInt8(bytes.length - 33) ^ 1, bytes.length - 33);
  fs.writeFileSync(path, bytes);
}

beforeAll(async () => {
  await run([10, 12]);
  await run([20, 22]);
  await run([30, 32]);
  await run([40], { archive: undefined }, true);
  await run([50, 56, 52, 58]);
}, 60_000);

afterAll(() => fs.rmSync(root, { recursive: true }));

describe('an archive', () => {
  it.each([
    [10, '10'],
    [11, '10'],
    [19, '12'],
    [31, '30'],
    [57, '52'],
    [58, '58'],
  ])('has at minute %i the value %s', async (count, value) => {
    expect(await read(archive, at(count))).toBe(value);
  });

  it.each([
    [at(9), 'it is before the first write'],
    [at(35), 'there is a gap of revisions'],
    [at(59), 'later writes may be missing'],
    [{ revision: 1e9 }, 'it is after the end'],
  ])('refuses %o: %s', async (moment, reason) => {
    await expect(read(archive, moment)).rejects.toThrow(reason);
  });

  it('takes the first occurrence of a time if the clock went back, and warns', async () => {
    const warn = vi.fn();
    expect(await read(archive, at(53), warn)).toBe('50');
    expect(warn.mock.calls).toEqual([[expect.stringContaining('went back')]]);
  });

  it('lists the versions of a key, and the gap', async () => {
    expect(await versionsIn(archive)).toEqual([10, 12, 20, 22, 30, 32, 'gap', 40, 50, 56, 52, 58]);
    expect(await versionsIn(archive, at(21))).toEqual([10, 12, 20]);
  });

  it.each([
    [undefined, at(31), [10, 12, 20, 22, 30]],
    [at(9), at(11), [10]],
    [at(12), at(22), [20, 22]],
    [at(50), undefined, [56, 52, 58]],
  ])('has after %o up to %o the changes %j', async (since, end, values) => {
    expect(await changesIn(archive, since, end)).toEqual(values);
  });

  it('names a gap between two moments before any change, and the ways around it', async () => {
    const all: number[] = [];
    const error = String(await changesIn(archive, at(21), undefined, all).catch(String));
    const advice = /gap of revisions.*--at (\d+).*--since (\d+)/.exec(error) ?? [];
    const [before, after] = advice.slice(1).map((revision) => ({ revision: Number(revision) }));
    expect(all).toEqual([]);
    expect(await changesIn(archive, at(21), before)).toEqual([22, 30, 32]);
    expect(await changesIn(archive, after)).toEqual([50, 56, 52, 58]);
    await expect(changesIn(archive)).rejects.toThrow('gap of revisions');
    await expect(changesIn(archive, at(35))).rejects.toThrow('gap of revisions');
    await expect(changesIn(archive, at(50), at(59))).rejects.toThrow('later writes may be missing');
  });

  it('warns that the changes before its oldest base are missing', async () => {
    const { folder, base } = copy();
    fs.rmSync(base);
    const onWarning = vi.fn();
    const reader = { isWanted: () => false, onWrites: async () => undefined };
    await withChanges(folder, { onWarning }, reader, async () => undefined);
    expect(onWarning.mock.calls).toEqual([[expect.stringContaining('has no changes before')]]);
  });

  it('has the changes after a revision in the middle of a log entry', async () => {
    const folder = join(root, 'burst-archive');
    const node = keyValueNode({ ...place, folder: join(root, 'burst'), archive: { folder } });
    await node.transaction({ operations: [{ put: 'started', value: '' }] });
    await Promise.all(['1', '2', '3', '4', '5'].map((value) => node.put('k', value)));
    await node.stop();
    const moments: { revision: number }[] = [];
    await readVersions(folder, 'k', {}, (version) => {
      if (version.type === 'version') moments.push({ revision: version.point.revision });
    });
    const [, , third, fourth] = moments;
    expect(fourth?.revision).toBe(Number(third?.revision) + 1);
    expect(await changesIn(folder, third)).toEqual([4, 5]);
    expect(await changesIn(folder, third, fourth)).toEqual([4]);
  });

  it('has each version at its revision, and the one before just before it', async () => {
    const revisions: number[] = [];
    await readVersions(archive, 'k', { at: at(21) }, (version) => {
      if (version.type === 'version') revisions.push(version.point.revision);
    });
    const reached = await withPast(archive, { at: at(21) }, async ({ point }) => point);
    expect(reached).toEqual({ revision: revisions[2], ...at(20) });
    const moments = revisions.flatMap((revision) => [{ revision: revision - 1 }, { revision }]);
    const values = await Promise.all(moments.map((moment) => read(archive, moment)));
    expect(values).toEqual([undefined, '10', '10', '12', '12', '20']);
  });

  it('verifies with a gap that its node has named', async () => {
    expect(await verifySource(archive, {})).toMatchObject([
      {
        covered: [{ to: at(32) }, { to: at(58) }],
        gaps: [expect.stringContaining('gap of revisions')],
        faults: [],
      },
    ]);
  });

  it('verifies while its node deletes old files', async () => {
    const { folder, base, range } = copy();
    const onProgress = () => {
      for (const path of [base, dirname(range)]) fs.rmSync(path, { recursive: true, force: true });
    };
    expect(await verifySource(folder, { onProgress })).toMatchObject([{ faults: [] }]);
  });

  it('warns if only the clock of its node has dated a moment', async () => {
    const options = { folder: join(root, 'late'), archive: { folder: join(root, 'late-archive') } };
    await run([1], { ...options, archive: undefined }, true);
    vi.setSystemTime(minute(2));
    const idle = keyValueNode({ ...place, ...options });
    await idle.get('k');
    await idle.stop();
    await run([4], options);
    const warn = vi.fn();
    expect(await read(options.archive.folder, at(3), warn)).toBe('1');
    expect(warn.mock.calls).toEqual([[expect.stringContaining("its node's clock")]]);
  });

  it('lets only the user of its node read its files and folders', () => {
    const paths = filesIn(archive).flatMap((path) => [path, dirname(path), archive]);
    expect(new Set(paths.map((path) => fs.statSync(path).mode & 0o77))).toEqual(new Set([0]));
  });

  it('asks which node to read if one has run on a copy of the data', async () => {
    const { folder, base } = copy();
    const drill = join(root, 'drill');
    for (const [count, target] of [
      [60, folder],
      [61, drill],
    ] as const) {
      const data = join(root, `data-${count}`);
      fs.cpSync(place.folder, data, { recursive: true });
      await run([count], { folder: data, archive: { folder: target } });
    }
    fs.renameSync(dirname(base).replace(folder, drill), `${dirname(base)}2`);
    await expect(read(folder)).rejects.toThrow('different entries');
    expect(await read(dirname(base))).toBe('60');
  });

  it('asks which of two histories to read', async () => {
    const { folder, base } = copy();
    await run([5], { folder: join(root, 'other'), archive: { folder } });
    const history = dirname(dirname(base));
    await expect(read(folder)).rejects.toThrow(`${history} has revision`);
    await expect(read(folder)).rejects.toThrow('of the cluster rxraft');
    expect(await read(history)).toBe('58');
  });
});

describe.each<[string, (path: string, other: string) => void]>([
  ['missing', (path) => fs.rmSync(path)],
  ['empty', (path) => fs.truncateSync(path)],
  ['changed', flip],
  ['replaced', (path, other) => fs.copyFileSync(other, path)],
])('a file that is %s', (kind, harm) => {
  it('is named, and costs only the moments up to the next base', async () => {
    const { folder, range, other } = copy();
    harm(range, other);
    const name = kind === 'missing' ? 'is missing after' : basename(range);
    for (const count of [21, 31]) await expect(read(folder, at(count))).rejects.toThrow(name);
    expect([await read(folder, at(11)), await read(folder)]).toEqual(['10', '58']);
    expect((await verifySource(folder, {}))[0]?.faults).toEqual([expect.stringContaining(name)]);
    expect(await versionsIn(folder)).toEqual([10, 12, 'fault', 40, 50, 56, 52, 58]);
    await expect(changesIn(folder, undefined, at(31))).rejects.toThrow(name);
  });

  it('is named if it is a base', async () => {
    const { folder, base, other } = copy();
    harm(base, other);
    await expect(read(folder, at(21))).rejects.toThrow('base-');
    // The oldest base may have expired.
    const [list, text] = kind === 'missing' ? ['notes', 'still covers'] : ['faults', 'base-'];
    expect(await verifySource(folder, {})).toMatchObject([
      { notes: [], faults: [], [list]: [expect.stringContaining(text)] },
    ]);
  });

  it("is read from another node's folder", async () => {
    const { folder, base, range, other } = copy();
    fs.cpSync(dirname(base), `${dirname(base)}2`, { recursive: true });
    harm(range, other);
    harm(base.replace('/a/', '/a2/'), other);
    expect([await read(folder, at(21)), await read(folder, at(31))]).toEqual(['20', '30']);
  });
});

it.each([
  ['/backup', 'give a folder, as in'],
  [{ folder: archive, keepDays: 0 }, 'above 0'],
  [{ folder: archive, keepDays: '7' }, 'as a number'],
  [{ folder: archive, days: 7 }, 'not days'],
  [{ folder: 's3://shop' }, 'instead of a URL'],
  [{ folder: join(place.folder, 'archive') }, 'outside of the data folder'],
])('refuses the option %o', (option, text) => {
  expect(() => keyValueNode({ ...place, archive: option as never })).toThrow(text);
});
