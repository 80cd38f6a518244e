/** A data folder with the note of an archive, in the hands of the releases and of each command. */
import { readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import {
  cleanUp,
  type Run,
  stopAll,
  temporaryFolder,
  until,
  untilReady,
} from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { baseline, current, releasesWithRelay, type Version } from './versions.js';

afterEach(cleanUp);

const alarm = 'has not found its earlier archive';

/** A stopped node of the version `writer` that has archived the key `color`. */
async function archivedNode(writer = current) {
  const root = temporaryFolder();
  const [data, archive] = [join(root, 'data'), join(root, 'archive')];
  const [address = ''] = await freeAddresses(1);
  const ask = (...args: string[]) => current.rxraft(...args, '--nodes', address);
  const start = async (version: Version, ...flags: string[]): Promise<Run> => {
    const own = ['--id', 'a', '--alone', '--data', data, '--listen', address];
    const run = version.start(['node', ...own, ...flags]);
    await untilReady([address]);
    return run;
  };
  /** Returns what the node has logged. A stop waits for the archive. */
  const runOnce = async (version = current, ...flags: string[]): Promise<string> => {
    const run = await start(version, '--archive', archive, ...flags);
    await ask('put', 'color', 'blue');
    const reached = /reaches revision [1-9]\d* \(up to date/;
    await until('the archive', async () => reached.test(await ask('status')));
    await stopAll([run]);
    return run.output;
  };
  expect(await runOnce(writer)).not.toContain(alarm);
  expect(readdirSync(data).join()).toContain('archived-');
  return { root, data, archive, address, ask, start, runOnce };
}

it('the baseline runs on the folder, recovers it, and keeps the note', async () => {
  const { data, archive, ask, start, runOnce } = await archivedNode();
  const run = await start(baseline);
  expect(await ask('get', 'color')).toContain('blue');
  await stopAll([run]);
  rmSync(archive, { recursive: true });
  expect(await runOnce()).toContain(alarm);

  await baseline.rxraft('recover', '--data', data, '--cluster', 'second', '--yes');
  await start(baseline, '--cluster', 'second');
  expect(await ask('get', 'color')).toContain('blue');
});

// The note has a checksum of the archive's path, so `formats/` can't have a sample of it.
it.each(releasesWithRelay)('misses the archive that $number has written', async (release) => {
  const { archive, runOnce } = await archivedNode(release);
  rmSync(archive, { recursive: true });
  expect(await runOnce()).toContain(alarm);
  if (release === baseline) expect(await runOnce(release)).toContain(alarm);
});

it('raises the alarm in the log, the status and the metrics of each start', async () => {
  const { root, archive, address, ask, start, runOnce } = await archivedNode();
  renameSync(archive, join(root, 'disk'));
  expect(await runOnce()).toContain(alarm);
  const run = await start(current, '--archive', archive);
  await run.waitForOutput(new RegExp(alarm));
  expect((await ask('status')).replace(/\s+/g, ' ')).toMatch(new RegExp(`^a ${alarm}.*, 1 gap`));
  const metrics = await (await fetch(`http://${address}/metrics`)).text();
  expect(metrics).toContain('\nrxraft_warning{kind="archive"} 1\n');
  expect(metrics).toContain('\nrxraft_archive_gaps 1\n');
});

it.each(['recover', 'restore'])('raises no alarm after %s', async (command) => {
  const { root, data, archive, runOnce } = await archivedNode();
  const flags = ['--data', data, '--cluster', 'second'];
  rmSync(archive, { recursive: true });
  if (command === 'recover') await current.rxraft('recover', ...flags, '--yes');
  else {
    renameSync(data, join(root, 'old'));
    await current.rxraft('restore', join(root, 'old'), ...flags, '--id', 'a');
  }
  expect(await runOnce(current, '--cluster', 'second')).not.toContain(alarm);
  expect(readdirSync(data).filter((name) => name.startsWith('archived-'))).toHaveLength(1);
});
