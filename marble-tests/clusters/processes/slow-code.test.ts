/** Code that is slow, loops or kills its process, on nodes that a supervisor restarts. */
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Observable } from 'rxjs';
import { firstValueFrom } from 'rxjs';
import { afterAll, it, vi } from 'vitest';
import { WebSocket } from 'ws';
import { connect } from '../../../adapters/data/app/client/connect.js';
import type { AppError } from '../../../adapters/data/app/index.js';
import { cleanUp, freePorts, Run, temporaryFolder, until } from './cluster.js';
import { inCampaign } from '../../search.js';

const program = fileURLToPath(new URL('slow-app.mjs', import.meta.url));
const timeoutMs = 100_000;

type Fault = 'slow' | 'looping' | 'crashing';
type Kind = 'query' | 'command' | 'timer' | 'migration' | 'task' | 'task after an await';
type Commands = Record<
  'fill' | 'note' | 'plan' | 'work' | 'count',
  (input?: unknown) => Promise<unknown>
>;

vi.setConfig({ testTimeout: 240_000 });
afterAll(cleanUp);

async function supervise(size: number, fault: Fault) {
  const [ports, base] = [await freePorts(2 * size), temporaryFolder()];
  const ids = ['a', 'b', 'c', 'd', 'e'].slice(0, size);
  const nodes = Object.fromEntries(ids.map((id, at) => [id, `127.0.0.1:${ports[size + at]}`]));
  const runs: Run[] = [];
  let migrates = false;
  let isStopped = false;
  const start = (id: string, at: number): void => {
    const options = { id, nodes, folder: `${base}/${id}`, port: ports[at], fault, migrates };
    const run = new Run([JSON.stringify(options)], { program });
    runs.push(run);
    void run.ended.then(() => isStopped || start(id, at));
  };
  const killAll = (): void => runs.forEach((run) => run.kill('SIGKILL'));
  ids.forEach(start);
  const urls = ports.slice(0, size).map((port) => `ws://127.0.0.1:${port}/live`);
  const page = connect(urls, { webSocket: WebSocket, timeoutMs });
  return {
    command: page.command as unknown as Commands,
    query: page.query as unknown as { workView: () => Observable<unknown> },
    urls,
    killAll,
    output: () => runs.map(({ output }) => output).join(''),
    deployMigration: () => {
      migrates = true;
      killAll();
    },
    stop: () => {
      isStopped = true;
      page.close();
      killAll();
    },
  };
}

it.concurrent(
  'aborts a crashing plain frame that is repeated long after each restart',
  async (context) => {
    const { command, urls, stop } = await supervise(1, 'crashing');
    context.onTestFinished(stop);
    const send = (): Promise<string> =>
      new Promise((resolve) => {
        const socket = new WebSocket(urls[0] ?? '');
        socket.on('open', () =>
          socket.send('{"id":1,"type":"command","name":"work","requestId":"r"}'),
        );
        socket.on('message', (text: Buffer) => resolve(String(text)));
        socket.on('error', () => undefined).on('close', () => resolve('closed'));
      });
    const answers: string[] = [];
    for (const pauseMs of [0, 11_000, 11_000, 11_000]) {
      await command.fill();
      await sleep(pauseMs);
      answers.push(await send());
    }
    context.expect(answers.join()).toMatch(/^closed,.*rxraft\/aborted/);
  },
);

it.concurrent(
  'ends a looping task after a liveness probe has restarted its node',
  async (context) => {
    const { command, output, killAll, stop } = await supervise(1, 'looping');
    context.onTestFinished(stop);
    await command.plan('workLater');
    for (const count of [1, 2, 3]) {
      await until('the loop', async () => output().match(/RUN/g)?.length === count, timeoutMs);
      killAll();
    }
    await until('a report', async () => output().includes('ERROR'), timeoutMs);
    context.expect(output()).toMatch(/ERROR rxraft\/aborted task workLater/);
  },
);

it('keeps its leader while a costly query blocks each node again and again', async (context) => {
  const { command, urls, output, stop } = await supervise(3, 'slow');
  const pages = urls.map((url) => connect(url, { webSocket: WebSocket }));
  context.onTestFinished(() => [stop, ...pages.map(({ close }) => close)].forEach((end) => end()));
  let values = 0;
  for (const { query } of pages) {
    (query as { costly: () => Observable<unknown> }).costly().subscribe(() => (values += 1));
  }
  const leadersAfter = async (count: number): Promise<number> => {
    await until('values', () => command.note().then(() => values >= count), timeoutMs);
    return output().split('LEADS').length;
  };
  const before = await leadersAfter(6);
  context.expect(await leadersAfter(18)).toBe(before);
});

it.concurrent.for<[Fault, Kind, number]>([
  ['looping', 'command', 3],
  ['looping', 'migration', 1],
  ['slow', 'timer', 3],
  ['crashing', 'command', 1],
  ['crashing', 'task', 1],
  ...inCampaign<[Fault, Kind, number]>(
    ['looping', 'timer', 5],
    ['looping', 'query', 3],
    ['slow', 'task after an await', 3],
    ['slow', 'command', 5],
    ['slow', 'migration', 3],
    ['crashing', 'timer', 3],
    ['crashing', 'migration', 3],
    ['crashing', 'query', 3],
  ),
])('survives a %s %s on %i nodes', async ([fault, kind, size], context) => {
  const { command, query, output, deployMigration, stop } = await supervise(size, fault);
  const { expect } = context;
  context.onTestFinished(stop);
  context.onTestFailed(() => console.log(output()));
  await command.fill();
  if (kind === 'migration') deployMigration();
  else if (kind === 'command' || kind === 'query') {
    const code = await (kind === 'query' ? firstValueFrom(query.workView()) : command.work(0)).then(
      () => 'done',
      (error: unknown) => (error as AppError).code,
    );
    expect(code).toBe(fault === 'slow' ? 'done' : 'rxraft/aborted');
  } else {
    await command.plan(
      { timer: 'work', task: 'workNow', 'task after an await': 'workLater' }[kind],
    );
  }
  if (fault === 'slow') {
    await until('its effect', async () => (await command.count()) !== 0, timeoutMs);
    expect(await command.count()).toBe(1);
    expect(output()).not.toContain('ERROR');
    expect(output()).toMatch(/work.* is slow/);
  } else {
    await until('a report', async () => output().includes('ERROR'), timeoutMs);
    expect(output()).toMatch(/ERROR rxraft\/aborted .*work/);
    if (kind !== 'migration') expect(await command.count()).toBe(0);
  }
  await command.note();
  expect(output().match(/RUN/g)?.length).toBeLessThanOrEqual(
    fault === 'slow' && kind !== 'migration' ? 2 : 3,
  );
});
