/** Names, checks and finds the procedures of an app. */
import { ConfigError } from '../../../../lib/index.js';
import { maxDelayMs } from '../../../clock/internal.js';
import type { App, Group, Procedure, Procedures } from './define.js';
import { partsOf } from './guards.js';
import { asyncError, isSchema } from './schema.js';
import type { TableDefinitions } from './table.js';
import { triggersOf } from './trigger.js';

/** By their whole names, such as `cards.list`. Throws a ConfigError. */
export function proceduresOf(root: Group, tables: TableDefinitions): Procedures {
  const procedures: Record<string, Procedure> = {};
  const visit = (group: Group, prefix: string): void => {
    for (const [own, member] of Object.entries(group)) {
      const name = prefix + own;
      for (const each of [own, name]) requireName(each);
      // On a page, a group is a function.
      if (prefix !== '' && (own in Function.prototype || own === 'prototype')) {
        throw new ConfigError(name, `choose another name: each function has a member ${own}`);
      }
      if (isGroup(member)) visit(member, `${name}.`);
      else if (Object.hasOwn(procedures, name)) throw new ConfigError(name, 'define it only once');
      else procedures[name] = member;
    }
  };
  visit(root, '');
  for (const [name, procedure] of Object.entries(procedures)) {
    validate(name, procedures);
    if (procedure.table !== undefined) validatePresence(name, tables, procedure.table);
  }
  // A login adds its tables later, so the node checks those.
  triggersOf(procedures, (table) => Object.hasOwn(tables, table) || table.startsWith('auth.'));
  return procedures;
}

function isGroup(member: Procedure | Group): member is Group {
  const isObject = typeof member === 'object' && member !== null;
  return isObject && typeof member.kind !== 'string' && !isSchema(member);
}

function validatePresence(name: string, tables: TableDefinitions, table: string): void {
  if (!Object.hasOwn(tables, table)) {
    throw new ConfigError(name, 'give the name of a table: presence(table, schema, function)');
  }
  if (Object.values(tables[table]?.indexes ?? {}).every(Array.isArray)) return;
  const cause = 'a page that reconnects has two records for a moment';
  throw new ConfigError(name, `remove the unique index of ${table}: ${cause}`);
}

function validate(name: string, procedures: Procedures): void {
  const { kind, input, run, options }: Partial<Procedure> = procedures[name] ?? {};
  if (typeof run !== 'function') {
    throw new ConfigError(name, 'make it with command, query or task: (schema, function)');
  }
  if (input !== null) requireSchema(name, input);
  const { guards, body } = partsOf(run);
  if (guards.some((guard) => typeof guard !== 'function' || isAsyncFunction(guard))) {
    throw new ConfigError(name, 'give use() a function that is not async');
  }
  if (kind !== 'task' && isAsyncFunction(body)) {
    throw new ConfigError(name, asyncError(`a ${kind ?? ''}`).message);
  }
  const { onFailed, ...numbers } = options ?? {};
  if (onFailed !== undefined) requireCommand(`${name}.onFailed`, onFailed, procedures);
  for (const [field, number] of Object.entries(numbers)) {
    if (!['attempts', 'backoffMs', 'timeoutMs'].includes(field)) {
      throw new ConfigError(
        `${name}.${field}`,
        'a task has attempts, backoffMs, timeoutMs and onFailed',
      );
    }
    if (number >= 1 && number <= maxDelayMs) continue;
    throw new ConfigError(`${name}.${field}`, `give a number from 1 to ${maxDelayMs}`);
  }
}

function requireCommand(option: string, target: Procedure | string, procedures: Procedures): void {
  if (typeof target === 'string') {
    if (procedures[target]?.kind === 'command') return;
    throw new ConfigError(option, `there is no command ${target}`);
  }
  if (Object.values(procedures).includes(target) && target?.kind === 'command') return;
  throw new ConfigError(option, 'give a command, and add it to app({ … })');
}

export function requireName(name: string): void {
  // `await` and `JSON.stringify` would call these two.
  if (/^[a-z][\w.-]{0,63}$/i.test(name) && name !== 'then' && name !== 'toJSON') return;
  throw new ConfigError(name, 'choose another name: a letter, then up to 63 letters, digits or _');
}

export function requireSchema(name: string, schema: unknown): void {
  if (!isSchema(schema)) throw new ConfigError(name, 'give a schema of zod, valibot or the like');
}

function isAsyncFunction(value: unknown): boolean {
  return typeof value === 'function' && value.constructor.name === 'AsyncFunction';
}

export function procedureOf({ procedures }: App, name: string): Procedure | undefined {
  return Object.hasOwn(procedures, name) ? procedures[name] : undefined;
}

/** A procedure may have several, as during a rename. Throws a TypeError if it has none. */
export function namesOf({ procedures }: App, target: Procedure | string): [string, ...string[]] {
  if (typeof target !== 'object') return [target];
  const [first, ...rest] = Object.keys(procedures).filter((name) => procedures[name] === target);
  if (first !== undefined) return [first, ...rest];
  throw new TypeError('this procedure is no part of the app: add it to app({ … })');
}
