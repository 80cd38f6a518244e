/**
 * What apps store since 0.6: a hold that has aborted a task, a migration that has stopped at its
 * `mayDelete`, a user whose delete has begun, and tries of a password. Each version has a file
 * `unfinished-work.json`, with the rules of `formats.slow.test.ts`.
 */
import { betterAuth } from 'better-auth';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { defineLogin } from '../../adapters/data/app/auth/index.js';
import { defineApp, migration, Refused, table } from '../../adapters/data/app/index.js';
import { startApp } from '../../adapters/data/app/node.js';
import { cleanUp, temporaryFolder } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import type { Data } from './records.js';
import { checkBackup, checkFolder, recordData, Records, releasesWithout } from './records.js';
import type { Sample } from './samples.js';
import { dayMs, optionsOf, setClock, writtenAt } from './samples.js';

afterEach(cleanUp);
afterEach(() => vi.restoreAllMocks());

async function administer(address: string, request: object): Promise<unknown> {
  const body = JSON.stringify(request);
  const response = await fetch(`http://${address}/app`, { method: 'POST', body });
  const { result, error } = (await response.json()) as { result?: unknown; error?: unknown };
  expect(error).toBeUndefined();
  return result;
}

async function statusOf(address: string): Promise<unknown> {
  return (await fetch(`http://${address}/status`)).json();
}

/** More than one batch of a migration. */
const priceCount = 1200;

/** `charges` gets the key of each attempt. Without `mayDelete`, there is no migration yet. */
function shopOf(charges: string[], mayDelete?: number) {
  const dropEven = migration((price: number) => (price % 2 === 0 ? null : price * 100), {
    mayDelete: mayDelete ?? 0,
    triggers: 'writes',
  });
  const { app, command, task, trigger } = defineApp({
    user: z.string(),
    tables: {
      prices: table(z.int(), { migrations: mayDelete === undefined ? {} : { dropEven } }),
      totals: table(z.int()),
    },
  });
  return app({
    fill: command.internal(z.int(), ({ db }, first) => {
      for (let price = first; price < first + 100; price += 1) db.prices.set(`p${price}`, price);
    }),
    sum: trigger('prices', ({ db, schedule }, { before = 0, after }) => {
      db.totals.set('all', (db.totals.get('all') ?? 0) + (after ?? 0) - before);
      if (after === undefined) schedule({}, 'charge');
    }),
    buy: command.internal(({ schedule }) => schedule({}, 'charge')),
    charge: task(({ idempotencyKey }) => new Promise<void>(() => charges.push(idempotencyKey)), {
      attempts: 1,
      timeoutMs: 600_000,
    }),
  });
}

/** The writer has a `mayDelete` of 400, at which its migration stops. The reader has raised it. */
const shop =
  (isWriter: boolean): Sample =>
  (...place) => {
    const [, address] = place;
    setClock(isWriter ? writtenAt : writtenAt + dayMs);
    const [charges, texts]: [string[], string[]] = [[], []];
    const note = (text: unknown): void => void texts.push(String(text));
    const node = startApp(shopOf(charges, isWriter ? 400 : priceCount / 2), {
      ...optionsOf(...place),
      onError: note,
      onWarning: note,
    });
    const said = (): string => texts.join('\n');
    return {
      async write(word) {
        if (word === 'tea') {
          await expect.poll(said).toContain('mayDelete of 400');
          expect(said()).toMatch(/after deleting [1-9]/);
          await node.command.buy();
          await expect.poll(() => charges).toHaveLength(1);
        } else await administer(address, { type: 'hold' });
        return charges[0];
      },
      async check(keys) {
        // The counts include the batches of the writer.
        await expect.poll(said).toMatch(/is complete: 600 changed, 0 unchanged, 600 DELETED/);
        expect(said()).toMatch(/totals 1,199\b/);
        expect(said()).toMatch(/charge 600\b/);
        const sum = (priceCount / 2) ** 2 * 100;
        expect(await node.read((db) => [db.prices.count(), db.totals.get('all')])).toEqual([
          priceCount / 2,
          sum,
        ]);

        const work = [{ name: 'charge', count: 1 }];
        expect([await statusOf(address), charges]).toMatchObject([{ isHeld: true, work }, []]);
        await administer(address, { type: 'resume' });
        // The aborted task runs again with its key, in spite of `attempts: 1`.
        await expect.poll(() => charges).toEqual((keys as string[]).slice(0, 1));
      },
      stop: () => node.stop(),
    };
  };

