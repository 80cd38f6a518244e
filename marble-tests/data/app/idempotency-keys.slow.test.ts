/** The keys of tasks in a cluster, and in a copy of its disk that runs the same timers again. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { editCall } from '../../../adapters/data/app/admin/edits.js';
import type { Target } from '../../../adapters/data/app/client/api.js';
import { targetOf } from '../../../adapters/data/app/client/api.js';
import type { When } from '../../../adapters/data/app/index.js';
import { Refused } from '../../../adapters/data/app/index.js';
import { idsAfter } from '../../../adapters/data/app/leader/background/timer-ids.js';
import { plainValues } from '../../../adapters/data/app/model/users.js';
import { MemoryDisk } from '../../../adapters/storage/memory-store.js';
import { app, command, task } from './journal.js';
import { SteppedCluster } from './stepped-cluster.js';

type Disk = MemoryDisk<Uint8Array, Uint8Array>;
type Step = readonly [when: When, name: string, input: unknown];

const mail = (input: string, when: When = {}): Step => [when, 'mail', input];
const later = (...steps: Step[]): Step => [{ afterMs: 100, key: 'k' }, 'plan', steps];
const once = { cron: '3 0 0 * * *', key: 'k' };
const twice = { cron: '3,4 0 0 * * *', key: 'k' };

/** Has a timer that is due at 2 s, and then schedules these steps. */
function start(steps: Step[]) {
  const keys: string[] = [];
  const plan = command.internal(z.custom<Step[]>(), ({ schedule }, all) => {
    for (const step of all) schedule(...step);
  });
  const refuse = (): never => {
    throw new Refused('no');
  };
  const program = app({
    plan,
    timeout: command.internal(({ schedule }) => steps.forEach((step) => schedule(...step))),
    mail: task(z.string(), ({ idempotencyKey }) => Promise.resolve(keys.push(idempotencyKey))),
    fail: task(z.custom<Step[]>(), refuse, { onFailed: 'plan' }),
  });
  return { keys, cluster: new SteppedCluster(program, { ids: ['a'] }) };
}

async function runTwice(first: Step[], second = first) {
  const [original, copy] = [start(first), start(second)];
  const { cluster } = original;
  await cluster.settle(cluster.node('a').command.plan([[{ at: 2000 }, 'timeout', undefined]]));
  await copy.cluster.settle(copy.cluster.stop());
  const { entries, snapshot, currentTerm } = (cluster.disks.get('a') as Disk).recovered;
  const disk: Disk = new MemoryDisk();
  const hardState = { currentTerm, votedFor: null };
  disk.write({ type: 'persist', sequence: 1, hardState, snapshot, entries });
  copy.cluster.disks.set('a', disk);
  copy.cluster.start('a');
  await cluster.pass(4500);
  await copy.cluster.pass(5000);
  return { original, copy };
}

it.each<[string, number, Step[]]>([
  ['a task with a key', 1, [mail('x', { key: 'k' })]],
  ['equal tasks without a key', 2, [mail('x'), mail('x')]],
  ['equal tasks with two keys', 2, [mail('x', { key: 'k' }), mail('x', { key: 'l' })]],
  ['a chain of timers', 1, [later(later(mail('x')))]],
  ['a timer that sets itself again', 2, [later(mail('x'), later(mail('x')))]],
  ['the firings of a task', 2, [mail('x', twice)]],
  ['the tasks of firings', 2, [[twice, 'plan', [mail('x', { key: 'k' })]]]],
  ['the task of onFailed', 1, [[{}, 'fail', [mail('x')]]]],
])('%s: the copy repeats the %i keys of the original', async (_, count, steps) => {
  const { original, copy } = await runTwice(steps);
  expect(new Set(original.keys).size).toBe(count);
  expect(copy.keys).toEqual(original.keys);
});

it('derives these ids in every release, because a newer one may restore the data', () => {
  const newId = idsAfter('origin');
  const call = plainValues.encode([{ to: 'bob', cents: 5 }, 'ann']);
  const ids = ['k', undefined, undefined].map((key) => newId('mail', key, call));
  expect(ids).toEqual(['16ffw5c-qyudg3-1oqtcw2', '1ozeb6c-zy1jd3-1vor9so', 'cmuo8i-4k8uhk-zs5f48']);
});

it('a key does not depend on the time, or on the other work of the run', async () => {
  const { original, copy } = await runTwice([mail('x'), mail('y')], [mail('y', { afterMs: 50 })]);
  expect(copy.keys).toEqual([original.keys[1]]);
});

it.each<[string, (input: string) => Step]>([
  ['directly', (input) => mail(input, { key: 'k' })],
  ['through a timer', (input) => later(mail(input, { key: 'k' }))],
  ['through onFailed', (input) => [{ key: 'k' }, 'fail', [mail(input, { key: 'k' })]]],
])('a name and a key stand for the same work whatever its input, %s', async (_, step) => {
  const { original, copy } = await runTwice([step('at noon')], [step('at night')]);
  expect(copy.keys).toEqual([original.keys[0]]);
});

it.each([
  ['another input without a key', mail('x'), mail('y')],
  ['another key', mail('x', { key: 'k' }), mail('x', { key: 'l' })],
  ['another input of a cron', mail('x', once), mail('y', once)],
])('%s in the copy gets another key', async (_, first, second) => {
  const { original, copy } = await runTwice([first], [second]);
  expect(new Set([...original.keys, ...copy.keys]).size).toBe(2);
});

it('equal commands in the original and in the copy give different keys', async () => {
  const { original, copy } = await runTwice([]);
  for (const { cluster } of [original, copy, copy]) {
    await cluster.settle(cluster.node('a').command.plan([later(mail('x', { key: 'k' }))]));
    await cluster.pass(200);
  }
  expect(new Set([...original.keys, ...copy.keys]).size).toBe(3);
});

it('a task that fails again after a retry gives onFailed other keys', async () => {
  const { cluster, keys } = (await runTwice([[{ key: 'k' }, 'fail', [mail('x')]]])).original;
  const { calls } = targetOf(cluster.node('a').command) as Target;
  const retry = { type: 'retry', table: '$timers', key: 'fail/k' };
  await cluster.settle(calls.command(editCall, [retry]));
  await cluster.pass(200);
  expect(new Set(keys).size).toBe(2);
});
