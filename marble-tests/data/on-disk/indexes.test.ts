/** Deploys that add, change and drop the indexes of an app on disk. */
import { setTimeout as sleep } from 'node:timers/promises';
import { firstValueFrom } from 'rxjs';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { Indexes } from '../../../adapters/data/app/data/indexes.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import type { AppNode } from '../../../adapters/data/app/node.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { PagedRecords } from '../../../adapters/data/store/disk/paged-records.js';
import { newFolder } from '../app/served.js';
import { upTo } from '../app/stepped-cluster.js';
import { freeAddresses } from '../../free-addresses.js';

const Row = z.object({ team: z.number().optional(), mail: z.string() });
const byTeam = ['team'] as const;
const byMail = { unique: ['mail'] } as const;
const migrations = { addHost: (old: { mail: string }) => ({ ...old, mail: `${old.mail}@x` }) };

function version(given: Record<string, object>, options: object = {}) {
  const indexes = given as { byTeam: typeof byTeam; byMail: typeof byMail };
  const tables = { rows: table(Row, { indexes, ...options }) };
  const { command, query, app } = defineApp({ user: z.string(), tables });
  return app({
    fill: command.internal(({ db }) => {
      for (const n of upTo(800)) db.rows.set(`${100 + n}`, { team: n % 2, mail: `m${n}` });
    }),
    set: command.internal(z.tuple([z.string(), Row]), ({ db }, row) => db.rows.set(...row)),
    size: query.internal(({ db }) => db.rows.byTeam(1).count()),
  });
}

type Version = ReturnType<typeof version>;
type Node = AppNode<Version>;

/** The steps of filling and dropping that the nodes may still take. */
let allowedSteps: number;
/** Of all indexes, after the last step. */
let entryCount: number;

// A spy would record each of the millions of calls that wait.
beforeEach(() => {
  const work = Reflect.get(Indexes.prototype, 'work');
  Indexes.prototype.work = function (keys, derived) {
    if (allowedSteps === 0) return true;
    const hasWorked = work.call(this, keys, derived);
    allowedSteps -= Number(hasWorked);
    entryCount = derived.size;
    return hasWorked;
  };
  return () => void (Indexes.prototype.work = work);
});

// These tests count steps, and a slow read would shorten one.
beforeEach(() => {
  const steps = vi.spyOn(PagedRecords.prototype, 'beginStep').mockReturnValue(() => false);
  return () => steps.mockRestore();
});

async function filled(first: Version, ids = ['a']) {
  const addresses = await freeAddresses(ids.length);
  const nodes = Object.fromEntries(ids.map((id, at) => [id, addresses[at] as string]));
  const root = newFolder();
  const running = new Map<string, Node>();
  const warnings: string[] = [];
  const onWarning = (text: string): void => void warnings.push(text);
  const options = { nodes, onDisk: true, timeoutMs: 60_000, onWarning };
  const deploy = async (app: Version, steps: number, id = 'a'): Promise<Node> => {
    await running.get(id)?.stop();
    allowedSteps = steps;
    const folder = `${root}/${id}`;
    const node = startApp(app, { ...options, id, folder });
    running.set(id, node);
    onTestFinished(node.stop);
    await node.read(() => null);
    return node;
  };
  const all = await Promise.all(ids.map((id) => deploy(first, Infinity, id)));
  const node = all[0] as Node;
  await node.command.fill();
  await Promise.all(all.map((each) => each.read(() => null)));
  return { node, deploy, warnings };
}

async function get({ address }: Node, path: string): Promise<string> {
  const reply = await fetch(`http://${address}${path}`, { headers: { connection: 'close' } });
  return `${reply.status} ${await reply.text()}`;
}

const sizeOf = (node: Node): Promise<number> => firstValueFrom(node.query.size());

