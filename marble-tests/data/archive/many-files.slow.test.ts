/** What readers visit in a long archive, and what they say about files that are gone. */
import fs from 'node:fs';
import promises from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, describe, expect, it, vi } from 'vitest';
import type { Moment } from '../../../adapters/data/archive/internal.js';
import { readVersions, verifySource, withPast } from '../../../adapters/data/archive/internal.js';
import { openSource } from '../../../adapters/data/archive/open-source.js';
import { RangeCursor } from '../../../adapters/data/archive/ranges.js';
import { revisionAt } from '../../../adapters/data/store/internal.js';
import type { Layout } from '../../../bench/archive/small-files.js';
import { timeAt, writeSmallFiles } from '../../../bench/archive/small-files.js';
import { sized } from '../../search.js';

const root = fs.mkdtempSync(join(tmpdir(), 'rxraft-many-files-'));
afterAll(() => fs.rmSync(root, { recursive: true }));

/** The subfolders by their paths, such as `h/a`. A group has five files. */
async function archiveOf(layouts: Record<string, Layout>) {
  const folder = fs.mkdtempSync(join(root, 'archive-'));
  for (const [path, layout] of Object.entries(layouts)) {
    await writeSmallFiles(join(folder, path), { filesPerGroup: 5, ...layout });
  }
  return folder;
}

function filesIn(folder: string) {
  const names = fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort();
  return names
    .filter((name) => /^(base-|\d{13})/.test(basename(name)))
    .map((name) => ({
      path: join(folder, name),
      index: Number(/\d{13}/.exec(basename(name))),
      isBase: name.includes('base-'),
    }));
}

const rangeAt = (folder: string, at: number) =>
  filesIn(folder).find(({ index, isBase }) => index === at && !isBase)?.path ?? '';

function read(from: string, at?: Moment, onWarning?: (text: string) => void) {
  return withPast(from, { at, onWarning }, async ({ store }) =>
    Number(Buffer.from(store.get(Buffer.from('k')) ?? []).toString()),
  );
}

/** Whether each command ends with the exit code 1. */
async function verdictsOn(from: string) {
  const reports = await verifySource(from, {});
  const verify =
    reports.some(({ faults }) => faults.length > 0) ||
    reports.every(({ covered }) => covered.length === 0);
  let history = false;
  await readVersions(from, 'k', {}, (version) => {
    if (version.type === 'gap' && version.isFault) history = true;
  }).catch((error: unknown) => {
    expect(error).toMatchObject({ name: 'ArchiveError' });
    history = true;
  });
  return { verify, history };
}

/** The first index of each group that is listed, and of each range that is read. */
async function visitsOf(work: () => Promise<unknown>) {
  const spies = [vi.spyOn(promises, 'readdir'), vi.spyOn(fs, 'readFileSync')];
  syncBuiltinESMExports();
  try {
    await work();
    const paths = spies.flatMap(({ mock }) => mock.calls.map(([path]) => path as string));
    return paths.flatMap((path) => /\d{13}/.exec(basename(path)) ?? []).map(Number);
  } finally {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  }
}

