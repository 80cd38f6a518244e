/** The internal commands that a login adds to an app. */
import * as v from 'valibot';
import type { CommandContext, Procedure, Procedures } from '../model/define.js';
import { defineApp } from '../model/define.js';
import type { TableDefinitions } from '../model/table.js';
import { triggerOf } from '../run/blame.js';
import { loginTimes } from '../wire/time-limits.js';
import { plainValues } from '../model/users.js';
import { TableWrites } from './cascades.js';
import type { Models } from './models.js';
import { byIndex, tableOf } from './models.js';
import { turnCall } from './names.js';
import type { Operation, Written } from './operations.js';
import {
  apply,
  applyInBatches,
  conflictAt,
  operationSchema,
  pendingWriter,
  replay,
  stepSchema,
  subjectOf,
} from './operations.js';
import { marked } from './refusals.js';
import { complete } from './search.js';
import { ticketSchema, TurnQueue } from './turns.js';

type Context = CommandContext<unknown, TableDefinitions>;

const expiring = ['session', 'verification'];

export function commandsOf(models: Models): Procedures {
  const tables: TableDefinitions = {};
  const { internal } = defineApp({ user: v.unknown(), tables }).command;
  const turns = new TurnQueue();
  const upkeep = (command: Procedure): Procedure => ({ ...command, ignoresHold: true });
  return {
    'auth.write': internal(operationSchema, (context, operation): Written => {
      try {
        return run(context, models, (writer) => {
          const result = complete(apply(writer, operation));
          // JSON would turn dates into text.
          const encoded = Buffer.from(plainValues.encode(result)).toString('base64');
          return { encoded, waiting: writer.waiting };
        });
      } catch (error) {
        throw triggerOf(error) === undefined ? error : marked(error);
      }
    }),
    'auth.commit': internal(v.array(stepSchema), (context, steps) => {
      for (const { operation, yields } of steps) {
        if (yields && turns.has(subjectOf(operation), context.now)) throw conflictAt(operation);
      }
      // The transaction has seen no trigger, so its results are checked before the first one runs.
      const writes = complete(replay({ ...pendingWriter(models), db: context.db }, steps));
      try {
        return run(context, models, (writer) => {
          for (const { operation, isBatched } of writes) {
            complete<unknown>((isBatched ? applyInBatches : apply)(writer, operation));
          }
          return writer.waiting.length > 0 ? writer.waiting : undefined;
        });
      } catch (error) {
        throw marked(error);
      }
    }),
    [turnCall]: internal(ticketSchema, ({ now }, ticket) => turns.ask(ticket, now)),
    'auth.cascade': upkeep(
      internal(operationSchema, (context, operation) =>
        run(context, models, (writer) => {
          writer.cancel(operation);
          complete(applyInBatches(writer, operation));
          return writer.hasMore;
        }),
      ),
    ),
    'auth.sweep': upkeep(
      internal(v.picklist(expiring), (context, model) => {
        const operation: Operation = {
          type: 'delete',
          model,
          where: [
            {
              field: 'expiresAt',
              operator: 'lte',
              value: new Date(context.now - loginTimes.keepExpiredMs),
            },
          ],
          sortBy: { field: 'expiresAt', direction: 'asc' },
        };
        run(context, models, (writer) => complete(applyInBatches(writer, operation)));
        scheduleSweep(context, model);
      }),
    ),
  };
}

function run<T>(context: Context, models: Models, work: (writer: TableWrites) => T): T {
  const writer = new TableWrites(context.db, models);
  const result = work(writer);
  for (const model of expiring) if (writer.changed.has(model)) scheduleSweep(context, model);
  return result;
}

/** An empty table has no timer, so a login does not prolong the marble tests of its app. */
function scheduleSweep({ db, now, schedule }: Context, model: string): void {
  const oldest = byIndex(tableOf(db, model), ['expiresAt']).range({ gte: -Infinity }).first();
  if (oldest === undefined) return;
  const due = Math.max(Number(oldest['expiresAt']) + loginTimes.keepExpiredMs, now + 1);
  schedule(
    { at: Math.ceil(due / loginTimes.sweepMs) * loginTimes.sweepMs, key: model },
    'auth.sweep',
    model,
  );
}
