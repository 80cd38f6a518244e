/**
 * Injects disk faults into the log of a node. The process loads it before the program, with
 * `node --import`, and reads commands from the standard input:
 *
 *     stall 200      from now on a write takes so many milliseconds more
 *     sync kept      the sync of the next write fails; the bytes are in the file all the same
 *     sync lost      the sync of the next write fails; the bytes are gone, as after fsyncgate
 *     space          the next write finds no space left
 *     well           no fault any more
 *
 * A fault occurs once, so a node that went on could write again. Each is a line on the standard
 * error, and so is the confirmation of `well`: no fault follows it. When the standard input closes,
 * the process ends: no node outlives the test.
 */
import { promises } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

const failures = {
  sync: { code: 'EIO', message: 'EIO: i/o error, write' },
  space: { code: 'ENOSPC', message: 'ENOSPC: no space left on device, write' },
};

let stallMs = 0;
/** @type {readonly string[] | null} */
let next = null;

/** Writes, or fails as the last command requests. */
async function writeWithFaults(write) {
  if (stallMs > 0) await sleep(stallMs);
  if (next === null) return write();
  const [kind, how] = next;
  next = null;
  process.stderr.write(`disk fault: ${kind} ${how ?? ''}\n`);
  if (how === 'kept') await write();
  const { code, message } = failures[kind];
  throw Object.assign(new Error(message), { code });
}

const { open } = promises;
promises.open = async (path, ...rest) => {
  const file = await open(path, ...rest);
  if (!/log-\d+$/.test(String(path))) return file;
  const { write } = file;
  file.write = (...bytes) => writeWithFaults(() => write.apply(file, bytes));
  return file;
};
syncBuiltinESMExports();

const lines = createInterface({ input: process.stdin });
lines.on('line', (line) => {
  const [kind, how] = line.split(' ');
  if (kind === 'stall') stallMs = Number(how);
  else if (kind === 'well') {
    [stallMs, next] = [0, null];
    process.stderr.write('disk is well\n');
  } else next = [kind, how];
});
lines.on('close', () => process.kill(process.pid, 'SIGKILL'));
// Stdin keeps the event loop alive: a node whose disk has failed must exit by itself nevertheless.