describe('a long archive', async () => {
  const node = { last: 200, bases: [52, 102, 182] };
  const folder = await archiveOf({ 'h/a': node, 'h/b': node, 'old/a': node });
  const history = join(folder, 'h');

  it.each<[string, () => Promise<unknown>, number]>([
    ['the newest data', () => expect(read(history)).resolves.toBe(200), 181],
    [
      'a revision',
      () => expect(read(history, { revision: revisionAt(110) })).resolves.toBe(110),
      101,
    ],
    ['the list of histories', () => expect(read(folder)).rejects.toThrow('several'), 196],
  ])('has %s without a visit to older groups', async (_, work, oldest) => {
    expect(Math.min(...(await visitsOf(work)))).toBe(oldest);
  });

  it('has a time, for which it opens no older file', async () => {
    const at = { time: timeAt(190) };
    const visits = await visitsOf(() => expect(read(history, at)).resolves.toBe(190));
    expect(visits.filter((index) => index < 181 && index % 5 !== 1)).toEqual([]);
  });

  it('has its first versions before the later groups are listed', async () => {
    const stop = () => Promise.reject(new Error('enough'));
    const visits = await visitsOf(() => readVersions(history, 'k', {}, stop).catch(String));
    expect(visits.filter((index) => index > 10 && index < 181)).toEqual([]);
  });

  it.each([1, 2])('is verified in linear steps if it has one of %i files', async (step) => {
    const counts: number[] = [];
    for (const last of [100, 1000]) {
      const bases = Array.from({ length: last / 50 }, (_, day) => 50 * day + 2);
      const from = await archiveOf({ 'h/a': { last, bases } });
      for (const { path, index } of filesIn(from)) if (index % step !== 0) fs.rmSync(path);
      counts.push((await visitsOf(() => verifySource(from, {}))).length);
    }
    expect(counts[1]).toBeLessThan(12 * (counts[0] ?? 0));
  });

  it('names 100 faults, and counts the others', async () => {
    const from = await archiveOf({ 'h/a': { last: 301 } });
    for (const { path, index } of filesIn(from).slice(1)) {
      if (index % 2 === 0) fs.rmSync(path);
      else fs.truncateSync(path);
    }
    const [report] = await verifySource(from, {});
    expect(report?.faults.slice(99)).toEqual([expect.stringContaining('entries-'), 'and 201 more']);
  });

  it('names the newest 100 parts that it covers', async () => {
    const bases = Array.from({ length: 105 }, (_, at) => at + 1);
    const from = await archiveOf({ 'h/a': { last: 105, bases } });
    for (const { path, isBase } of filesIn(from)) if (!isBase) fs.rmSync(path);
    const [report] = await verifySource(from, {});
    expect([report?.covered.length, report?.notes]).toEqual([100, ['it covers 6 older parts']]);
  });

  it('warns of 100 files for which another node stands in', async () => {
    const from = await archiveOf({ 'h/a': { last: 150 }, 'h/b': { last: 150 } });
    for (const { path, index, isBase } of filesIn(from)) {
      if (!isBase && path.includes(index % 2 === 0 ? '/a/' : '/b/')) fs.truncateSync(path);
    }
    const warnings: string[] = [];
    expect(await read(from, undefined, (text) => warnings.push(text))).toBe(150);
    expect(warnings.slice(100)).toEqual([expect.stringContaining('More files are damaged')]);
  });

  it('has a cursor that also goes back, as a replay does for an older base', async () => {
    const [cursor] = (await openSource(history, String)).logs.map((log) => new RangeCursor(log));
    for (const index of [20, 40, 3]) expect((await cursor?.rangeWith(index))?.first).toBe(index);
  });

  it('ends before an empty group', async () => {
    const from = await archiveOf({ 'h/a': { last: 10 } });
    fs.mkdirSync(join(from, 'h/a/entries-0000000000011'));
    expect(await read(from)).toBe(10);
  });

  it.each([[[]], [[23]]])('ends in an earlier group if its node began again: %j', async (bases) => {
    const from = await archiveOf({ 'h/a': { last: 18 } });
    fs.rmSync(rangeAt(from, 9));
    await writeSmallFiles(join(from, 'h/a'), { from: 7, backlog: 11, last: 30, bases });
    expect(await read(from)).toBe(30);
    expect(await verdictsOn(from)).toEqual({ verify: false, history: false });
  });
});

/**
 * Each character is a log entry, from 0 on. `-`: its range; `.`: no file; `B`: its range and a base
 * after it; `b`: only the base; `x`: a damaged range. The groups begin at 1, 6, 11 and 16.
 */
async function drawn(diagrams: Record<string, string>) {
  const folder = await archiveOf({});
  for (const [path, diagram] of Object.entries(diagrams)) {
    const bases = Array.from(diagram.matchAll(/b/gi), ({ index }) => index);
    const layout = { last: diagram.length - 1, bases, filesPerGroup: 5 };
    await writeSmallFiles(join(folder, path), layout);
    for (const file of filesIn(join(folder, path))) {
      const mark = diagram.charAt(file.index);
      if (!(file.isBase ? 'bB' : '-Bx').includes(mark)) fs.rmSync(file.path);
      else if (mark === 'x') fs.truncateSync(file.path);
    }
  }
  return folder;
}

