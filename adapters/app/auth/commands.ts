/** The internal commands that a login adds to an app, and its hook for the deletes of others. */
import * as v from 'valibot';
import type { DeleteHook } from '../data/layout.js';
import { beforeDelete } from '../data/layout.js';
import type { CommandContext, Procedure, Procedures } from '../model/define.js';
import { defineApp } from '../model/define.js';
import { setTimer } from '../leader/context.js';
import { Draft } from '../leader/draft.js';
import type { TableDefinitions } from '../model/table.js';
import { loginTimes } from '../wire/time-limits.js';
import { plainValues } from '../model/users.js';
import { equal } from './filter.js';
import type { Models } from './models.js';
import { byIndex, tableOf } from './models.js';
import { turnCall } from './names.js';
import type { Operation, Writer } from './operations.js';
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
import type { Sliced } from './search.js';
import { ticketSchema, TurnQueue } from './turns.js';

type Context = CommandContext<unknown, TableDefinitions>;

const expiring = ['session', 'verification'];

/** The `db`s whose current writes follow the references already, so the hook skips them. */
const cascading = new WeakSet();
/** The `batched` of each `db`: all deletes of a command share one batch. */
const batches = new WeakMap<object, number>();

export function commandsOf(models: Models): Procedures {
  const tables: TableDefinitions = {};
  const { internal } = defineApp({ user: v.unknown(), tables }).command;
  const turns = new TurnQueue();
  const upkeep = (command: Procedure): Procedure => ({ ...command, ignoresHold: true });
  return {
    'auth.write': internal(operationSchema, (context, operation) => {
      const result = run(context, models, (writer) => apply(writer, operation));
      // JSON would turn dates into text.
      return Buffer.from(plainValues.encode(result)).toString('base64');
    }),
    'auth.commit': internal(v.array(stepSchema), (context, steps) => {
      for (const { operation, yields } of steps) {
        if (yields && turns.has(subjectOf(operation), context.now)) throw conflictAt(operation);
      }
      run(context, models, (writer) => replay(writer, steps));
    }),
    [turnCall]: internal(ticketSchema, ({ now }, ticket) => turns.ask(ticket, now)),
    'auth.cascade': upkeep(
      internal(operationSchema, (context, operation) => {
        // A timer that outlived the last batch would delete records that are created later.
        context.cancel('auth.cascade', timerKey(operation));
        return run(context, models, (writer) => applyInBatches(writer, operation));
      }),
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
        run(context, models, (writer) => applyInBatches(writer, operation));
        scheduleSweep(context, model);
      }),
    ),
  };
}

/** Applies `onDelete` also when an operator or a command of the app deletes a record. */
export function withCascades(tables: TableDefinitions, models: Models): TableDefinitions {
  const hooked = Object.entries(models)
    .filter(([, { children }]) => children.length > 0)
    .map(([model]) => [
      `auth.${model}`,
      { ...tables[`auth.${model}`], [beforeDelete]: cascadeOf(models, model) },
    ]);
  return { ...tables, ...(Object.fromEntries(hooked) as TableDefinitions) };
}

/** Plans all writes before it makes the first one, because the command may catch a refusal. */
function cascadeOf(models: Models, parent: string): DeleteHook {
  return (draft, db, key) => {
    if (cascading.has(db) || !(draft instanceof Draft)) return;
    const deferred: Operation[] = [];
    const plan: Required<Writer> = {
      ...pendingWriter(models),
      db,
      batched: batches.get(db) ?? 0,
      defer: (operation) => deferred.push(operation),
    };
    complete(apply(plan, { type: 'delete', model: parent, where: [equal('id', key)] }));
    plan.pending.get(parent)?.delete(key);
    batches.set(db, plan.batched);
    cascading.add(db);
    try {
      for (const [model, rows] of plan.pending) {
        for (const [id, row] of rows) {
          if (row === null) tableOf(db, model).delete(id);
          else tableOf(db, model).set(id, row);
        }
      }
    } finally {
      cascading.delete(db);
    }
    for (const input of deferred) {
      const call = { name: 'auth.cascade', input, user: null, queue: 'command' } as const;
      setTimer(draft, { key: timerKey(input) }, call);
    }
  };
}

function timerKey(operation: Operation): string {
  return `${operation.type} ${subjectOf(operation)}`;
}

function complete<T>(slices: Sliced<T>): T {
  let step = slices.next();
  while (!step.done) step = slices.next();
  return step.value;
}

function run<T>(context: Context, models: Models, work: (writer: Writer) => Sliced<T>): T {
  const { db, schedule } = context;
  const changed = new Set<string>();
  cascading.add(db);
  const slices = work({
    db,
    models,
    batched: 0,
    write: (model, id, row) => {
      if (row === null) return void tableOf(db, model).delete(id);
      tableOf(db, model).set(id, row);
      changed.add(model);
    },
    defer: (operation) => schedule({ key: timerKey(operation) }, 'auth.cascade', operation),
  });
  const result = complete(slices);
  for (const model of expiring) if (changed.has(model)) scheduleSweep(context, model);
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
