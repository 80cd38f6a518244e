/** Tasks that block their process after an `await`. */
import { fileURLToPath } from 'node:url';
import { afterAll, it } from 'vitest';
import { cleanUp, freePorts, Run, temporaryFolder } from './cluster.js';
import { inCampaign } from '../search.js';

const program = fileURLToPath(new URL('looping-tasks.mjs', import.meta.url));
const aborted = /ERROR rxraft\/aborted task work .*ran for more than/;

afterAll(cleanUp);

async function runTasks(kind: string, count: number) {
  const listen = `127.0.0.1:${(await freePorts(1))[0]}`;
  const options = { kind, count, listen, folder: temporaryFolder() };
  const run = new Run([JSON.stringify(options)], { program });
  const { code, stderr } = await run.ended;
  return { code, output: run.output + stderr };
}

it.concurrent.for<[string, number, RegExp]>([
  ['waits while the program computes', 1, /blocks the node during .*task work[^]*at block/],
  ['computes for 4 s', 4, /task work.* is slow/],
])('does not stop a task that %s, %i at once', async ([kind, count, warning], { expect }) => {
  const { code, output } = await runTasks(kind, count);
  expect(output).toMatch(warning);
  expect(output).not.toContain('ERROR');
  expect([code, output.match(/DONE/g)?.length]).toEqual([0, count + 1]);
});

it.concurrent.for<[string, number, RegExp]>([
  ['loops after its command', 1, aborted],
  ['loops after its timeout', 1, /task work was stopped/],
  ...inCampaign<[string, number, RegExp]>(
    ['loops after a microtask', 1, aborted],
    ['loops after a read', 1, aborted],
    ['loops around an await', 1, aborted],
    ['loops after a query', 1, aborted],
    ['loops in a promise that it awaits later', 1, aborted],
  ),
])('stops only the task that %s, %i at once', async ([kind, count, report], { expect }) => {
  const { code, output } = await runTasks(kind, count);
  expect(output).toMatch(report);
  expect([code, output.match(/DONE.*/g)]).toEqual([0, ['DONE sound']]);
});

it.concurrent('cuts slow tasks short after a loop, and repeats them alone', async ({ expect }) => {
  const { code, output } = await runTasks('loops once, and then computes', 4);
  const counts = [/ERROR/g, /run again, alone/g, /DONE work/g].map(
    (each) => output.match(each)?.length,
  );
  expect([code, ...counts]).toEqual([0, 1, 3, 3]);
});

it.concurrent('names a loop, also where async hooks make Node end the process', async (context) => {
  const { output } = await runTasks('loops with async hooks', 1);
  context.expect(output).toContain('task work ran for more than');
});
