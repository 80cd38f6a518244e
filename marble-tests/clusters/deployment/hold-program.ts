/** An app whose orders each schedule timers and tasks, for an operator to hold and cancel. */
import { z } from 'zod';
import { cron, defineApp, table } from '../../../adapters/data/app/index.js';

export const taskTimeoutMs = 1500;

/** The operator cancels these names, and no others. */
export const cancelledNames = ['remind', 'refund'] as const;

/** A job is `NAME/ORDER`, which is also the key of its timer. */
export interface Program {
  readonly onTimer: (job: string) => void;
  readonly onTask: (job: string, attempt: number, signal: AbortSignal) => Promise<void>;
}

export type HeldApp = ReturnType<typeof heldApp>;

export function heldApp({ onTimer, onTask }: Program) {
  const { app, command, query, task } = defineApp({
    user: z.object({ id: z.string() }),
    tables: {
      /** All jobs, except the timers that have run. */
      jobs: table(z.null()),
      /** How many timers and firings have run. */
      runs: table(z.number()),
    },
  });
  const timer = () =>
    command.internal(z.string(), ({ db }, job) => {
      onTimer(job);
      db.jobs.delete(job);
      db.runs.set('timers', (db.runs.get('timers') ?? 0) + 1);
    });
  const taskWith = (attempts: number) =>
    task(z.string(), ({ attempt, signal }, job) => onTask(job, attempt, signal), {
      attempts,
      backoffMs: 20,
      timeoutMs: taskTimeoutMs,
    });
  const tick = command.internal(({ db }) => {
    onTimer('tick');
    db.runs.set('firings', (db.runs.get('firings') ?? 0) + 1);
  });
  return app({
    order: command.internal(z.number(), ({ db, schedule }, order) => {
      for (const name of ['expire', 'pay', 'mail', ...cancelledNames]) {
        db.jobs.set(`${name}/${order}`, null);
        schedule({ afterMs: Math.random() * 500, key: `${order}` }, name, `${name}/${order}`);
      }
    }),
    expire: timer(),
    remind: timer(),
    pay: taskWith(1),
    mail: taskWith(2),
    refund: taskWith(1),
    tick: cron('* * * * * *', tick),
    jobs: query.internal(({ db }) => db.jobs.keys()),
  });
}
