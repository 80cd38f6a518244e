/** The verdict of `rxraft status` and of `/status`, while nodes are killed or stand still. */
import { interval, map, startWith } from 'rxjs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cleanUp, Cluster, Run, until } from './cluster.js';

let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.start();
});
afterAll(cleanUp);

const verdict = async (): Promise<string> =>
  (await cluster.client(['status'])).stdout.toString().split('\n\n')[0]?.replaceAll('\n', ' ') ??
  '';

const verdictOfNode = async (address: string): Promise<unknown> =>
  ((await (await fetch(`http://${address}/status`)).json()) as { verdict: unknown }).verdict;

it('is the same on the command line and on every node', async () => {
  const healthy = 'Healthy: survives the loss of 1 more node.';
  await until('it is healthy', async () => (await verdict()) === healthy);
  for (const address of cluster.nodes) {
    await until(address, async () => (await verdictOfNode(address)) === healthy);
  }
});

it('rxraft transfer names the new leader', async () => {
  const { stderr } = await cluster.client(['transfer']);
  expect(stderr).toMatch(/^n\d leads\n$/);
});

it('names a node that is paused 90 % of the time', async () => {
  const { leader, followers } = await cluster.live();
  const [{ id, pid } = leader] = followers;
  const text = new RegExp(`^${id} is slow: it is paused \\d0 % of the time\\. The cluster works`);
  const signal$ = interval(100).pipe(
    startWith(-1),
    map((at) => (at % 10 === 8 ? 'SIGCONT' : 'SIGSTOP')),
  );
  const pausing = signal$.subscribe((signal) => process.kill(pid, signal));
  try {
    await until(`it is ${text}`, async () => text.test(await verdict()), 60_000);
  } finally {
    pausing.unsubscribe();
    process.kill(pid, 'SIGCONT');
  }
});

it('is updated with --watch, until Ctrl-C', async () => {
  const { followers } = await cluster.live();
  const [{ id, pid } = { id: '', pid: 0 }] = followers;
  const watch = new Run(['status', '--watch', '--nodes', cluster.nodes.join()]);
  await watch.waitForOutput(/Healthy/);
  process.kill(pid, 'SIGKILL');
  await watch.waitForOutput(new RegExp(`${id} does not answer: start it`));
  expect((await watch.stop('SIGINT')).code).toBe(0);
});
