/** The archive of a whole node, in virtual time and with scripted faults. */
import { noop } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import type { Moment } from '../../../adapters/data/archive/internal.js';
import { verifySource, withPast } from '../../../adapters/data/archive/internal.js';
import { openSource } from '../../../adapters/data/archive/open-source.js';
import { dayMs } from '../../../adapters/data/archive/options.js';
import type { KeyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { askNode } from '../../../adapters/node/server/ask-node.js';
import { allKeys } from '../../../adapters/data/store/keys.js';
import { keyOf } from '../../../adapters/data/store/record.js';
import { archivePath } from './archive-volume.js';
import type { Member, StartOptions } from './cluster.js';
import { Cluster } from './cluster.js';
import { flipBit, Folder, systemError } from './disk.js';
import { simulate } from './scenarios.js';
import { System } from './system.js';

vi.mock('../../../adapters/storage/disk/sqlite-file.js', () => import('./page-file.js'));

const yearMs = 365 * dayMs;

/** Its methods are about node `a`. Other nodes keep their archives for a week. */
class Story extends Cluster {
  readonly a = this.members[0] as Member;
  readonly volume = this.files.volume;
  keepMs = dayMs;
  hasArchive = true;
  archiveFolder = archivePath;
  override snapshotEntries = 10_000;

  get warnings(): string {
    return this.a.warnings.filter((text) => text.includes('archive')).join('\n');
  }

  get histories(): string[] {
    return this.volume.root.names().map((name) => `${archivePath}/${name}`);
  }

  async begin(): Promise<void> {
    for (const each of this.members) this.start(each);
    await this.elected();
    await this.wait(2500);
  }

  finish(how: 'stop' | 'kill' | 'power loss' = 'stop'): Promise<void> {
    this.end(this.a, how);
    return this.ended(this.a);
  }

  async put(key: string): Promise<{ revision: number }> {
    const node = this.a.handle as KeyValueNode<string, string>;
    const write = () => node.transaction({ operations: [{ put: key, value: '' }] });
    const result = await this.run(write, this.a.process);
    if (result.outcome === 'conflict') throw new Error('a conflict without a check');
    return { revision: result.revision };
  }

  /** Writes once in each second. */
  async work(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      await this.put('w');
      await this.wait(1000);
    }
  }

  snapshot(): Promise<void> {
    return this.ask({ type: 'snapshot' }, this.a);
  }

  async status() {
    const answer = await this.run(() => askNode(this.a.address, { type: 'status' }, 1000));
    if (answer instanceof Error) throw answer;
    if (answer.type !== 'status' || !answer.status.archive) throw new Error('no status');
    return { ...answer.status.archive, notice: answer.status.notice };
  }

  async hasAlarm(): Promise<boolean> {
    return /has not found its earlier archive/.test((await this.status()).notice ?? '');
  }

  keys(at?: Moment, from = archivePath): Promise<string> {
    return this.run(() =>
      withPast(from, { at }, ({ store }) =>
        Promise.resolve(Array.from(store.keys.scan(allKeys), keyOf).join('')),
      ),
    );
  }

  async holes(): Promise<string[]> {
    const reports = await this.run(() => verifySource(archivePath, {}));
    return reports.flatMap(({ gaps, faults }) => [...gaps, ...faults]);
  }

  async msOf(work: () => Promise<unknown>): Promise<number> {
    const begin = this.system.now;
    await work();
    return this.system.now - begin;
  }

  /** Does something before a later call of the volume. Resolves with false if none comes. */
  async atCall(count: number, act: () => void): Promise<boolean> {
    let left = count;
    const admit = (): Promise<void> => {
      left -= 1;
      if (left === 0) act();
      return Promise.resolve();
    };
    const undo = this.system.replace(this.volume, { admit });
    await this.wait(1200);
    undo();
    return left <= 0;
  }

  protected override launch(member: Member, options: StartOptions): KeyValueNode<string, string> {
    const keepDays = member === this.a ? this.keepMs / dayMs : 7;
    const archive = { folder: this.archiveFolder, keepDays };
    return keyValueNode({ ...options, ...(this.hasArchive && { archive }) });
  }
}

