/**
 * Gives each node of a workload an archive, and checks it at the end. Node `a` has a sound volume
 * and keeps everything. The volumes of the others fail, and `b` and `d` keep only a few seconds.
 */
import assert from 'node:assert/strict';
import { basename } from 'node:path';
import { noop } from 'rxjs';
import { folderName } from '../../../adapters/data/archive/files.js';
import { verifySource } from '../../../adapters/data/archive/internal.js';
import { openSource, openSources } from '../../../adapters/data/archive/open-source.js';
import type { ArchiveOptions } from '../../../adapters/data/archive/options.js';
import { dayMs } from '../../../adapters/data/archive/options.js';
import { revisionAt } from '../../../adapters/data/store/internal.js';
import type { PastModel } from './archive-model.js';
import { recordPast } from './archive-model.js';
import type { KeptLog, Source } from './archive-reads.js';
import {
  checkEachRevision,
  checkMoment,
  checkVersions,
  covers,
  listed,
  partsOf,
} from './archive-reads.js';
import { archivePath, volumeFaults } from './archive-volume.js';
import type { Cluster } from './cluster.js';
import { File, flipBit } from './disk.js';
import type { Process } from './system.js';

const soundId = 'a';
const prunes = (id: string): boolean => id === 'b' || id === 'd';
const damages = ['deleted', 'cut', 'flipped', 'swapped'] as const;

export class Archives {
  private readonly models: ReadonlyMap<string, PastModel>;
  private compared = 0;
  private hasFaults = true;

  constructor(
    private readonly cluster: Cluster,
    historyOf: (process: Process) => unknown,
  ) {
    this.models = recordPast(cluster.system, historyOf);
    this.disturb();
  }

  optionsOf(id: string): ArchiveOptions {
    const keepMs = prunes(id) ? this.cluster.random.between(2000, 8000) : Infinity;
    return { folder: archivePath, keepDays: keepMs / dayMs };
  }

  /** Stops all nodes, once their archives have caught up. */
  async check(): Promise<void> {
    const { cluster } = this;
    const { members, files } = cluster;
    this.hasFaults = false;
    files.volume.faults.clear();
    cluster.note('== the archive');
    const { status } = await cluster.elected();
    const history = folderName([...this.models.keys()].at(-1) ?? '');
    const index = status?.appliedIndex ?? 0;
    for (const { id } of members) {
      for (let round = 0; ; round += 1) {
        const read = () =>
          openSource(`${archivePath}/${history}/${id}`, noop)
            .then(listed)
            .catch(() => null);
        const end = partsOf((await cluster.run(read))?.logs ?? []).at(-1)?.to ?? 0;
        if (end >= revisionAt(index)) break;
        cluster.hold(round < 150, `(L) the archive of ${id} does not reach entry ${index}`);
        await cluster.wait(500);
      }
    }
    for (const each of members) cluster.end(each, 'stop');
    await cluster.ended(...members);
    for (const source of await cluster.run(() => openSources(archivePath, noop))) {
      await cluster.run(async () => this.checkHistory(await listed(source)));
    }
    const all = [...this.models.values()].flatMap(({ states }) => states).length;
    assert.ok(this.compared > all / 4, `the archives have ${this.compared} of ${all} revisions`);
  }

  private disturb(): void {
    const { cluster } = this;
    const { system, random, files } = cluster;
    system.after(system.operator, random.below(3000), () => {
      if (!this.hasFaults) return;
      this.disturb();
      const { id } = cluster.any();
      if (id === soundId) return;
      if (files.volume.faults.delete(id)) return cluster.note(`the archive of ${id} is sound`);
      const fault = random.oneOf(...volumeFaults, 'removed');
      cluster.note(`the archive of ${id} is ${fault}`);
      if (fault === 'removed') files.volume.remove(id);
      else files.volume.faults.set(id, fault);
    });
  }

  private async checkHistory(source: Source): Promise<void> {
    const [, model] =
      [...this.models].find(([name]) => folderName(name) === basename(source.path)) ?? [];
    assert.ok(model, `${source.path} is a second history without a fork`);
    // A history can end before a node has written its base.
    const logs = source.logs.filter(({ bases }) => bases.length > 0);
    for (const log of logs) {
      const count = await checkEachRevision(log, model);
      this.compared += count;
      await this.checkHoles(log, model);
    }
    if (logs.length === 0) return;
    for (const each of [source, await openSource(this.anyOf(logs).path, noop).then(listed)]) {
      await this.checkSamples(each, model);
    }
    const log = logs.find(({ path }) => basename(path) === soundId);
    if (log === undefined || log.ranges.length < 2) return;
    for (const damage of damages) await this.checkDamage(source, log, model, damage);
  }

