/** The traces of real nodes, written with `--trace`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { recordedRun } from '../../../adapters/tools/lab/recording.js';
import { replay } from '../../trace/model.js';
import { cleanUp, freePorts, Run, temporaryFolder } from './cluster.js';
import { LoadClient, put } from './load.js';

afterEach(cleanUp);

async function nodeArgs(trace: string): Promise<{ listen: string; args: string[] }> {
  const [port] = await freePorts(1);
  const listen = `127.0.0.1:${port}`;
  const data = join(temporaryFolder(), 'a');
  const args = [
    'node',
    '--alone',
    '--id',
    'a',
    '--data',
    data,
    '--listen',
    listen,
    '--trace',
    trace,
  ];
  return { listen, args };
}

async function write(listen: string, count: number): Promise<void> {
  const client = new LoadClient([listen]);
  for (let number = 0; number < count; number += 1) {
    expect(await client.ask(put(`key ${number}`, 'value'))).toEqual({ type: 'done' });
  }
  client.close();
}

it('a trace has all runs of a node that was killed', async () => {
  const trace = join(temporaryFolder(), 'trace.jsonl');
  const { listen, args } = await nodeArgs(trace);
  for (let runs = 1; runs <= 3; runs += 1) {
    const run = new Run([...args, '--snapshot-every', '10']);
    await run.waitForOutput(/leads in term/);
    await write(listen, 20);
    await run.stop('SIGKILL');
    const text = readFileSync(trace, 'utf8');
    const { events } = replay(text.split('\n').slice(0, -1));
    expect(events.get('start')).toBe(runs);
    expect(events.get('apply')).toBeGreaterThanOrEqual(20 * runs);
    expect(events.get('snapshot')).toBeGreaterThanOrEqual(runs);
    const shown = recordedRun([text]).events.map((event) => event.text);
    expect(shown.filter((each) => each?.startsWith('a starts, with '))).toHaveLength(runs);
  }
});

it('a recording has all runs of a node that was killed, which can be replayed', async () => {
  const recording = join(temporaryFolder(), 'recording');
  const { listen, args } = await nodeArgs(recording);
  const recorded = args.map((each) => (each === '--trace' ? '--record' : each));
  for (let runs = 1; runs <= 2; runs += 1) {
    const run = new Run([...recorded, '--snapshot-every', '10']);
    await run.waitForOutput(/leads in term/);
    await write(listen, 20);
    // A kill loses the lines of the last 0.2 seconds.
    const replayed = async () => String((await new Run(['replay', recording]).ended).stdout);
    await expect.poll(replayed).toMatch(new RegExp(`leader in term ${runs}, .*\\n +got +1 comm`));
    await run.stop('SIGKILL');
  }
  const { code, stdout } = await new Run(['replay', recording]).ended;
  const steps = stdout.toString();
  expect(steps.match(/, node started$/gm)).toHaveLength(2);
  expect(steps).toMatch(/leader in term 1, committed \d+ of \d+\n {4}got {3}1 commands\n/);
  expect(steps).toMatch(/Replayed \d+ steps\. This version of rxraft acts as recorded\.\n$/);
  expect(code).toBe(0);
  const shown = recordedRun([readFileSync(recording, 'utf8')]).events.map(({ text }) => text);
  expect(shown.filter((each) => each?.startsWith('a starts, with '))).toHaveLength(2);
});

it('a node reports a full disk for the trace, and continues', async () => {
  const { listen, args } = await nodeArgs('/dev/full');
  const run = new Run(args);
  await run.waitForOutput(/leads in term/);
  expect(run.output).toContain("a goes on without a trace or recording: can't write /dev/full");
  await write(listen, 3);
  expect(await run.stop('SIGTERM')).toMatchObject({ code: 0, stderr: '' });
});

it('a node with an invalid path for the trace does not start', async () => {
  const { args } = await nodeArgs(join(temporaryFolder(), 'not there', 'trace.jsonl'));
  const { code, stderr, stdout } = await new Run(args).ended;
  expect([code, stdout.toString()]).toEqual([1, '']);
  expect(stderr).toMatch(/^rxraft: the trace can't be written to .*not there/);
});