type Setup = Partial<Pick<Story, 'keepMs' | 'hasArchive'>> & { readonly nodes?: number };

async function tell(script: (story: Story) => Promise<void>, setup: Setup = {}): Promise<void> {
  const story = Object.assign(new Story(new System(1), setup.nodes ?? 1), setup);
  await simulate(story, 1, () => story.begin().then(() => script(story)));
}

describe('an archive', () => {
  it('gets a range in each second, and one before a snapshot shortens the log', () =>
    tell(async (story) => {
      const applied = '-12-3--45-6--7--8--';
      const log = '    --------------S----'.trim();
      const archive = '-----a-----b--c--d-';
      const ranges = (): number => story.volume.files(/entries/).length;
      const before = ranges() + 1;
      await story.put('0');
      await story.until('a copy ends', () => ranges() === before);
      const begin = story.system.now + 80;
      const contents: string[] = [];
      let drawn = '';
      await story.wait(80);
      for (const [frame, key] of Array.from(applied).entries()) {
        if (key !== '-') await story.put(key);
        if (log[frame] === 'S') await story.snapshot();
        await story.wait(Math.max(0, begin + ((frame + 1) * 1000) / 6 - story.system.now));
        const isNew = ranges() > before + contents.length;
        drawn += isNew ? 'abcdef'.charAt(contents.push(await story.keys()) - 1) : '-';
      }
      expect(drawn).toBe(archive);
      expect(contents).toEqual(['0123', '0123456', '01234567', '012345678']);
    }));

  it('has each write within 2 s', () =>
    tell(
      async (story) => {
        for (const key of 'abcdefg') {
          const at = await story.put(key);
          for (let step = 0; step < 5; step += 1) {
            await story.wait(390 - (await story.msOf(() => story.put('w'))));
          }
          expect(await story.keys(at, `${story.histories[0]}/a`)).toContain(key);
          expect((await story.status()).behindMs).toBeLessThan(2000);
        }
        expect(story.warnings).toBe('');
      },
      { nodes: 3 },
    ));

  it('has all writes after an orderly stop', () =>
    tell(async (story) => {
      await story.put('x');
      expect(await story.keys()).toBe('');
      await story.finish();
      expect([await story.keys(), story.warnings]).toEqual(['x', '']);
    }));

  it.each(['kill', 'power loss'] as const)('has no hole after a %s at each step', (how) =>
    tell(async (story) => {
      let count = 0;
      do {
        await story.begin();
        await story.snapshot();
        await story.put('x');
        count += 1;
      } while (await story.atCall(count, () => story.end(story.a, how)));
      expect(count).toBeGreaterThan(8);
      expect([await story.holes(), story.histories.length]).toEqual([[], 1]);
    }),
  );

  it.each(['before', 'during'])('has no gap if slow code blocks its node %s a snapshot', (when) =>
    tell(async (story) => {
      const { system } = story;
      const at = await story.put('x');
      await story.put('y');
      let calls = 0;
      // The first call of the next copy meets the slow code. Each call takes 50 ms.
      const admit = (): Promise<void> => {
        calls += 1;
        if (calls === 1) system.compute(when === 'before' ? 11_000 : 4000);
        return system.delay(50);
      };
      const undo = system.replace(story.volume, { admit });
      if (when === 'before') {
        await story.until('the copy begins', () => calls > 0);
        await story.wait(10_900);
      }
      await story.snapshot();
      await story.wait(5000);
      undo();
      expect(await story.holes()).toEqual([]);
      expect(await story.keys(at)).toBe('x');
    }),
  );

  it('gets a new base if its last file is damaged', () =>
    tell(async (story) => {
      await story.put('x');
      await story.finish();
      for (const { folder, name } of story.volume.files().slice(-1)) {
        flipBit(folder.get(name).bytes, 100);
      }
      await story.begin();
      await story.work(10);
      expect(story.warnings).toMatch(/^a will add a base.*damaged$/);
      expect(await story.keys()).toBe('wx');
    }));
});

