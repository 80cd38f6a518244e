/** `rxraft start`: its output, the commands that it suggests, restarts and Ctrl-C. */
import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { cleanUp, Cluster, freePorts, isAlive, Run, temporaryFolder, until } from './cluster.js';

describe('a cluster on this machine', () => {
  let cluster: Cluster;

  beforeAll(async () => {
    cluster = await Cluster.start();
  });
  afterAll(cleanUp);

  it('prints the nodes with their processes, and the leader', async () => {
    const { leader, followers } = await cluster.live();
    for (const { id, address, pid } of [leader, ...followers]) {
      const leads = id === leader.id ? ', leads' : '';
      expect(cluster.run.output).toMatch(
        new RegExp(`^ +${id} +${address} +process ${pid}${leads}$`, 'm'),
      );
      expect(isAlive(pid)).toBe(true);
    }
  });

  it('prints commands that work', async () => {
    const lines = cluster.run.output.split('\n').map((line) => line.replace(/ +# .*$/, '').trim());
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
    expect(lines).toContain(`export RXRAFT_NODES=${cluster.nodes.join(',')}`);
    const commands = lines.filter((line) => line.startsWith('npx rxraft '));
    expect(commands).toEqual([
      'npx rxraft put color blue',
      'npx rxraft get color',
      'npx rxraft put color red --if blue',
      'npx rxraft status',
    ]);
    for (const command of commands) {
      const ran = await cluster.client(command.split(' ').slice(2));
      expect([command, ran.code, ran.stderr]).toEqual([command, 0, '']);
      if (command.includes(' get ')) expect(ran.stdout.toString()).toBe('blue');
    }
    expect((await cluster.client(['get', 'color'])).stdout.toString()).toBe('red');
  });

  it('prints how to kill the leader, the new leader, and the restart', async () => {
    const { leader } = await cluster.live();
    const [, pid] = /kill -9 (\d+)/.exec(cluster.run.output) ?? [];
    expect(Number(pid)).toBe(leader.pid);
    process.kill(Number(pid), 'SIGKILL');
    await cluster.run.waitForOutput(
      new RegExp(`${leader.id} \\(process ${pid}\\) was ended by SIGKILL`),
    );
    await cluster.run.waitForOutput(/started again in 2 s/);
    await cluster.run.waitForOutput(/n\d leads in term \d+/);
    await cluster.run.waitForOutput(new RegExp(`${leader.id} runs again: process \\d+`));
    const after = await cluster.live();
    expect(after.leader.term).toBeGreaterThan(leader.term);
  });

  it('refuses a second start on the same ports', async () => {
    const args = ['start', '--ports', cluster.ports.join(',')];
    const second = await new Run(args, { folder: cluster.folder }).ended;
    expect(second.code).toBe(1);
    expect(second.stderr).toContain(`${cluster.nodes[0]} is in use`);
    expect(second.stderr).toContain('Stop it, or choose other ports with --ports');
    expect((await cluster.client(['get', 'color'])).stdout.toString()).toBe('red');
  });

  it('refuses a second start with the same data', async () => {
    const other = await Cluster.start();
    await other.stop();
    const args = ['start', '--ports', other.ports.join(',')];
    const second = await new Run(args, { folder: cluster.folder }).ended;
    expect(second.code).toBe(1);
    expect(second.stderr).toMatch(/data\/n\d: another process, .* holds it/);
    expect((await cluster.client(['get', 'color'])).stdout.toString()).toBe('red');
    const { leader, followers } = await cluster.live();
    expect([leader, ...followers].every(({ pid }) => isAlive(pid))).toBe(true);
  });

  it('stops all nodes on Ctrl-C, and recovers all data', async () => {
    const { leader, followers } = await cluster.live();
    const { ran, elapsedMs } = await cluster.stop();
    console.log(`Ctrl-C: ${elapsedMs} ms`);
    expect(ran).toMatchObject({ code: 0, signal: null, stderr: '' });
    expect([leader, ...followers].filter(({ pid }) => isAlive(pid))).toEqual([]);

    cluster = await Cluster.start({ folder: cluster.folder, ports: cluster.ports });
    expect((await cluster.client(['get', 'color'])).stdout.toString()).toBe('red');
  });

  it('stops its nodes when it is killed', async () => {
    const { leader, followers } = await cluster.live();
    await cluster.run.stop('SIGKILL');
    const pids = [leader, ...followers].map(({ pid }) => pid);
    await expect.poll(() => pids.filter(isAlive)).toEqual([]);
    cluster = await Cluster.start({ folder: cluster.folder, ports: cluster.ports });
    expect((await cluster.client(['get', 'color'])).stdout.toString()).toBe('red');
  });
});

describe('a cluster with a node that does not start', () => {
  afterAll(cleanUp);

  it('prints the reason, and stops all nodes', async () => {
    const folder = temporaryFolder();
    const cluster = await Cluster.start({ folder });
    await cluster.stop();
    const twisted = ['start', '--ports', cluster.ports.join(','), '--cluster', 'another'];
    const ran = await new Run(twisted, { folder }).ended;
    expect(ran.code).toBe(1);
    expect(ran.stderr).toMatch(/n\d: rxraft: .*data\/n\d/);
    expect(ran.stderr).toMatch(/n\d could not be started/);
    const again = await Cluster.start({ folder, ports: cluster.ports });
    expect((await again.stop()).ran.code).toBe(0);
  });

  it('goes on with a majority if a disk is full, and takes that node back when it has room', async () => {
    const cluster = await Cluster.start();
    await cluster.client(['put', 'color', 'blue']);
    await cluster.stop();
    const { folder, ports } = cluster;
    const markOf = (id: string): string => join(folder, 'data', `${id}.full`);
    writeFileSync(
      join(folder, 'full-disk.cjs'),
      `const { existsSync, promises } = require('node:fs');
      const { open } = promises;
      promises.open = async (path, ...rest) => {
        if (!existsSync(require('node:path').dirname(path) + '.full')) return open(path, ...rest);
        throw Object.assign(new Error('ENOSPC'), { code: 'ENOSPC' });
      };`,
    );
    const env = { NODE_OPTIONS: '--require ./full-disk.cjs' };
    const start = () => new Run(['start', '--ports', ports.join(',')], { folder, env });
    for (const id of ['n2', 'n3']) writeFileSync(markOf(id), '');
    expect(await start().ended).toMatchObject({ code: 1 });

    rmSync(markOf('n2'));
    const run = start();
    await run.waitForOutput(/n3: rxraft: .*no space left/);
    await run.waitForOutput(/Ctrl-C stops the cluster/);
    expect((await cluster.client(['put', 'color', 'red'])).code).toBe(0);
    rmSync(markOf('n3'));
    await until('n3 is back', async () => (await cluster.report()).verdict.startsWith('Healthy'));
  });
});

describe('--election-timeout-ms', () => {
  afterAll(cleanUp);

  it('reaches each node of rxraft start', async () => {
    const args = ['start', '--ports', (await freePorts(1)).join(), '--election-timeout-ms', '450'];
    const run = new Run(args, { folder: temporaryFolder() });
    await run.waitForOutput(/kill -9 \d+/);
    const [, pid = ''] = /kill -9 (\d+)/.exec(run.output) ?? [];
    const command = execFileSync('ps', ['-ww', '-o', 'args=', '-p', pid], { encoding: 'utf8' });
    expect(command).toContain('--election-timeout-ms 450');
  });
});
