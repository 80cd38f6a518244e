/** Commands that wait behind a migration or slow code, and work that is blamed wrongly. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

function program(migrations = {}, onRun: (value: number) => unknown = () => null) {
  const list = z.array(z.number());
  const tables = { held: table(list, { migrations }), free: table(list) };
  const { command, app } = defineApp({ user: z.string(), tables });
  const Input = z.tuple([z.enum(['held', 'free']), z.number()]);
  return app({
    own: command.internal(Input, ({ db }, [name, value]) => {
      onRun(value);
      db[name].set('k', [...(db[name].get('k') ?? []), value]);
    }),
    set: command(Input, ({ db }, [name, value]) => {
      onRun(value);
      db[name].set('k', [value]);
    }),
    plan: command.internal(z.number(), ({ schedule }, count) => {
      for (const at of upTo(count)) schedule({ afterMs: 500 }, 'own', ['free', at]);
    }),
    any: command(z.unknown(), () => null),
  });
}

/** Its migration always fails, which holds up its table. */
async function migrating() {
  const cluster = new SteppedCluster(program(), { ids: ['b'], timeoutMs: 5000 });
  await cluster.settle(cluster.node('b').command.own(['held', 0]));
  const same = () => {
    throw new Error('not yet');
  };
  const node = await cluster.deploy(program({ same }));
  await cluster.until(() => cluster.reported.length > 0);
  return { cluster, node };
}

it.each([
  ['a page', 30_000],
  ['a user on the server', 5500],
])('fails only the held commands of %s, within one timeout', async (client, ms) => {
  const { cluster, node } = await migrating();
  const { set } = (client === 'a page' ? cluster.connect('ann') : node.as('ann')).command;
  const outcomes: unknown[] = [];
  for (const at of upTo(6)) {
    set([at % 2 ? 'free' : 'held', at]).then(
      () => outcomes.push(at),
      (error: unknown) => outcomes.push((error as { outcome: string }).outcome),
    );
  }
  await cluster.pass(ms);
  expect(outcomes).toEqual(['notApplied', 1, 'notApplied', 3, 'notApplied', 5]);
});

/** One node, whose clock jumps during each run. */
function blocking(msOf: (value: number) => number) {
  const runs: number[] = [];
  const app = program({}, (value) => {
    runs.push(value);
    const { virtual } = cluster;
    virtual.frame += msOf(value);
    virtual.maxFrames = Math.max(virtual.maxFrames, virtual.frame);
    for (const action of virtual.actions) action.delay = Math.max(action.delay, virtual.frame);
  });
  const cluster: SteppedCluster<typeof app> = new SteppedCluster(app, { ids: ['b'] });
  return { app, cluster, runs };
}

it('begins no command whose page has given it up', async () => {
  const { cluster, runs } = blocking(() => 1000);
  const { set } = cluster.connect('ann').command;
  await cluster.settle(Promise.allSettled(upTo(60).map((at) => set(['free', at]))));
  const { length } = runs;
  await cluster.pass(30_000);
  expect(length).toBeLessThan(40);
  expect(runs.length - length).toBeLessThanOrEqual(1);
});

it('repeats a timer during which its process was paused', async () => {
  const pauses = [11_000];
  const { cluster } = blocking(() => pauses.pop() ?? 0);
  await cluster.settle(cluster.node('b').command.plan(1));
  await cluster.pass(80_000);
  expect(await cluster.select((db) => db.free.get('k'))).toEqual([0]);
});

it('refuses a number of a plain frame that JSON could not return', async () => {
  const cluster = new SteppedCluster(program());
  expect(await cluster.request('ann', 'r', 'any', JSON.parse('[1e999]'))).toBe('rxraft/invalid');
});
