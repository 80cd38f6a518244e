/** What callers and developers learn when a schema or a command refuses. */
import { firstValueFrom } from 'rxjs';
import * as v from 'valibot';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import { AppError, defineApp, Refused, table } from '../../../adapters/data/app/index.js';
import type { Schema } from '../../../adapters/data/app/model/schema.js';
import { parseInput } from '../../../adapters/data/app/model/schema.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const custom = (validate: Schema['~standard']['validate']): Schema => ({
  '~standard': { version: 1, vendor: 'custom', validate },
});
const { command, query, app } = defineApp({ user: z.string(), tables: {} });
const data = { fields: ['name', '\ud83c'], free: 0 };

function refuse(): never {
  throw new Refused('taken', 'the name is taken', data);
}

function faultOf(schema: Schema, input: unknown): AppError {
  try {
    return parseInput(schema, input) as never;
  } catch (error) {
    return error as AppError;
  }
}

const Form = z.object({ name: z.string('no name'), tags: z.array(z.string('no tag')) });
const Link = z.string().refine((text) => new URL(text).host !== '');
const forms = app({
  save: command(Form, refuse),
  check: query(Form, refuse),
  link: command(Link, () => null),
});

describe.each(['page', 'server'])('a %s', (caller) => {
  const issues = [
    { path: ['name'], message: 'no name' },
    { path: ['tags', 1], message: 'no tag' },
  ];
  const message = 'the input is invalid: name: no name; tags.1: no tag';

  it.each([
    ['all bad fields', { tags: ['', 1] }, { code: 'rxraft/invalid', message, issues }],
    [
      'the fields that no table can store',
      JSON.parse('{ "name": "\\ud83c", "tags": ["", { "__proto__": 1 }] }'),
      { code: 'rxraft/invalid', issues: [{ path: ['name'] }, { path: ['tags', 1, '__proto__'] }] },
    ],
    ['the data of a Refused', { name: '', tags: [] }, { name: 'Refused', code: 'taken', data }],
  ])('gets %s from commands and queries', async (_, input, error) => {
    const cluster = new SteppedCluster(forms);
    const api = caller === 'page' ? cluster.connect('ann', ['b']) : cluster.node('b').as('ann');
    await expect(cluster.settle(api.command.save(input as never))).rejects.toMatchObject(error);
    const checked = firstValueFrom(api.query.check(input as never));
    await expect(cluster.settle(checked)).rejects.toMatchObject(error);
  });
});

describe('an error', () => {
  it('lists all fields that JSON does not carry', async () => {
    const cluster = new SteppedCluster(forms);
    const saved = cluster.connect('ann').command.save({ name: new Set(), tags: [1n] } as never);
    await expect(cluster.settle(saved)).rejects.toMatchObject({
      issues: [{ path: ['name'] }, { path: ['tags', 0] }],
    });
  });

  it('lists at most 100 issues, and fewer long ones', () => {
    const { issues, message } = faultOf(v.array(v.string('no')), upTo(5000));
    expect(issues).toEqual(upTo(100).map((at) => ({ path: [at], message: 'no' })));
    expect(message).toMatch(/; and 4900 more$/);
    const long = Object.fromEntries(upTo(100).map((at) => [`${at}`.padEnd(2000, '\0'), 1]));
    expect(JSON.stringify(faultOf(z.record(z.string(), z.null()), long)).length).toBeLessThan(23e3);
  });

  it('refuses data that is too long, or not JSON', () => {
    expect(() => new Refused('a', 'b', { left: 1n })).toThrow('left is a bigint');
    expect(() => new Refused('a', 'b', 'x'.repeat(16_384))).toThrow('at most 16384 characters');
  });

  it('sends only the data that its constructor got', () => {
    const error = Object.assign(new Refused('a'), { data: 'secret', issues: [1n] });
    expect(error.toJSON()).toStrictEqual({ code: 'a', message: 'a', outcome: 'notApplied' });
  });

  it.each<unknown>([1n, Object.create(null), 'x'.repeat(9000)])(
    'is short JSON with odd fields, %#',
    (odd) => {
      const error = Object.assign(new AppError('', ''), { code: odd, message: odd, outcome: odd });
      expect(JSON.stringify(error).length).toBeLessThan(2100);
    },
  );
});

describe('an exception in a schema', () => {
  it('reaches onError', async () => {
    const cluster = new SteppedCluster(forms);
    expect(await cluster.codeOf(cluster.connect('ann').command.link('?'))).toBe('rxraft/internal');
    expect(cluster.reported).toEqual(['command link: Invalid URL']);
  });

  it('may be a Refused', () => {
    expect(faultOf(z.string().transform(refuse), '')).toMatchObject({ code: 'taken', data });
  });

  it('becomes the cause if only a promise has it', async () => {
    const error = faultOf(custom(Link['~standard'].validate), '?');
    await new Promise(setImmediate);
    expect(error.cause).toMatchObject({ message: 'Invalid URL' });
  });
});

describe('an async schema', () => {
  const checked = z.string().refine(async () => true);

  it.each<[string, Schema]>([
    ['an async function', custom(async (value) => ({ value }))],
    ['a promise', custom(() => Promise.reject(new Error()))],
    ['valibot', v.objectAsync({})],
    ['a refinement of zod', z.object({ name: checked })],
    ['a transform of zod', z.string().transform(async (text) => text)],
    ['superRefine', z.string().superRefine(async () => undefined)],
    ['a refinement of zod 3', z3.object({ name: z3.string().refine(async () => true) })],
    ['a transform of zod 3', z3.string().transform(async (text) => text)],
  ])('fails at its first promise: %s', (name, schema) => {
    expect(() => app({ run: command(schema, () => null) })).not.toThrow();
    const input = name.includes('refinement') ? { name: '' } : '';
    expect(faultOf(schema, input).message).toMatch('a schema must not be async');
  });

  it('is not called at the start', () => {
    const validate = vi.fn(async (value: unknown) => ({ value }));
    const schema = custom(validate);
    const own = defineApp({ user: schema, tables: { rows: table(schema) } });
    new SteppedCluster(own.app({ run: own.command(schema, () => null) }));
    expect(validate).not.toHaveBeenCalled();
  });
});