it('fills an index across a restart and writes, and then answers what has waited', async () => {
  const { deploy } = await filled(version({}));
  let node = await deploy(version({ byTeam }), 10);
  await expect.poll(() => get(node, '/readyz')).toMatch(/^503.*rows.byTeam: 640 of 800 records/);
  expect(await get(node, '/readyz?exclude=migrations')).toMatch(/^200/);
  for (const key of ['100', '898']) await node.command.set([key, { team: 1, mail: key }]);
  node = await deploy(version({ byTeam }), 5);
  await expect.poll(() => get(node, '/status')).toContain('rows.byTeam: 320 of 800 records');
  allowedSteps = 10;
  await expect.poll(() => get(node, '/status')).toMatch(/byTeam: \d{3} of 800 entries are written/);
  const waiting = Promise.all([sizeOf(node), node.read((db) => db.rows.byTeam(0).count())]);
  expect(await node.read((db) => db.rows.count())).toBe(800);
  allowedSteps = Infinity;
  expect(await waiting).toEqual([402, 398]);
  expect(await get(node, '/readyz')).toMatch(/^200/);
  expect(await sizeOf(await deploy(version({ byTeam }), 0))).toBe(402);
});

it('keeps a renamed index among many new ones, and fills it again for a new default', async () => {
  const { node, deploy } = await filled(version({ old: byTeam }));
  await node.command.set(['none', { mail: 'none' }]);
  const many = Object.fromEntries(upTo(100).map((n) => [`by${n}`, [`field${n}`]]));
  expect(await sizeOf(await deploy(version({ ...many, byTeam }), 1))).toBe(400);
  const last = await deploy(version({ byTeam }, { defaults: { team: 1 } }), 0);
  expect(await get(last, '/readyz')).toContain('rows.byTeam: 0 of 801 records');
  allowedSteps = Infinity;
  expect(await sizeOf(last)).toBe(401);
});

it('stores the progress of an index that has no entries, on an idle node', async () => {
  const { deploy } = await filled(version({}));
  const next = version({ byTag: [{ each: 'tags' }] });
  const node = await deploy(next, 0);
  // The file gets the entries of the election first.
  await sleep(1500);
  allowedSteps = Infinity;
  await expect.poll(() => get(node, '/readyz')).toMatch(/^200/);
  expect(await get(await deploy(next, 0), '/readyz')).toMatch(/^200/);
});

it('drops an index, also if a roll-back names it again halfway', async () => {
  const { deploy } = await filled(version({ byTeam }));
  const without = await deploy(version({}), 3);
  await expect.poll(() => allowedSteps).toBe(0);
  await without.command.set(['899', { team: 0, mail: '' }]);
  expect(await sizeOf(await deploy(version({ byTeam }), Infinity))).toBe(399);
  await expect.poll(() => entryCount).toBe(800);
});

it('counts the duplicates of a new unique index, and knows them after a restart', async () => {
  const { node, deploy, warnings } = await filled(version({}));
  for (const key of ['0', '500', 'z']) await node.command.set([key, { mail: 'm7' }]);
  await deploy(version({ byMail }), Infinity);
  await expect.poll(() => warnings.join()).toContain('has 3 duplicates');
  expect(await get(await deploy(version({ byMail }), 0), '/status')).toContain('has 3 duplicates');
});

it('migrates a single node after its new unique index, and only once', async () => {
  const { deploy, warnings } = await filled(version({}));
  const next = version({ byMail }, { migrations });
  const found = (node: Node) => node.read((db) => db.rows.byMail('m799@x').keys());
  const node = await deploy(next, 3);
  await expect.poll(() => get(node, '/readyz')).toMatch(/192 of 800.*addHost of rows: 0 of 800/);
  allowedSteps = Infinity;
  expect(await found(node)).toEqual(['899']);
  expect(await found(await deploy(next, 0))).toEqual(['899']);
  expect(warnings.join()).not.toMatch(/failed|rebuilds/);
});

it('serves commands throughout a rolling deploy with new indexes and a migration', async () => {
  const ids = ['a', 'b', 'c'];
  const { deploy, warnings } = await filled(version({}), ids);
  for (const [at, id] of ids.entries()) {
    const node = await deploy(version({ byTeam, byMail }, { migrations }), 3, id);
    await expect.poll(() => get(node, '/readyz')).toContain('rows.byMail: 192 of');
    await node.command.set([id, { team: 1, mail: id }]);
    allowedSteps = Infinity;
    await expect.poll(() => get(node, '/readyz')).toMatch(/^200/);
    expect(await sizeOf(node)).toBe(401 + at);
    expect(await node.read((db) => db.rows.byMail('m0@x').keys())).toEqual(['100']);
  }
  expect(warnings.join()).not.toMatch(/failed|rebuilds/);
});
