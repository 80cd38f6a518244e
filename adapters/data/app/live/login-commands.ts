/**
 * Lets a login follow its commands. The leader does not say what a command has read, so this node
 * tries it. `authenticate` runs again when a record of the command is deleted, or when the command
 * would give another answer, as login-answers.ts decides.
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
import { errorMessage } from '../../../errors.js';
import { readTables } from '../data/read.js';
import { AppError, codes } from '../wire/errors.js';
import type { TriedCommand } from './command-trial.js';
import { Trial } from './command-trial.js';
import type { Expectation } from './login-answers.js';
import { expectationOf, recordsIfSame } from './login-answers.js';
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
): Promise<Expectation> {
  const { node, runtime, logins } = sessions;
  await readTables(node, runtime.state, noop).catch((error: unknown) => {
    throw new AppError(codes.unavailable, errorMessage(error));
  });
  const expect = (): Expectation | null =>
    Trial.run(sessions, command, (trial) => expectationOf(trial, runtime.state.now()));
  let expected = expect();
  while (expected === null) {
    if (run.watching.closed) throw new AppError(codes.unavailable, 'the data is not ready');
    await firstValueFrom(timer(retrialMs, sessions.scheduler));
    expected = expect();
  }
  run.follow(logins.deletionsOf(expected.records), false);
  return expected;
}

function otherAnswer(
  sessions: Sessions,
  command: TriedCommand,
  expected: Expectation,
): Observable<void> {
  const { logins, scheduler, runtime } = sessions;
  const hasEnded$ = defer(() => {
    const { records, reads } =
      Trial.run(sessions, command, (trial) => ({
        records: recordsIfSame(trial, expected, runtime.state.now()),
        reads: trial.reads,
      })) ?? {};
    if (!records || !reads) return of(true);
    const due$ = logins.changesOf(reads).pipe(
      take(1),
      switchMap(() => timer(retrialMs, scheduler)),
      switchMap(() => sessions.mayTry$),
    );
    const deleted$ = logins.deletionsOf(records).pipe(map(() => true));
    return merge(deleted$, due$.pipe(map(() => false))).pipe(take(1));
  });
  return hasEnded$.pipe(repeat(), filter(Boolean), map(noop));
}
