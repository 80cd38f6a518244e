/** Lets a command clean up before a signal ends its process. */
import { constants } from 'node:os';

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Calls can be nested. The last one ends the process, so that each can clean up. */
let running = 0;

/** A signal aborts the work, and ends the process after it. A second signal does not wait. */
export async function interruptible<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const controller = new AbortController();
  let received: NodeJS.Signals | undefined;
  const release = (): void => signals.forEach((name) => process.off(name, onSignal));
  const onSignal = (name: NodeJS.Signals): void => {
    received = name;
    release();
    controller.abort();
  };
  for (const name of signals) process.on(name, onSignal);
  running += 1;
  try {
    return await work(controller.signal);
  } finally {
    release();
    running -= 1;
    if (received !== undefined && running === 0) exitBy(received);
  }
}

function exitBy(name: NodeJS.Signals): void {
  // A shell stops its script only if the signal itself has ended the command.
  if (process.platform !== 'win32') process.once('exit', () => process.kill(process.pid, name));
  process.exit(128 + constants.signals[name]);
}
