/** Interrupts the real command, in a project of its own. Reads `/proc`, so it needs Linux. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { findPostgres } from '../../bench/peers/postgres.js';

const root = fileURLToPath(new URL('../../', import.meta.url));
const project = mkdtempSync(join(tmpdir(), 'interrupt-'));
const [data, temporary] = [join(project, 'data'), join(project, 'tmp')];

/** Its build makes a temporary folder, ignores signals, and never ends. */
const fakeGo = `#!/bin/sh
[ "$1" = version ] && exit
cd "$(mktemp -d)" && trap '' INT TERM && exec sleep 600
`;

beforeAll(() => {
  // Postgres runs as another user.
  chmodSync(project, 0o755);
  for (const name of ['bench', 'node_modules', 'package.json']) {
    symlinkSync(join(root, name), join(project, name));
  }
  mkdirSync(join(project, 'bin'));
  writeFileSync(join(project, 'bin', 'go'), fakeGo, { mode: 0o755 });
  const flags = ['-p', 'bench', '--noCheck', '--outDir', join(project, 'dist')];
  execFileSync('npx', ['tsc', ...flags], { cwd: root });
});

afterEach(() => {
  for (const { pid } of processes()) process.kill(pid, 'SIGKILL');
  for (const each of [data, temporary]) {
    rmSync(each, { recursive: true, force: true, maxRetries: 5 });
  }
});

afterAll(() => rmSync(project, { recursive: true }));

/** The processes whose working directory is in the project. */
function processes(): { pid: number; command: string }[] {
  return readdirSync('/proc').flatMap((name) => {
    try {
      if (!readlinkSync(`/proc/${name}/cwd`).startsWith(project)) return [];
      return [{ pid: Number(name), command: readFileSync(`/proc/${name}/cmdline`, 'utf8') }];
    } catch {
      return [];
    }
  });
}

function start(line: string): { pid: number; ended: Promise<unknown[]> } {
  mkdirSync(temporary);
  const child = spawn(process.execPath, ['dist/bench/main.js', ...line.split(' ')], {
    cwd: project,
    env: { ...process.env, TMPDIR: temporary, PATH: `${project}/bin:${process.env['PATH']}` },
    detached: true,
    stdio: 'ignore',
  });
  return { pid: child.pid ?? NaN, ended: once(child, 'exit') };
}

async function untilRunning(command: string): Promise<void> {
  await expect.poll(() => processes().some((each) => each.command.includes(command))).toBe(true);
}

const situations = [
  { during: 'a cluster runs', line: 'cluster', running: 'cli/main.js' },
  { during: 'a build blocks the part', line: 'libraries --peers', running: 'sleep' },
  ...(findPostgres() !== null
    ? [{ during: 'Postgres runs', line: 'orders --peers', running: 'walwriter' }]
    : []),
];
const interruptions = [
  { signal: 'SIGINT', to: 'group' },
  { signal: 'SIGTERM', to: 'process' },
] as const;

it.each(situations.flatMap((each) => interruptions.map((how) => ({ ...each, ...how }))))(
  '$signal to the $to leaves no process and no folder, while $during',
  async ({ line, running, signal, to }) => {
    const { pid, ended } = start(line);
    await untilRunning(running);
    process.kill(to === 'group' ? -pid : pid, signal);
    expect(await ended).toEqual([null, signal]);
    expect(processes()).toEqual([]);
    expect(existsSync(data)).toBe(false);
    expect(readdirSync(temporary)).toEqual([]);
  },
);

it('SIGKILL to the group leaves no process', async () => {
  const { pid } = start('cluster');
  await untilRunning('cli/main.js');
  process.kill(-pid, 'SIGKILL');
  await expect.poll(processes).toEqual([]);
});

it('a run that fails ends with the code 1, and leaves no folder', async () => {
  expect(await start('unknown').ended).toEqual([1, null]);
  expect(existsSync(data)).toBe(false);
});
