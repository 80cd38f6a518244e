/** Runs the jobs of a campaign one at a time, and reports what they find. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

/** A job may take a range of seeds from its own on. */
const seedsPerJob = 10_000;

const clockOf = (ms) =>
  `${Math.floor(ms / 60_000)}:${String(Math.floor(ms / 1000) % 60).padStart(2, '0')}`;

/** Resolves with whether the command has passed. */
async function runJob(command, log) {
  const file = openSync(log, 'w');
  // The printed command must be all that determines a job.
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('RXRAFT_'));
  const env = { ...Object.fromEntries(inherited), NO_COLOR: '1' };
  const child = spawn(command, { shell: true, env, stdio: ['ignore', file, file] });
  closeSync(file);
  const [code] = await once(child, 'exit');
  return code === 0;
}

/**
 * The next job comes from the part that has had the least time. Without `minutes`, each job runs
 * once. With it, jobs that take a seed run again until the time is over. Resolves with the finds.
 */
export async function runCampaign(parts, { minutes, seed, logs, signal, print = console.log }) {
  const begin = performance.now();
  const elapsedMs = () => performance.now() - begin;
  const say = (text) => print(`${clockOf(elapsedMs()).padStart(6)}  ${text}`);
  const hasTime = () => !signal?.aborted && elapsedMs() < (minutes ?? Infinity) * 60_000;
  const states = Object.entries(parts).map(([name, { jobs, lacks }]) => {
    const lacking = lacks?.();
    // Short campaigns reach different jobs.
    const queue = lacking ? [] : jobs.map((_, at) => jobs[(at + seed) % jobs.length]);
    return { name, lacking, queue, total: jobs.length, runs: 0, ms: 0 };
  });
  const finds = [];

  for (let number = 0; hasTime(); number += 1) {
    const [part] = states.filter(({ queue }) => queue.length > 0).sort((a, b) => a.ms - b.ms);
    if (part === undefined) break;
    const job = part.queue.shift();
    if (minutes !== undefined && job.includes('{seed}')) part.queue.push(job);
    const command = job.replaceAll('{seed}', seed + number * seedsPerJob);
    const log = join(logs, `${number + 1}-${part.name}.log`);
    const startMs = elapsedMs();
    say(`${part.name}: ${command}`);
    const progress = setInterval(() => say(`  still running, see ${log}`), 30_000);
    const hasPassed = await runJob(command, log).finally(() => clearInterval(progress));
    if (signal?.aborted) break;
    part.runs += 1;
    part.ms += elapsedMs() - startMs;
    say(hasPassed ? '  passed' : '  FAILED');
    if (hasPassed) rmSync(log);
    else {
      finds.push({ command, log });
      print(readFileSync(log, 'utf8').split('\n').slice(-40).join('\n'));
    }
  }

  print('');
  for (const { name, lacking, total, runs, ms } of states) {
    const reached = lacking
      ? `left out: it needs ${lacking}`
      : `${Math.min(runs, total)} of ${total} jobs`;
    const again = runs > total ? `, and ${runs - total} with further seeds` : '';
    print(`${clockOf(ms).padStart(6)}  ${name.padEnd(14)}${reached}${again}`);
  }
  for (const { command, log } of finds) print(`\nA find is in ${log}. To repeat it:\n  ${command}`);
  if (finds.length > 0) print('After a change of the source, run `npm run build` first.');
  const runs = states.reduce((sum, part) => sum + part.runs, 0);
  print(`\n${runs - finds.length} passed, ${finds.length} failed`);
  return finds;
}
