/** The server node of "The operator in production", on three processes. */
import { readFileSync, rmSync } from 'node:fs';
import { get } from 'node:https';
import { dirname, join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { errorsOf, Snippets } from '../../snippets.js';
import { cleanUp, freePorts, Run, until } from './cluster.js';
import { blocksOf } from './feed-example.js';

const page = new Snippets('docs/guides/operator-in-production.md', 'server-node');
const [node = '', rules = ''] = blocksOf('ts');
const ids = ['a', 'b', 'c'];

const secondRules = `${rules.replace('export const rules', 'const previous')}
const reducer = (sum: number, by: number) => ({ state: sum + by, result: -(sum + by) });
export const rules = { initialState: 0, reducer, version: 2, previous };`;

/** A user's program around the node. */
const main = `import { createServer } from 'node:http';
import { node } from './node.ts';
createServer(({ url }, response) => {
  node.dispatch(1, { requestId: url }).then(
    (sum) => response.end(String(sum)),
    (error) => response.writeHead(503).end(String(error)),
  );
}).listen(Number(process.argv[3]), '127.0.0.1');`;

afterAll(async () => {
  await cleanUp();
  page.remove();
});

it('has at most 25 lines', () => {
  expect(node.trimEnd().split('\n').length).toBeLessThanOrEqual(25);
});

it('takes each command once on every node, through a deploy and a lost volume', async () => {
  page.remove();
  const [peerPorts, ports] = [await freePorts(3), await freePorts(3)];
  const moved = (text: string) => text.replace(/700(\d)/g, (_, n) => `${peerPorts[n - 1]}`);
  const folder = dirname(page.write(moved(node), 'node'));
  page.write(rules, 'rules');
  const program = page.write(main, 'main');
  const [certs = '', launch] = (blocksOf('sh')[0] ?? '').split('\n');
  expect(launch).toBe('node node.ts a');
  expect((await new Run(moved(certs).split(' ').slice(2), { folder }).ended).code).toBe(0);

  const ca = readFileSync(join(folder, 'certs/ca.pem'));
  const statusOf = (at: number) =>
    new Promise<number | undefined>((resolve) =>
      get({ host: '127.0.0.1', port: peerPorts[at], ca, agent: false }, (response) =>
        resolve(response.resume().statusCode),
      ).on('error', () => resolve(undefined)),
    );
  const untilStatus = (at: number, status: number) =>
    until(`${ids[at]} answers ${status}`, async () => (await statusOf(at)) === status);
  const start = (at: number) => new Run([`${ids[at]}`, `${ports[at]}`], { program, folder });
  let count = 0;
  /** Returns the version that has applied the command. */
  async function add(at: number): Promise<number> {
    const url = `http://127.0.0.1:${ports[at]}/${(count += 1)}`;
    await until(`${ids[at]} takes a command`, async () => (await fetch(url)).ok);
    const result = Number(await (await fetch(url)).text());
    expect(Math.abs(result)).toBe(count);
    return result > 0 ? 1 : 2;
  }

  const alone = new Run(['a'], { program: join(folder, 'node.ts'), folder });
  await untilStatus(0, 503);
  expect((await alone.stop('SIGTERM')).code).toBe(0);

  const runs = [0, 1, 2].map(start);
  for (const at of [0, 1, 2]) await untilStatus(at, 200);
  page.write(secondRules, 'rules');
  for (const [at, run] of runs.entries()) {
    for (const each of [0, 1, 2]) expect(await add(each)).toBe(1);
    expect(await run.stop('SIGTERM')).toMatchObject({ code: 0, stderr: '' });
    expect(await add((at + 1) % 3)).toBe(1);
    runs[at] = start(at);
    await untilStatus(at, 200);
  }
  await until('version 2 is active', async () => (await add(0)) === 2);

  await runs[1]?.stop('SIGKILL');
  rmSync(join(folder, 'data/b'), { recursive: true });
  expect(await add(0)).toBe(2);
  runs[1] = start(1);
  await untilStatus(1, 200);
  // Only with the vote of b can the cluster go on.
  runs[0]?.kill('SIGKILL');
  expect([await add(1), await add(2)]).toEqual([2, 2]);
}, 180_000);

it('compiles', () => {
  page.write(rules, 'rules');
  expect(errorsOf([page.write(node.replace('rules.ts', 'rules.js'), 'node')])).toEqual([]);
});