describe.each([
  ['hanging', /writes of \d+ s ago that its archive lacks/],
  ['full', /can't write its archive.*ENOSPC/],
  ['unreachable', /can't write its archive.*EIO/],
] as const)('a folder that is %s', (fault, notice) => {
  it('delays no write, warns, shows in the status, and leaves a named gap', () =>
    tell(async (story) => {
      const before = await story.put('x');
      await story.wait(2000);
      story.volume.faults.set('a', fault);
      const lost = await story.put('y');
      for (let second = 0; second < 12; second += 1) {
        expect(await story.msOf(() => story.work(1))).toBeLessThan(1050);
      }
      expect(await story.msOf(() => story.snapshot())).toBeLessThan(500);
      const status = await story.status();
      expect(status.behindMs).toBeGreaterThan(12_000);
      expect(status.revision).toBeLessThan(lost.revision);
      expect(status.notice).toMatch(notice);
      expect(story.warnings.split('\n')).toEqual([expect.stringMatching(notice)]);
      story.volume.faults.clear();
      await story.wait(11_000);
      expect(await story.status()).toMatchObject({ behindMs: 0, gaps: 1 });
      expect((await story.status()).notice ?? '').not.toContain('archive');
      expect(story.warnings).toMatch(/has a gap.*writes its archive again/s);
      expect(await story.holes()).toEqual([expect.stringContaining('there is a gap')]);
      expect([await story.keys(before), await story.keys()]).toEqual(['x', 'wxy']);
      await expect(story.keys(lost)).rejects.toThrow('there is a gap');
    }));

  it('delays a stop by at most 3 s, and gets the writes at the next start', () =>
    tell(async (story) => {
      story.volume.faults.set('a', fault);
      await story.put('x');
      expect(await story.msOf(() => story.finish())).toBeLessThan(fault === 'hanging' ? 3300 : 300);
      expect(story.warnings).toContain('stops with writes that its archive lacks');
      story.volume.faults.clear();
      await story.begin();
      expect([await story.keys(), await story.holes()]).toEqual(['x', []]);
    }));
});

describe('a folder that is removed', () => {
  it('begins again also on an idle node, and counts as a gap for keepDays', () =>
    tell(
      async (story) => {
        await story.put('x');
        await story.snapshot();
        story.volume.root = new Folder();
        await story.wait(11_000);
        expect(story.warnings).toMatch(/has begun its archive again at revision \d+/);
        expect([await story.keys(), (await story.status()).gaps]).toEqual(['x', 1]);
        await story.wait(20_000);
        expect([(await story.status()).gaps, await story.hasAlarm()]).toEqual([0, true]);
      },
      { keepMs: 20_000 },
    ));

  it('has no hole, at whichever step of a copy that happens', () =>
    tell(async (story) => {
      let count = 0;
      do {
        await story.work(2);
        expect([count, await story.holes()]).toEqual([count, []]);
        await story.wait(1200);
        await story.put('x');
        count += 1;
      } while (await story.atCall(count, () => story.volume.remove('a')));
      expect(count).toBeGreaterThan(8);
    }));

  it('names the gap if it comes back, as after a new mount', () =>
    tell(async (story) => {
      const { root } = story.volume;
      story.volume.root = new Folder();
      await story.work(2);
      await story.snapshot();
      story.volume.root = root;
      await story.work(2);
      expect(await story.holes()).toEqual([expect.stringContaining('there is a gap')]);
    }));
});

describe('a disk that is not mounted', () => {
  // u: unmount; m: mount; r: restart; d: delete the mark; !: the status has the alarm
  it.each([
    ['at a start, and at each further one', '-(ur)-r-r', '-!!!!!'],
    ['until it is mounted for a start', '-(ur)-(mr)-r', '-!!---'],
    ['until it is mounted under the running node', '-(ur)-m-r', '-!!---'],
    ['until the operator accepts the loss', '-(ur)-d-r', '-!!---'],
    ['while the node runs, and after its restart', '-u-r-m', '-!!!!-'],
    ['again, beside the files of the first time', '-(ur)(mr)(ur)mu', '-!-!-!'],
  ])('raises the alarm %s', (_, steps, alarms) =>
    tell(async (story) => {
      const { volume } = story;
      const [disk, mountPoint] = [volume.root, new Folder()];
      let drawn = '';
      for (const frame of steps.match(/\(\w+\)|./g) ?? []) {
        if (frame.includes('r')) await story.finish();
        if (/[um]/.test(frame)) volume.root = frame.includes('u') ? mountPoint : disk;
        for (const { folder, name } of frame === 'd' ? volume.files(/begun-again$/) : []) {
          folder.files.delete(name);
        }
        if (frame.includes('r')) await story.begin();
        await story.work(2);
        const hasAlarm = await story.hasAlarm();
        expect((await story.status()).gaps).toBe(Number(hasAlarm));
        drawn += hasAlarm ? '!' : '-';
      }
      expect(drawn).toBe(alarms);
      expect([await story.keys(), await story.holes()]).toEqual(['w', []]);
    }),
  );

  it('warns once in each run, also of a further fault, and says when the alarm ends', () =>
    tell(async (story) => {
      const { root } = story.volume;
      await story.finish();
      story.volume.root = new Folder();
      await story.begin();
      expect(story.warnings).toMatch(/^a has found no base.*\na has not found.*begun-again$/);
      await story.finish();
      await story.begin();
      story.volume.faults.set('a', 'unreachable');
      await story.work(3);
      story.volume.faults.clear();
      await story.work(3);
      story.volume.root = root;
      await story.wait(11_000);
      const starts = story.warnings.split('\n').map((line) => line.split(' ', 4).join(' '));
      expect(starts).toEqual([
        'a has not found',
        "a can't write its",
        'a writes its archive',
        'a no longer reports',
      ]);
    }));

  it.each(['kill', 'power loss'] as const)('keeps the alarm after a %s at each step', (how) =>
    tell(async (story) => {
      await story.finish();
      for (let count = 1, hasEnded = true; hasEnded; count += 1) {
        story.volume.root = new Folder();
        story.start(story.a);
        await story.elected();
        hasEnded = await story.atCall(count, () => story.end(story.a, how));
        if (hasEnded) await story.ended(story.a).then(() => story.begin());
        expect([count, await story.hasAlarm(), hasEnded || count > 12]).toEqual([
          count,
          true,
          true,
        ]);
        await story.finish();
      }
    }),
  );

  it('raises no alarm for another archive folder, and then guards that one', () =>
    tell(async (story) => {
      await story.finish();
      story.archiveFolder = `${archivePath}/other`;
      await story.begin();
      expect([await story.hasAlarm(), story.warnings]).toEqual([false, '']);
      await story.finish();
      story.volume.root = new Folder();
      await story.begin();
      expect(await story.hasAlarm()).toBe(true);
    }));

  it('raises no alarm if the first base was never written', () =>
    tell(
      async (story) => {
        await story.finish();
        story.hasArchive = true;
        story.volume.faults.set('a', 'full');
        await story.begin();
        await story.finish();
        story.volume.faults.clear();
        await story.begin();
        expect(await story.hasAlarm()).toBe(false);
      },
      { hasArchive: false },
    ));

  it('archives the writes while the data folder refuses the note, and adds that later', () =>
    tell(async (story) => {
      const notes = () => story.a.folder.names().filter((name) => name.startsWith('archived-'));
      await story.finish();
      for (const name of notes()) story.a.folder.files.delete(name);
      const onCall: typeof story.files.onCall = ({ name }) => {
        if (name.startsWith('archived-')) throw systemError('ENOSPC');
      };
      const undo = story.system.replace(story.files, { onCall });
      await story.begin();
      await story.work(2);
      await story.put('x');
      await story.wait(2000);
      expect([await story.keys(), notes()]).toEqual(['wx', []]);
      undo();
      await story.wait(2000);
      expect([notes().length, await story.hasAlarm()]).toEqual([1, false]);
    }));
});

describe('retention', () => {
  const keepMs = 25_000;

  it('keeps the newest base before the window, and all files of other nodes', () =>
    tell(
      async (story) => {
        const first = await story.put('x');
        const others = story.volume.files(/\/b\//).map(({ path }) => path);
        await story.work(70);
        const own = `${story.histories[0]}/a`;
        const { logs } = await story.run(() => openSource(own, noop));
        const start = Date.now() - keepMs;
        expect(logs[0]?.bases.map(({ time }) => time <= start)).toEqual([true, false]);
        expect(await story.keys({ time: start }, own)).toBe('wx');
        await expect(story.keys(first, own)).rejects.toThrow('not covered');
        expect(story.volume.files().map(({ path }) => path)).toEqual(
          expect.arrayContaining(others),
        );
        expect([await story.keys(first), await story.holes()]).toEqual(['x', []]);
      },
      { keepMs, nodes: 2 },
    ));

  it('finishes a deletion that a kill has interrupted', () =>
    tell(
      async (story) => {
        await story.work(3);
        await story.until('the base is deleted', () => story.volume.files(/base-0+-/).length === 0);
        await story.finish('kill');
        const reports = () => story.run(() => verifySource(archivePath, {}));
        const notes = [expect.stringContaining('older files have expired')];
        expect(await reports()).toMatchObject([{ notes, gaps: [], faults: [] }]);
        expect(await story.keys()).toBe('w');
        await story.begin();
        await story.wait(5000);
        expect(await reports()).toMatchObject([{ notes: [], gaps: [], faults: [] }]);
      },
      { keepMs: 5000 },
    ));

  it.each([
    ['ahead', [1], false],
    ['back', [-1], false],
    ['ahead and back', [1, 0], false],
    ['back and ahead', [-1, 0], false],
    ['far back and half the way ahead', [-2, -1], false],
    ['back, and is right after a restart', [-1, 0], true],
  ])('keeps the window if the clock jumps %s', (_, years, restarts) =>
    tell(
      async (story) => {
        const writes = [await story.put('w')];
        for (let second = 0; second < 100; second += 1) {
          const offset = years[second / 10 - 1];
          if (offset !== undefined) story.system.clockOffsetMs = () => offset * yearMs;
          if (second === 20 && restarts) await story.finish().then(() => story.begin());
          writes.push(await story.put('w'));
          await story.wait(1000);
          if (second % 3 === 0) expect(await story.keys(writes.slice(-20)[0])).toBe('w');
        }
        await expect(story.keys(writes[25])).rejects.toThrow('not covered');
      },
      { keepMs },
    ),
  );
});

describe('a node on an old copy of its data folder', () => {
  it.each([
    ['in another term', false],
    ['in the same term', true],
  ])('writes a second history %s, and each folder continues its own', (_, restarts) =>
    tell(async (story) => {
      const { a } = story;
      const runOn = async (folder: Folder, key: string): Promise<void> => {
        await story.finish();
        a.folder = folder;
        await story.begin();
        await story.put(key);
      };
      await story.put('o');
      const [original, copy] = [a.folder, a.folder.copy()];
      await (restarts ? runOn(original, 'x') : story.put('x'));
      await runOn(copy, '1');
      await story.wait(2000);
      expect(story.warnings).toMatch(/^a archives to \S+\.2\/a, because its log differs.*$/);
      await runOn(original, 'y');
      await runOn(copy, '2');
      await story.finish();
      const [first, ...others] = story.histories;
      expect(others).toEqual([`${first}.2`]);
      expect(await story.keys(undefined, first)).toBe('oxy');
      expect(await story.keys(undefined, others[0])).toBe('12o');
      expect(await story.holes()).toEqual([]);
    }),
  );

  it('writes a second history if the copy is older than the whole archive', () =>
    tell(
      async (story) => {
        const copy = story.a.folder.copy();
        await story.work(10);
        await story.snapshot();
        await story.finish();
        story.hasArchive = true;
        await story.begin();
        await story.finish();
        story.a.folder = copy;
        await story.begin();
        await story.put('x');
        await story.finish();
        expect(await story.keys(undefined, `${story.histories[0]}.2`)).toBe('x');
      },
      { hasArchive: false },
    ));

  it.each(['an old copy', 'an empty folder'])('stays in the history of its cluster: %s', (kind) =>
    tell(
      async (story) => {
        const folder = kind === 'an old copy' ? story.a.folder.copy() : new Folder();
        await story.work(3);
        await story.finish();
        story.a.folder = folder;
        await story.begin();
        await story.put('x');
        await story.wait(2000);
        expect([story.histories.length, await story.holes(), story.warnings]).toEqual([1, [], '']);
        expect(await story.keys(undefined, `${story.histories[0]}/a`)).toBe('wx');
      },
      { nodes: 3 },
    ),
  );
});
