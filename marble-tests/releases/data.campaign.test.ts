/** The folders and backups of a killed cluster of each release open. */
import { cpSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { cleanUp, temporaryFolder, untilReady } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { expectOldKeys, putOldKeys } from './store-upgrade.js';
import { commandLine, current, releases, second } from './versions.js';
import { countDuring, expectCount, workloadsOf } from './workloads.js';

afterEach(cleanUp);

describe.each(releases)('of $number', async (release) => {
  it.each(await workloadsOf(release))(
    '$name is restarted after a crash, restored and recovered',
    async (workload) => {
      const cluster = await release.cluster(workload.program);
      const { addresses } = cluster;
      const isOldStore = workload.program === commandLine && release === second;
      if (isOldStore) await putOldKeys(addresses);
      const count = await countDuring(workload.connect(addresses), (moreWrites) => moreWrites());
      await expect.poll(workload.connect(addresses.slice(0, 1)).read).toBe(count);
      const backup = join(temporaryFolder(), 'backup');
      await release.rxraft('backup', backup, '--nodes', addresses.join());
      await cluster.stop('SIGKILL');
      const survivor = join(temporaryFolder(), 'data');
      cpSync(cluster.at(0).folder, survivor, {
        recursive: true,
        filter: (path) => !statSync(path).isSocket(),
      });

      await cluster.start([0, 1, 2], current.runs(workload.program));
      await expectCount(workload, addresses, count);
      if (isOldStore) await expectOldKeys(addresses);
      await cluster.stop('SIGKILL');

      expect(await current.rxraft('verify', backup)).toContain('complete');
      for (const instructions of [
        await current.rxraft('restore', backup, '--id', 'n0', '--data', temporaryFolder()),
        await release.rxraft('restore', backup, '--id', 'n0', '--data', temporaryFolder()),
        await current.rxraft('recover', '--data', survivor, '--yes'),
      ]) {
        const alone = await freeAddresses(1);
        const command = /rxraft (node .*--alone.*)/.exec(instructions)?.[1] ?? '';
        current.start(command.replace('HOST:PORT', alone.join()).split(' '), workload.program);
        await untilReady(alone);
        await expectCount(workload, alone, count);
        if (isOldStore) await expectOldKeys(alone);
      }
    },
  );
});
