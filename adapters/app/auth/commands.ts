/** The internal commands that a login adds to an app. */
import * as v from 'valibot';
import type { CommandContext, Procedures } from '../define.js';
import { defineApp } from '../define.js';
import type { TableDefinitions } from '../table.js';
import { loginTimes } from '../time-limits.js';
import { plainValues } from '../users.js';
import type { Models } from './models.js';
import { byIndex, tableOf } from './models.js';
import type { Operation, Writer } from './operations.js';
import { apply, applyInBatches, operationSchema, replay } from './operations.js';
import type { Sliced } from './search.js';

type Context = CommandContext<unknown, TableDefinitions>;

const expiring = ['session', 'verification'];

export function commandsOf(models: Models): Procedures {
  const tables: TableDefinitions = {};
  const { internal } = defineApp({ user: v.unknown(), tables }).command;
  const steps = v.array(v.object({ operation: operationSchema, digest: v.string() }));
  return {
    'auth.write': internal(operationSchema, (context, operation) => {
      const result = run(context, models, (writer) => apply(writer, operation));
      // JSON would turn dates into text.
      return Buffer.from(plainValues.encode(result)).toString('base64');
    }),
    'auth.commit': internal(steps, (context, all) =>
      run(context, models, (writer) => replay(writer, all)),
    ),
    'auth.cascade': internal(operationSchema, (context, operation) =>
      run(context, models, (writer) => applyInBatches(writer, operation)),
    ),
    'auth.sweep': internal(v.picklist(expiring), (context, model) => {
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
  };
}

function run<T>(context: Context, models: Models, work: (writer: Writer) => Sliced<T>): T {
  const { db, schedule } = context;
  const changed = new Set<string>();
  const slices = work({
    db,
    models,
    batched: 0,
    write: (model, id, row) => {
      if (row === null) return void tableOf(db, model).delete(id);
      tableOf(db, model).set(id, row);
      changed.add(model);
    },
    defer: (operation) => schedule({}, 'auth.cascade', operation),
  });
  let step = slices.next();
  while (!step.done) step = slices.next();
  for (const model of expiring) if (changed.has(model)) scheduleSweep(context, model);
  return step.value;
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
