/** Translates the calls of Better Auth into operations. */
import { randomUUID } from 'node:crypto';
import type { BetterAuthOptions } from 'better-auth';
import type { CustomAdapter, DBAdapter, Where } from 'better-auth/adapters';
import { createAdapterFactory } from 'better-auth/adapters';
import { ConfigError } from '../../../../lib/index.js';
import { parseInput } from '../model/schema.js';
import type { Condition } from './filter.js';
import type { Fields, Models, Row } from './models.js';
import { modelsOf, withDefaults } from './models.js';
import type { Operation } from './operations.js';
import { operationSchema } from './operations.js';
import { rejectRequest } from './refusals.js';
import type { Run, Runner } from './runner.js';
import { currentRequest } from './scope.js';

/** Its fields have the names that the options give them. */
interface Call extends Omit<Operation, 'type' | 'where'> {
  readonly modelKey?: string | undefined;
  readonly where?: readonly Where[] | undefined;
  readonly select?: readonly string[] | undefined;
}

const config = {
  adapterId: 'rxraft',
  supportsJSON: true,
  supportsArrays: true,
  supportsNumericIds: false,
};

/** Throws a ConfigError if the options need a table or an index that is not `defined`. */
export function adapterOf(
  runner: Pick<Runner, 'run' | 'transaction'>,
  defined: Models,
  options: BetterAuthOptions,
): DBAdapter {
  const models = modelsOf(options);
  for (const [model, { indexes }] of Object.entries(models)) {
    const known = defined[model]?.indexes.map((index) => JSON.stringify(index));
    if (known && indexes.every((index) => known.includes(JSON.stringify(index)))) continue;
    const cause = `the app lacks ${known ? 'an index of ' : ''}the table auth.${model}`;
    throw new ConfigError('database', `${cause}: give defineLogin the same plugins and fields`);
  }
  const create = (run: Run, transaction: DBAdapter['transaction'] | false): DBAdapter =>
    createAdapterFactory({
      config: { ...config, transaction },
      adapter: () => methodsOf(run, models),
    })(options);
  return create(runner.run, (work) =>
    runner.transaction(async (run) => work(create(run, false))).catch(rejectRequest),
  );
}

function methodsOf(run: Run, models: Models): CustomAdapter {
  const all = <T>(type: Operation['type'], call: Call): Promise<T> =>
    translate(run, models, type, call) as Promise<T>;
  const one = async <T>(type: Operation['type'], call: Call): Promise<T | null> =>
    (await all<T[]>(type, { ...call, limit: 1 }))[0] ?? null;
  return {
    create: async (call) => {
      const set = { ...call.data, id: String(call.data['id'] ?? randomUUID()) };
      await all('create', { ...call, set });
      return set;
    },
    findOne: (call) => one('find', call),
    findMany: (call) => all('find', call),
    count: (call) => all('count', call),
    update: (call) => one('update', { ...call, set: call.update as Fields }),
    updateMany: (call) => all('update', { ...call, set: call.update }),
    incrementOne: (call) => one('update', call),
    consumeOne: (call) => one('delete', call),
    delete: async (call) => {
      if (call.where.length > 0) await all('delete', call);
    },
    deleteMany: (call) => all('delete', call),
  };
}

async function translate(
  run: Run,
  models: Models,
  type: Operation['type'],
  call: Call,
): Promise<Fields[] | number> {
  const { modelKey: model = call.model, where = [], select = [] } = call;
  const fields = models[model]?.fields ?? {};
  const aliasOf = (field: string): string => fields[field]?.fieldName ?? field;
  const fieldOf = (alias: string): string =>
    Object.keys(fields).find((field) => aliasOf(field) === alias) ?? alias;
  const stored = (given: Fields = {}): Fields =>
    Object.fromEntries(Object.entries(given).map(([alias, value]) => [fieldOf(alias), value]));
  const conditionOf = ({ field: alias, value, operator = 'eq', ...rest }: Where): Condition => {
    const field = fieldOf(alias);
    const isDate = fields[field]?.type === 'date' && typeof value === 'string';
    return { ...rest, field, operator, value: isDate ? Date.parse(value) : value };
  };
  const operation = parseInput(operationSchema, {
    ...call,
    type,
    model,
    where: where.map(conditionOf),
    set: stored(call.set),
    increment: stored(call.increment),
    checksReferences: call.set !== undefined && (await currentRequest()) !== undefined,
  });
  const result = await run(operation as Operation).catch(rejectRequest);
  const names = select.length > 0 ? select : ['id', ...Object.keys(fields)];
  const returned = (row: Row): Fields =>
    Object.fromEntries(names.map((field) => [aliasOf(field), row[field]]));
  return typeof result === 'number'
    ? result
    : result.map((row) => returned(withDefaults(models[model], row)));
}