async function fillShop(folder: string): Promise<void> {
  setClock(writtenAt);
  const [address = ''] = await freeAddresses(1);
  const node = startApp(shopOf([]), optionsOf(folder, address, 'formats'));
  for (let first = 0; first < priceCount; first += 100) await node.command.fill(first);
  await node.stop();
}

const baseURL = 'http://127.0.0.1';
const login = defineLogin({
  baseURL,
  secret: 'a secret of more than thirty-two characters',
  logger: { disabled: true },
  emailAndPassword: {
    enabled: true,
    password: { hash: async () => 'a hash', verify: async () => false },
  },
  rateLimit: { enabled: true, customRules: { '/**': { window: 3600, max: 2 } } },
});

/** One batch of a delete has 200 records. */
const sessionCount = 210;

/** The writer's trigger refuses the second batch of sessions, so the timer of the delete fails. */
const accounts =
  (isWriter: boolean): Sample =>
  (...place) => {
    const [, address] = place;
    setClock(isWriter ? writtenAt : writtenAt + 600_000);
    const { app, trigger } = defineApp({ user: z.string(), tables: {} });
    let deletes = 0;
    const keep = trigger('auth.session', (_, { after }) => {
      if (after === undefined) deletes += 1;
      if (isWriter && deletes > 200) throw new Refused('kept');
    });
    const onError = vi.fn();
    const node = startApp(login.addTo(app({ keep })), { ...optionsOf(...place), onError });
    const auth = betterAuth({ ...login.options, database: login.database(node) });
    const counts = (): Promise<number[]> =>
      node.read((db) => [login.tables(db).user.count(), login.tables(db).session.count()]);

    async function tryPassword(from: string): Promise<number> {
      const headers = { 'content-type': 'application/json', 'x-forwarded-for': from };
      const body = JSON.stringify({ email: 'ann@example.com', password: 'a wrong password' });
      const url = `${baseURL}/api/auth/sign-in/email`;
      return (await auth.handler(new Request(url, { method: 'POST', headers, body }))).status;
    }

    async function beginDelete(): Promise<void> {
      const { adapter, internalAdapter } = await auth.$context;
      const data = { name: 'bob', email: 'bob@example.com' };
      const { id } = await adapter.create<object, { id: string }>({ model: 'user', data });
      for (let at = 0; at < sessionCount; at += 1) await internalAdapter.createSession(id);
      const deleting = adapter.delete({ model: 'user', where: [{ field: 'id', value: id }] });
      await expect(deleting).rejects.toThrow('kept');
      await expect.poll(() => onError).toHaveBeenCalled();
    }

    return {
      async write(word) {
        expect(await tryPassword('192.0.2.1')).toBe(401);
        if (word === 'milk') await beginDelete();
      },
      async check() {
        expect(await counts()).toEqual([1, sessionCount - 200]);
        const statuses = [await tryPassword('192.0.2.1'), await tryPassword('192.0.2.2')];
        expect(statuses).toEqual([429, 401]);
        const list = { type: 'list', prefix: '$timers/auth.cascade/' };
        const { rows } = (await administer(address, list)) as { rows: { key: string }[] };
        const edits = rows.map(({ key }) => ({ type: 'retry', table: '$timers', key }));
        await administer(address, { type: 'edit', edits });
        await expect.poll(counts).toEqual([0, 0]);
      },
      stop: () => node.stop(),
    };
  };

const samples = { shop, accounts };
const records = new Records<Record<keyof typeof samples, Data>>('unfinished-work.json');

it('this version has a record: commit the new file', async () => {
  const isNew = await records.addIfMissing(async () => ({
    shop: await recordData(shop(true), temporaryFolder(), fillShop),
    accounts: await recordData(accounts(true), temporaryFolder()),
  }));
  expect(isNew).toBe(false);
});

it('each release since 0.6 has a record', () => {
  expect(releasesWithout(records.versions)).toEqual(['0.1.0', '0.2.0', '0.3.0', '0.4.0', '0.5.0']);
});

describe.each(records.versions)('version %s', (version) => {
  describe.each(['shop', 'accounts'] as const)('the %s', (name) => {
    const [sample, data] = [samples[name](false), records.read(version)[name]];
    it('continues on its data folder', () => checkFolder(sample, data, temporaryFolder()));
    it('continues from its backup', () => checkBackup(sample, data, temporaryFolder()));
  });
});
