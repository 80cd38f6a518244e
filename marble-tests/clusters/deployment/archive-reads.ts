/** Reads an archive in each way, and compares the results with the model. */
import assert from 'node:assert/strict';
import type { Moment, Version } from '../../../adapters/data/archive/internal.js';
import { readVersions, withPast } from '../../../adapters/data/archive/internal.js';
import { isDamage, Replay } from '../../../adapters/data/archive/replay.js';
import type * as lazy from '../../../adapters/data/archive/source.js';
import { firstRevision } from '../../../adapters/data/store/engine/keyspace.js';
import { revisionAt } from '../../../adapters/data/store/internal.js';
import { Store } from '../../../adapters/data/store/store.js';
import type { PastModel } from './archive-model.js';
import { contentOf, digestOf } from './archive-model.js';

export interface KeptLog extends lazy.KeptLog {
  readonly ranges: readonly lazy.EntryRange[];
}

export interface Source extends lazy.Source {
  readonly logs: readonly KeptLog[];
}

/** Lists all ranges at once, which no reader does. */
export async function listed(source: lazy.Source): Promise<Source> {
  const logs: KeptLog[] = [];
  for (const log of source.logs) {
    const ranges: lazy.EntryRange[] = [];
    for (const group of log.groups) ranges.push(...(await group.list()));
    logs.push({ ...log, ranges: ranges.sort((a, b) => a.first - b.first) });
  }
  return { ...source, logs };
}

/** The revisions that a base and the ranges after it cover. */
export interface Part {
  readonly base: lazy.Base;
  readonly from: number;
  readonly to: number;
}

export function partsOf(logs: readonly KeptLog[]): Part[] {
  const ranges = logs.flatMap((log) => log.ranges).sort((a, b) => a.first - b.first);
  const bases = logs.flatMap((log) => log.bases).sort((a, b) => a.index - b.index);
  return bases.map((base) => {
    let end = base.index;
    for (const { first, last } of ranges) if (first <= end + 1) end = Math.max(end, last);
    return { base, from: revisionAt(base.index), to: revisionAt(end) };
  });
}

export function covers(parts: readonly Part[], first: number, last = first): boolean {
  return parts.some(({ from, to }) => from <= first && last <= to);
}

/** Compares each base of one node, and the state after each command. Counts the latter. */
export async function checkEachRevision(log: KeptLog, model: PastModel): Promise<number> {
  let count = 0;
  const parts = partsOf([log]);
  for (const [at, { base, from, to }] of parts.entries()) {
    const end = Math.min(to, parts[at + 1]?.from ?? to);
    const states: PastModel['states'] = [];
    const store = new Store();
    store.apply = (command, position) => {
      const applied = Store.prototype.apply.call(store, command, position);
      const revision = revisionAt(position.index, position.offset);
      states.push({ revision, content: contentOf(store) });
      return applied;
    };
    const replay = new Replay({ kind: 'archive', path: log.path, logs: [log] }, store, {});
    await replay.load(base);
    assert.equal(contentOf(store), model.at(from), `${base.path} differs from the model`);
    await replay.advance(end);
    const wanted = model.states.filter(({ revision }) => from < revision && revision <= end);
    assert.deepEqual(states, wanted, `the revisions after ${base.path} differ from the model`);
    count += states.length;
  }
  return count;
}

function refusalOf(error: unknown): string {
  if (!isDamage(error)) throw error;
  return error.message;
}

/** Resolves with null if the result is right, or with the reason why there is none. */
export function checkMoment(source: Source, model: PastModel, at: Moment): Promise<string | null> {
  const what = `${source.path} at ${JSON.stringify(at)}`;
  return withPast(source.path, { at }, ({ store, point }) => {
    assert.equal(contentOf(store), model.at(point.revision), `${what} differs from the model`);
    const last = model.writes.findLast(({ revision }) => revision <= point.revision);
    const next = model.writes.find(({ revision }) => revision > point.revision);
    assert.ok(point.time === null || point.time === last?.time, `${what} has a wrong time`);
    if ('revision' in at) {
      const isReached = point.revision <= at.revision && at.revision < (next?.revision ?? Infinity);
      assert.ok(isReached, `${what} gives revision ${point.revision}`);
      return Promise.resolve(null);
    }
    const parts = partsOf(source.logs);
    const later = model.writes.find(
      ({ revision, time }) => (time ?? 0) > at.time && covers(parts, revision - 1, revision),
    );
    assert.ok(point.revision < (later?.revision ?? Infinity), `${what} has a later write`);
    assert.ok(later === undefined || (next?.time ?? Infinity) > at.time, `${what} lacks a write`);
    return Promise.resolve(null);
  }).catch(refusalOf);
}

/** Versions may be missing only where a gap is reported. Resolves like `checkMoment`. */
export async function checkVersions(
  { path, logs }: Source,
  model: PastModel,
  key: string,
): Promise<string | null> {
  const found: Version[] = [];
  const end = await readVersions(path, key, {}, (each) => void found.push(each)).catch(refusalOf);
  const versions = model.versions.get(key) ?? [];
  const what = `the history of ${JSON.stringify(key)} in ${path}`;
  const start = partsOf(logs)[0]?.from ?? 0;
  let previous = start;
  const requireNoneBefore = (next: number): void => {
    const lost = versions.find(({ revision }) => previous < revision && revision < next);
    assert.ok(lost === undefined, `${what} lacks revision ${lost?.revision}`);
  };
  for (const version of found) {
    if (version.type === 'gap') {
      previous = Infinity;
      continue;
    }
    const { point, value, isFromBase } = version;
    if (point.revision === firstRevision) {
      const isKnown = value && versions.some((each) => each.value === digestOf(value));
      assert.ok(isKnown, `${what} begins with a wrong value`);
      continue;
    }
    const wanted = versions.findLast(({ revision }) => revision <= point.revision)?.value ?? null;
    assert.equal(value && digestOf(value), wanted, `${what} is wrong at ${point.revision}`);
    requireNoneBefore(point.revision);
    previous = isFromBase ? Math.max(start, point.revision) : point.revision;
  }
  if (typeof end === 'string') return end;
  requireNoneBefore(end.revision + 1);
  return null;
}