describe('files that are gone', () => {
  it.each<[string, string, string?]>([
    ['entries before the oldest base', '.------B-----B---'],
    ['the oldest files of a group', '...----B-----B---'],
    ['holes before the oldest base', '..-..-.B-----B---'],
    ['an empty group', '........--B--B---'],
    ['a base that outlives its first entries', '.......b.----B---'],
    ['a lost node that ends early', '..........--B----', 'b--B--'],
    ['a lost node without a base', '.......B-----B---', '...---'],
    ['a lost node with only empty groups', '.......B-----B---', '......'],
  ])('are only a note if their age can explain that: %s', async (_, a, c) => {
    const folder = await drawn({ 'h/a': a, ...(c && { 'h/c': c }) });
    expect(await verdictsOn(folder)).toEqual({ verify: false, history: false });
    const notes = (await verifySource(folder, {})).at(-1)?.notes;
    expect(notes).toEqual([expect.stringMatching(/expired/)]);
    expect(await read(folder)).toBe(16);
  });

  it('leave a note with the range that is still covered', async () => {
    const [report] = await verifySource(await drawn({ 'h/a': '...----B-----B---' }), {});
    const range = `covers revision ${revisionAt(7)} .* to revision ${revisionAt(16)} `;
    expect(report?.notes).toEqual([expect.stringMatching(range)]);
  });

  it.each<[string, string, string?]>([
    ['a file after a base', '...----B--.--B---'],
    ['the first file after a base', '...----B.----B---'],
    ['the first file of an archive', 'b.-----B-----B---'],
    ['the first file of a group that begins at the base', '.....b.------B---'],
    ['the first files after the only base', '.......b.--------'],
    ['all entries between two bases', 'b......b'],
    ['a damaged file', '...----B--x--B---'],
    ['all bases', '.----------------'],
    ['a file that a lost node does not replace', '.......B--.--B---', 'b--B--'],
    ['the base of the node that reaches furthest', 'b----', '.......---'],
  ])('are damage: %s', async (_, a, c) => {
    const folder = await drawn({ 'h/a': a, ...(c && { 'h/c': c }) });
    expect(await verdictsOn(folder)).toEqual({ verify: true, history: true });
  });

  it.each([
    ['note', '...---', '.......B---'],
    ['fault', '.......---', 'b----'],
  ])('are a %s if a history has no base: %s beside %s', async (kind, first, second) => {
    const [report] = await verifySource(await drawn({ 'g/a': first, 'h/a': second }), {});
    const text = kind === 'note' ? '/h has revision' : 'base-… before it is missing';
    expect(report).toMatchObject({
      notes: [],
      faults: [],
      [`${kind}s`]: [expect.stringContaining(text)],
    });
  });

  it('are damage if they are the whole group after the first base', async () => {
    const folder = await drawn({ 'h/a': 'b------B---' });
    fs.rmSync(dirname(rangeAt(folder, 1)), { recursive: true });
    expect(await verdictsOn(folder)).toEqual({ verify: true, history: true });
  });

  it('hide no damaged file or broken chain before the oldest base', async () => {
    const folder = await drawn({ 'h/a': '.x-------B---' });
    const other = await archiveOf({ 'h/a': { from: 3, last: 4 } });
    fs.copyFileSync(rangeAt(other, 4), rangeAt(folder, 4));
    expect((await verifySource(folder, {}))[0]?.faults).toEqual([
      expect.stringContaining('damaged'),
      expect.stringContaining('does not continue'),
    ]);
  });

  it('mean the same to history and verify, and are no damage if only their age removed them', async () => {
    const node = fc.record({
      last: fc.integer({ min: 2, max: 24 }),
      bases: fc.uniqueArray(fc.integer({ min: 1, max: 24 }), { maxLength: 3 }),
      expiredBelow: fc.nat(20),
    });
    const losses = fc.array(fc.nat(), { maxLength: 3 });
    const nodes = fc.array(node, { minLength: 1, maxLength: 3 });
    const property = fc.property(nodes, losses, fc.boolean(), async (all, lost, isBucket) => {
      const folder = await archiveOf(Object.fromEntries(all.map((each, at) => [`h/${at}`, each])));
      const remove = (path: string) => {
        fs.rmSync(path, { force: true });
        const group = dirname(path);
        const isEmpty = fs.existsSync(group) && fs.readdirSync(group).length === 0;
        if (isBucket && isEmpty && group.includes('entries-')) fs.rmdirSync(group);
      };
      for (const [at, { expiredBelow }] of all.entries()) {
        for (const { path, index } of filesIn(join(folder, `h/${at}`))) {
          if (index < expiredBelow) remove(path);
        }
      }
      const files = filesIn(folder);
      fc.pre(files.length > lost.length);
      const newestBase = Math.max(...files.map(({ index, isBase }) => (isBase ? index : -1)));
      if (all.every(({ expiredBelow }) => expiredBelow <= newestBase)) {
        expect(await verdictsOn(folder)).toEqual({ verify: false, history: false });
      }
      for (const at of lost) remove(files[at % files.length]?.path ?? '');
      const { verify, history } = await verdictsOn(folder);
      // Only `verify` fails for a file that another node has too.
      expect(history).toBe(all.length === 1 ? verify : history && verify);
    });
    await fc.assert(property, { numRuns: sized({ gate: 150, campaign: 1000 }) });
  });
});
