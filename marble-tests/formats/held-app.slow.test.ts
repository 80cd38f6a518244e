/**
 * What apps store since 0.5: triggers, the names of secret tables, and the hold of a restore. Each
 * version has a file `held-app.json`, with the rules of `formats.slow.test.ts`.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, table, triggerState } from '../../adapters/data/app/index.js';
import { startApp } from '../../adapters/data/app/node.js';
import { withHold } from '../../adapters/data/app/data/work.js';
import { receiveBackup, withBackup } from '../../adapters/node/server/backup.js';
import { writeNewCluster } from '../../adapters/node/server/new-cluster.js';
import { cleanUp, temporaryFolder } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import type { Data } from './records.js';
import { checkBackup, checkFolder, recordData, Records, releasesWithout } from './records.js';
import type { Sample } from './samples.js';
import { optionsOf } from './samples.js';

afterEach(cleanUp);

/** Only the program that makes the data says that `cards` is secret. */
function tillOf(mails: string[], cards: { secret?: true } = {}) {
  const { app, command, task, trigger } = defineApp({
    user: z.string(),
    tables: { sales: table(z.int()), totals: table(z.int()), cards: table(z.string(), cards) },
  });
  return app({
    sell: command.internal(z.string(), ({ db, schedule }, word) => {
      db.sales.set(word, word.length);
      db.cards.set(word, 'a number');
      schedule({ key: word, afterMs: word === 'water' ? 3_600_000 : 0 }, 'mail', word);
    }),
    mail: task(z.string(), async (_, word) => void mails.push(word)),
    revenue: trigger(
      'sales',
      ({ db }, { before = 0, after = 0 }) =>
        db.totals.set('all', (db.totals.get('all') ?? 0) + after - before),
      { existing: true },
    ),
  });
}

const heldTill: Sample = (...place) => {
  const [, address] = place;
  const mails: string[] = [];
  const audit = join(temporaryFolder(), 'audit');
  const onWarning = vi.fn();
  const node = startApp(tillOf(mails), { ...optionsOf(...place), audit, onWarning });
  const revenue = () => node.read((db) => [db.totals.get('all'), triggerState(db, 'revenue')]);
  return {
    write: (word) => node.command.sell(word),
    async check() {
      await node.command.sell('coffee');
      const sum = 'waterteamilkcoffee'.length;
      expect(await revenue()).toEqual([sum, { isComplete: true, hasMissed: false }]);

      for (const key of ['sales/tea', 'cards/tea']) await fetch(`http://${address}/kv/${key}`);
      await expect.poll(() => readFileSync(audit, 'utf8')).toContain('cards/');
      expect(readFileSync(audit, 'utf8')).not.toContain('sales/');

      expect([String(onWarning.mock.calls), mails]).toEqual([expect.stringMatching(/hold/), []]);
      const body = JSON.stringify({ type: 'resume' });
      await fetch(`http://${address}/app`, { method: 'POST', body });
      await expect.poll(() => mails).toEqual(expect.arrayContaining(['coffee', 'milk', 'tea']));
    },
    stop: () => node.stop(),
  };
};

async function record(): Promise<Data> {
  const [address = ''] = await freeAddresses(1);
  const first = startApp(
    tillOf([], { secret: true }),
    optionsOf(temporaryFolder(), address, 'first'),
  );
  await first.command.sell('water');
  const backup = join(temporaryFolder(), 'backup');
  await receiveBackup(address, backup, 20_000);
  await first.stop();
  const restore = (folder: string) =>
    withBackup(backup, ({ head, pieces }) => {
      const cluster = { folder, cluster: 'formats', id: 'a', source: head };
      return writeNewCluster({ ...cluster, pieces: withHold(pieces, true) });
    });
  return recordData(heldTill, temporaryFolder(), restore);
}

const records = new Records<Data>('held-app.json');

it('this version has a record: commit the new file', async () => {
  expect(await records.addIfMissing(record)).toBe(false);
});

it('each release since 0.5 has a record', () => {
  expect(releasesWithout(records.versions)).toEqual(['0.1.0', '0.2.0', '0.3.0', '0.4.0']);
});

describe.each(records.versions)('a held app of version %s', (version) => {
  const data = records.read(version);
  it('starts on its data folder', () => checkFolder(heldTill, data, temporaryFolder()));
  it('is restored from its backup', () => checkBackup(heldTill, data, temporaryFolder()));
});
