/** A Web Lock, so that only one tab or worker of an origin opens a database. */
import { ConfigError } from '../../lib/config.js';
import { errorOf } from './browser-errors.js';
import { StoreError } from './store.js';

export interface HeldLock {
  /** False after it was released, or stolen by a script of this origin. */
  readonly isHeld: boolean;
  release(): void;
}

/** The wait is counted in ticks, so a pause of this page counts only once. */
const ticksPerWait = 4;

/** A longer delay of `setTimeout` ends at once. */
const maxTickMs = 2 ** 31 - 1;

/**
 * Holds the lock until it is released, or the tab or worker ends. Rejects with a StoreError
 * 'locked' if another tab holds it for more than `waitMs`, and with a ConfigError without Web
 * Locks.
 */
export function holdLock(name: string, where: string, waitMs: number): Promise<HeldLock> {
  return new Promise((resolve, reject) => {
    const locks = lockManager();
    const waiting = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isHeld = false;
    const hold = (lock: Lock | null): Promise<void> | undefined => {
      if (lock === null) return undefined;
      clearTimeout(timer);
      isHeld = true;
      return new Promise((release) => {
        resolve({
          get isHeld() {
            return isHeld;
          },
          release: () => {
            isHeld = false;
            release();
          },
        });
      });
    };
    // Not acquired, released or stolen: a rejection has no effect after the promise was resolved.
    const onEnd = (cause: unknown): void => {
      clearTimeout(timer);
      isHeld = false;
      if (cause !== undefined && !waiting.signal.aborted) return reject(errorOf(where, cause));
      const text =
        'another tab or worker holds it: close that one, or use another database. ' +
        'If this page has opened it without running a node, close that store, as usingStore does';
      reject(new StoreError('locked', where, text));
    };
    const giveUp = (): void => {
      if (!isHeld) waiting.abort();
    };
    const wait = (ticks: number): void => {
      if (ticks > 0) {
        timer = setTimeout(wait, Math.min(waitMs / ticksPerWait, maxTickMs), ticks - 1);
      } else {
        // The grant may be on its way. It arrives before the answer to a later request.
        locks.request(name, { ifAvailable: true }, () => undefined).then(giveUp, giveUp);
      }
    };
    if (waitMs > 0) wait(ticksPerWait);
    const options = waitMs > 0 ? { signal: waiting.signal } : { ifAvailable: true as const };
    locks.request(name, options, hold).then(onEnd, onEnd);
  });
}

function lockManager(): LockManager {
  const { locks } = (globalThis.navigator ?? {}) as { readonly locks?: LockManager };
  if (locks !== undefined) return locks;
  const text = 'this page has no Web Locks: serve it over https, or from localhost';
  throw new ConfigError('database', text);
}
