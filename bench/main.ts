/**
 * Starts `run.ts` with its own process group and temporary folder, and removes both when the run
 * ends or is interrupted. The run can't do that itself: it handles no signal while a part blocks.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const interruptions: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'];

/** How long the processes get to end after a signal. */
const graceMs = 5000;

// The listeners stay during the cleanup, because npm repeats the terminal's signal.
const interrupted = new Promise<NodeJS.Signals>((resolve) => {
  for (const signal of interruptions) process.on(signal, resolve);
});

// The folder is in the project, because the system's temporary folder may be in memory.
const data = join(process.cwd(), 'data');
const isDataNew = mkdirSync(data, { recursive: true }) !== undefined;
const folder = mkdtempSync(join(data, 'bench-'));
// Under root, Postgres runs as another user.
chmodSync(folder, 0o755);

const run = fork(new URL('run.js', import.meta.url), process.argv.slice(2), {
  detached: true,
  env: { ...process.env, TMPDIR: folder },
  stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
});
const exited = once(run, 'exit').then(() => run.exitCode ?? 1);
const outcome = await Promise.race([exited, interrupted]);

// SIGINT comes first, because Postgres leaves its shared memory behind after SIGKILL.
await endGroup('SIGINT');
await endGroup('SIGKILL');
rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
if (isDataNew && readdirSync(data).length === 0) rmdirSync(data);

if (typeof outcome === 'number') process.exitCode = outcome;
else process.removeAllListeners(outcome).kill(process.pid, outcome);

async function endGroup(signal: NodeJS.Signals): Promise<void> {
  const deadline = performance.now() + graceMs;
  signalGroup(signal);
  while (signalGroup(0) && performance.now() < deadline) await sleep(20);
}

/** Returns false if no process of the run is left. The signal 0 only checks that. */
function signalGroup(signal: NodeJS.Signals | 0): boolean {
  try {
    return run.pid !== undefined && process.kill(-run.pid, signal);
  } catch {
    return false;
  }
}