  private async checkHoles(log: KeptLog, model: PastModel): Promise<void> {
    const { path, gaps, bases, ranges } = log;
    const id = basename(path);
    const parts = partsOf([log]);
    const isMember = this.cluster.members.some((each) => each.id === id);
    const isCurrent = isMember && model === [...this.models.values()].at(-1);
    const [report] = await verifySource(path, {});
    // Only the next run of a node finishes a deletion that its end has interrupted.
    if (prunes(id) && !isCurrent) return;
    assert.deepEqual(report?.faults, [], `${path}: ${report?.faults.join()}`);
    assert.equal(report?.gaps.length, gaps.length, `verify does not name each gap of ${path}`);
    const disks = [...model.disks.values()];
    // The loss of an earlier disk is a cause for a gap.
    const disk = disks.findLast((each) => each.id === id);
    const entries = [...new Set(disks.flatMap(({ indexes }) => [...indexes]))];
    for (const { first, last } of id === soundId ? gaps : []) {
      const lost = [...entries.filter((index) => first <= index && index < last), last];
      const hadAll = lost.every((index) => disk?.indexes.has(index));
      assert.ok(!hadAll, `${path} has a gap from ${first} to ${last} without a cause`);
    }
    const [start, end] = [bases[0]?.index ?? 0, ranges.at(-1)?.last ?? 0];
    const hole = entries
      .filter((index) => start < index && index <= end && !covers(parts, revisionAt(index)))
      .find((index) => !gaps.some(({ first, last }) => first <= index && index <= last));
    assert.ok(hole === undefined, `${path} lacks entry ${hole}, and names no gap`);
  }

  private async checkSamples(source: Source, model: PastModel): Promise<void> {
    const { random } = this.cluster;
    const parts = partsOf(source.logs);
    const { from, to } = this.anyOf(parts);
    const writes = Array.from({ length: 3 }, () => this.anyOf(model.writes));
    for (const revision of [from - 1, from, to, to + 1, ...writes.map((each) => each.revision)]) {
      const refusal = await checkMoment(source, model, { revision });
      const text = `${source.path} at ${revision}: ${refusal ?? 'no files lead there'}`;
      assert.equal(refusal === null, covers(parts, revision), text);
    }
    for (const write of writes) {
      const time = (write.time ?? 0) - random.below(2);
      const refusal = await checkMoment(source, model, { time });
      const at = model.writes.findIndex((each) => (each.time ?? 0) > time);
      const [last, next] = [model.writes[at - 1], model.writes[at]];
      const isCovered = last?.time && next && covers(parts, last.revision - 1, next.revision);
      assert.ok(refusal === null || !isCovered, `a covered time is refused: ${refusal}`);
    }
    assert.equal(await checkVersions(source, model, this.busyKey(model)), null);
  }

  /** Damages one file of a node. Each read must be right, or name what is wrong. */
  private async checkDamage(
    history: Source,
    log: KeptLog,
    model: PastModel,
    damage: (typeof damages)[number],
  ): Promise<void> {
    const { random, files } = this.cluster;
    const { root } = files.volume;
    files.volume.root = root.copy();
    // An archive without its last file is an earlier one. A base that no range needs is a spare.
    const { path, first, last } = this.anyOf(log.ranges.slice(0, -1));
    const base = log.bases.findLast(({ index }) => index < first);
    const isBase = random.chance(0.3) && (damage !== 'deleted' || base === log.bases[0]);
    const all = files.volume.files();
    const victim = all.find((each) => each.path === (isBase ? base?.path : path));
    assert.ok(victim);
    const { folder, name } = victim;
    const { bytes } = folder.get(name);
    const other = this.anyOf(all.filter((each) => each.name !== name));
    this.cluster.note(`${victim.path} is ${damage}`);
    if (damage === 'deleted') folder.files.delete(name);
    if (damage === 'flipped') flipBit(bytes, random.below(bytes.length), random.below(8));
    if (damage === 'swapped') folder.files.set(name, other.folder.get(other.name));
    if (damage === 'cut') {
      folder.files.set(name, new File(bytes.subarray(0, random.below(bytes.length))));
    }
    const namesIt = (text: string): boolean =>
      damage === 'deleted' ? /missing|not covered/.test(text) : text.includes(victim.path);
    const [report] = await verifySource(log.path, {});
    // The oldest base may have expired, if a later one is there.
    const isExpired = isBase && damage === 'deleted' && log.bases.length > 1;
    assert.ok(isExpired || report?.faults.some(namesIt), `verify passes a ${damage} file`);
    const revision = revisionAt(random.between(first, last));
    const time = model.writes.findLast((write) => write.revision <= revision)?.time ?? 0;
    for (const from of [log.path, history.path]) {
      const source = await openSource(from, noop).then(listed);
      const refusal = await checkMoment(source, model, { revision });
      assert.ok(refusal === null || namesIt(refusal), `a ${damage} file gives: ${refusal}`);
      await checkMoment(source, model, { time });
      await checkVersions(source, model, this.busyKey(model));
    }
    files.volume.root = root;
  }

  private anyOf<T>(values: readonly T[]): T {
    return this.cluster.random.pick(values) as T;
  }

  private busyKey({ versions }: PastModel): string {
    const keys = [...versions].filter(([, list]) => list.length > 2).map(([key]) => key);
    return this.cluster.random.pick(keys) ?? 'absent';
  }
}
