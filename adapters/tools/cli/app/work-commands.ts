/** The commands for the timers, tasks and crons of an app. */
import type { Command } from 'commander';
import { timersTable } from '../../../data/app/internal.js';
import { AppError } from '../../../data/app/index.js';
import { counted, stripControlChars, toText } from '../../../codec/internal.js';
import { errorMessage, OutcomeUnknown } from '../../../errors.js';
import type { ClientFlags } from '../shell/client-commands.js';
import { client, keyCommand } from '../shell/client-commands.js';
import { InputError, UsageError } from '../shell/input.js';
import { writeOutput } from '../shell/output.js';
import { withProgress } from '../shell/progress.js';
import { AdminClient } from './admin-client.js';
import { applyEdit } from './records.js';

interface CancelFlags extends ClientFlags {
  readonly all?: true;
}

const holdHelp = `
The hold lasts until rxraft resume. Running tasks are aborted, and run again
after it. Commands, queries, triggers and migrations go on.
During the hold, rxraft retry is refused.

A former leader that is frozen or cut off learns of the hold late. Until then,
it can still begin the attempts that it had claimed before.
`;

const cancelHelp = `
--all also removes the work that real users have caused, so save it first:
  $ rxraft export '$timers/refund/' refunds.jsonl && rxraft cancel --all refund

--all leaves crons, and counts them. It works in batches, so it can miss a
timer that is set meanwhile. If it is interrupted, repeat only the cancel.
`;

const skipHelp = `
For a cron that the app declares, give '$cron/NAME'.
For a cron that a command has started with schedule, give NAME/KEY.
`;

export function addWorkCommands(program: Command): void {
  const timerCommand = (type: 'retry' | 'cancel' | 'skip', description: string): Command =>
    keyCommand(program, type, description)
      .argument('<timer>', `NAME/KEY: see rxraft list '${timersTable}/'`)
      .action((given: string, flags: CancelFlags) => {
        const key = given.replace(/^\$timers\//, '');
        if (type === 'cancel' && !flags.all && !key.includes('/')) {
          throw new InputError(`${toText(key)}: not found. Give NAME/KEY, or add --all to a name`);
        }
        return flags.all
          ? cancelAll(key, flags)
          : applyEdit({ type, table: timersTable, key }, flags);
      });
  client(program, 'hold', 'Let no further timer, task or cron of an app begin.')
    .addHelpText('after', holdHelp)
    .action(hold);
  client(program, 'resume', 'End the hold of an app: run its timers.').action(resume);
  timerCommand('retry', 'Run a timer or a failed task of an app now.');
  timerCommand('cancel', 'Remove a timer or a failed task of an app.')
    .option('--all', 'give only NAME: remove each pending or failed one')
    .addHelpText('after', cancelHelp);
  timerCommand('skip', 'Skip the firings of a cron that are due.').addHelpText('after', skipHelp);
}

async function hold(flags: ClientFlags): Promise<void> {
  const isNew = await new AdminClient(flags).ask({ type: 'hold' });
  await writeOutput(
    `The app ${isNew ? 'is on hold' : 'is on hold already'}: no timer, task or cron begins.\n` +
      'Commands and queries go on. rxraft status counts the pending work,\n' +
      'and rxraft resume ends the hold.\n',
  );
}

async function resume(flags: ClientFlags): Promise<void> {
  const wasHeld = await new AdminClient(flags).ask({ type: 'resume' });
  const text = wasHeld ? 'The hold has ended' : 'The app is not on hold';
  await writeOutput(`${text}: timers, tasks and crons run.\n`);
}

async function cancelAll(name: string, flags: ClientFlags): Promise<void> {
  if (!/^[^/]{1,64}$/.test(name)) {
    throw new UsageError('--all takes a name without a key, as in: rxraft cancel --all refund');
  }
  const admin = new AdminClient(flags);
  const shown = stripControlChars(name);
  const done = { count: 0, crons: 0 };
  const summary = (): string => `Cancelled ${done.count.toLocaleString('en-US')} of ${shown}`;
  const run = async (): Promise<void> => {
    let after: string | undefined;
    do {
      const { count, crons, next } = await admin.ask({ type: 'cancelAll', name, after });
      done.count += count;
      done.crons += crons;
      after = next;
    } while (after !== undefined);
  };
  try {
    await withProgress(run(), () => `${summary()} so far`, process.stderr.isTTY);
  } catch (cause) {
    const isUnknown = cause instanceof OutcomeUnknown;
    if (done.count === 0 && cause instanceof AppError) throw cause;
    const text = `${errorMessage(cause)}\n${summary()}${isUnknown ? ', and maybe more' : ''}`;
    throw new (isUnknown ? OutcomeUnknown : InputError)(`${text}. Repeat the command.`, { cause });
  }
  const crons = `This leaves ${counted(done.crons, 'cron')}. rxraft skip skips the due firings.\n`;
  await writeOutput(`${summary()}.\n${done.crons > 0 ? crons : ''}`);
}
