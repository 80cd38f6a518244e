/** Stops code of the app that does not return. */
import { createContext, Script } from 'node:vm';
import { clearSource } from 'msgpackr';
import { ConfigError } from '../../../../lib/index.js';
import type { Watchdog } from './run-limit.js';

/**
 * Evaluates to a function that queues a microtask of its context. Its `then` makes no promise, so
 * the async hooks of the program open no async scope around the microtask.
 */
const microtaskSource = `{
  class NoPromise {
    constructor(executor) { executor(() => {}, () => {}); }
  }
  class Settled extends Promise {
    static [Symbol.species] = NoPromise;
  }
  const settled = Settled.resolve();
  (work) => void settled.then(() => work());
}`;

/**
 * The timeout of a script also covers the functions that it calls. Node starts a thread for each
 * run that has a timeout. Throws a ConfigError.
 */
export function watchdogOf(): Watchdog {
  requireContextFrames();
  const script = new Script('work()');
  const globals: { work: (() => void) | null } = { work: null };
  const context = createContext(globals);
  const watchdog: Watchdog = (work, limitMs) => {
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
  return Object.assign(watchdog, { isolate: microtaskRunner() });
}

function requireContextFrames(): void {
  const flags = [...process.execArgv, process.env['NODE_OPTIONS']].join(' ');
  if (!/--no[-_]async[-_]context[-_]frame/.test(flags)) return;
  const cause = "one user's async context would reach the code of the next user";
  throw new ConfigError('runtime', `${cause}: run Node without --no-async-context-frame`);
}

/**
 * A stop within `AsyncLocalStorage.snapshot()` would end the process. A microtask has its own copy
 * of the async context, too, and a `vm` context can run its microtasks synchronously.
 */
function microtaskRunner(): NonNullable<Watchdog['isolate']> {
  const context = createContext({}, { microtaskMode: 'afterEvaluate' });
  const enqueue = new Script(microtaskSource).runInContext(context) as (work: () => void) => void;
  const empty = new Script('');
  return <T>(code: () => T): T => {
    let outcome: { readonly result: T } | { readonly error: unknown } | undefined;
    const runOnce = (): NonNullable<typeof outcome> => {
      try {
        return (outcome ??= { result: code() });
      } catch (error) {
        return (outcome = { error });
      }
    };
    enqueue(runOnce);
    empty.runInContext(context);
    // Microtasks do not nest, so a run within another one has not begun yet.
    const ended = runOnce();
    if ('error' in ended) throw ended.error;
    return ended.result;
  };
}
