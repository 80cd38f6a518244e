/**
 * Lets a login follow its commands. The leader does not say what a command has read, so this node
 * tries it. `authenticate` runs again when a record of the command is deleted, or when the command
 * would give another kind of answer. Other changes do not count, because two pages that touch one
 * session would cause each other's runs.
 */
import type { Observable } from 'rxjs';
import {
  defer,
  filter,
  firstValueFrom,
  map,
  merge,
  noop,
  of,
  repeat,
  switchMap,
  take,
  timer,
} from 'rxjs';
import { errorMessage } from '../../errors.js';
import { readTables } from '../data/read.js';
import { AppError, codes } from '../wire/errors.js';
import type { Trial, TriedCommand } from './command-trial.js';
import { tryCommand } from './command-trial.js';
import type { LoginRun } from './login-run.js';
import type { Sessions } from './sessions.js';

/** Between a change and the next trial, so that a busy record costs a page one trial a second. */
const retrialMs = 1000;

/** Resolves with the result of `send`. */
export async function sendFollowed(
  sessions: Sessions,
  run: LoginRun,
  command: TriedCommand,
  send: () => Promise<unknown>,
): Promise<unknown> {
  const before = await followFirstTrial(sessions, run, command);
  try {
    return await send();
  } finally {
    if (!run.watching.closed) run.follow(otherAnswer(sessions, command, before), false);
  }
}

/** It precedes the command, which may use up a ticket, and sees all that is committed. */
async function followFirstTrial(
  sessions: Sessions,
  run: LoginRun,
  command: TriedCommand,
): Promise<Trial> {
  const { node, runtime, logins } = sessions;
  await readTables(node, runtime.state, noop).catch((error: unknown) => {
    throw new AppError(codes.unavailable, errorMessage(error));
  });
  let trial = tryCommand(sessions, command);
  while (trial === null) {
    if (run.watching.closed) throw new AppError(codes.unavailable, 'the data is not ready');
    await firstValueFrom(timer(retrialMs, sessions.scheduler));
    trial = tryCommand(sessions, command);
  }
  run.follow(logins.deletionsOf(trial.records), false);
  return trial;
}

function otherAnswer(
  sessions: Sessions,
  command: TriedCommand,
  { second: expected, isSingleUse }: Trial,
): Observable<void> {
  const { logins, scheduler } = sessions;
  const hasEnded$ = defer(() => {
    const trial = tryCommand(sessions, command);
    if (trial?.first !== expected) return of(true);
    const due$ = logins.changesOf(trial.reads).pipe(
      take(1),
      switchMap(() => timer(retrialMs, scheduler)),
      switchMap(() => sessions.mayTry$),
    );
    // A ticket that is marked as used may be deleted later.
    const deleted$ = logins.deletionsOf(isSingleUse ? [] : trial.records).pipe(map(() => true));
    return merge(deleted$, due$.pipe(map(() => false))).pipe(take(1));
  });
  return hasEnded$.pipe(repeat(), filter(Boolean), map(noop));
}
