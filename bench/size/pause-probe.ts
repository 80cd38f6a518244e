/**
 * Loaded into a node with `--import`. Measures the longest CPU time of the main thread between two
 * timers, on Linux. SIGUSR2 writes the milliseconds to `<data folder>.pause`, and starts again.
 */
import { existsSync, openSync, readSync, writeFileSync } from 'node:fs';

const statistics = '/proc/thread-self/schedstat';
const file = existsSync(statistics) ? openSync(statistics, 'r') : null;
const buffer = Buffer.alloc(64);

function cpuMs(): number {
  if (file === null) return NaN;
  // Makes Linux count the time since its last tick.
  process.cpuUsage();
  return parseInt(buffer.toString('latin1', 0, readSync(file, buffer, 0, buffer.length, 0))) / 1e6;
}

let before = cpuMs();
let longestMs = 0;

setInterval(() => {
  const now = cpuMs();
  longestMs = Math.max(longestMs, now - before);
  before = now;
}, 2).unref();

process.on('SIGUSR2', () => {
  writeFileSync(`${process.argv[process.argv.indexOf('--data') + 1]}.pause`, String(longestMs));
  longestMs = 0;
});
