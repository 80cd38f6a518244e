/** Stops code of the app that does not return. */
import { createContext, Script } from 'node:vm';
import { clearSource } from 'msgpackr';
import type { Watchdog } from './run-limit.js';

/**
 * The timeout of a script also covers the functions that it calls. Node starts a thread for each
 * run that has a timeout.
 */
export function watchdogOf(): Watchdog {
  const script = new Script('work()');
  const globals: { work: (() => void) | null } = { work: null };
  const context = createContext(globals);
  return (work, limitMs) => {
    globals.work = work;
    try {
      script.runInContext(context, { timeout: Math.ceil(limitMs), displayErrors: false });
      return true;
    } catch (error) {
      if ((error as { code?: unknown } | null)?.code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT')
        throw error;
      // The work may have been decoding a record.
      clearSource();
      return false;
    } finally {
      globals.work = null;
    }
  };
}
