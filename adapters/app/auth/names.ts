/**
 * The names of the login's internal commands. An app's names begin with a letter, so a name that
 * begins with `$` can't take one of them. Only `auth.write`, `auth.commit`, `auth.cascade` and
 * `auth.sweep` lack it, because stored timers and all releases with a login use them.
 */
import type { Calls } from '../client/api.js';
import type { Procedures } from '../model/define.js';
import { AppError, codes } from '../wire/errors.js';

export const countCall = '$auth.count';
export const turnCall = '$auth.turn';

/** Nodes of 0.5 call these commands without the `$`. They get such a name if the app leaves it. */
export function withOldNames(procedures: Procedures): Procedures {
  const old = [countCall, turnCall].flatMap((name) => {
    const procedure = procedures[name];
    return procedure && !(name.slice(1) in procedures) ? [[name.slice(1), procedure] as const] : [];
  });
  return { ...procedures, ...Object.fromEntries(old) };
}

/** Runs a command of the login, also under a leader of 0.5. */
export function callLogin(calls: Calls, name: string, input: unknown): Promise<unknown> {
  const { procedures = {} } = calls;
  const oldName = name.slice(1);
  return calls.command(name, input).catch((error: unknown) => {
    const isUnknown = error instanceof AppError && error.code === codes.notFound;
    if (!isUnknown || !procedures[name] || procedures[oldName] !== procedures[name]) throw error;
    return calls.command(oldName, input);
  });
}
