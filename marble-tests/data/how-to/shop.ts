/** Runs a program of the shop on three nodes in virtual time, with an operator. */
import { noop } from 'rxjs';
import { onTestFinished, vi } from 'vitest';
import type { z } from 'zod';
import { Admin } from '../../../adapters/data/app/admin/admin.js';
import { errorOf } from '../../../adapters/data/app/wire/errors.js';
import type { App, Procedure, TableDefinition } from '../../../adapters/data/app/index.js';
import type { Sessions } from '../../../adapters/data/app/live/sessions.js';
import { SteppedCluster } from '../app/stepped-cluster.js';
import { Snippets } from '../../snippets.js';

export type Program = App<
  z.ZodString,
  Record<string, TableDefinition>,
  Record<'begin', Procedure<'command', true, [string], string>> &
    Record<'save' | 'received', Procedure<'command', false>> &
    Record<'amount' | 'report', Procedure<'query', false>>
>;

/** Imports the code, which finds these functions in `your-code.js`. */
export async function load<Exports = { shop: Program }>(
  code: string,
  yours: object = {},
): Promise<Exports> {
  const snippets = new Snippets([], `how-to-${crypto.randomUUID()}`);
  const stubs = Object.keys(yours).map(
    (name) => `export const ${name} = (...args) => mocks.${name}(...args);`,
  );
  try {
    const text = ['export const mocks = {};', ...stubs].join('\n');
    Object.assign((await snippets.start<{ mocks: object }>(text, 'your-code')).mocks, yours);
    return await snippets.start<Exports>(code, 'program');
  } finally {
    snippets.remove();
  }
}

export class Shop extends SteppedCluster<Program> {
  constructor(program: Program) {
    const warn = vi.spyOn(console, 'warn').mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    // Slow disks spread a job over many steps, so that a test can interrupt it.
    super(program, { writeMs: { a: 10, b: 10, c: 10 } });
  }

  /** A node that is not cut off. */
  get reachable(): string {
    return this.cut$.value.includes('b') ? 'c' : 'b';
  }

  get admin(): Admin {
    const who = { name: 'ann', role: 'admin', prefixes: [], address: '' } as const;
    return new Admin(this.sessions.get(this.reachable) as Sessions, noop, who);
  }

  set(table: string, key: string, record: unknown): Promise<void> {
    return this.settle(this.admin.set(table, key, JSON.stringify(record)));
  }

  delete(table: string, key: string): Promise<void> {
    return this.settle(this.admin.delete(table, key));
  }

  /** Sends batches of edits, as `rxraft import` does. */
  async import(table: string, entries: readonly (readonly [string, unknown])[]): Promise<void> {
    const edits = entries.map(
      ([key, record]) => ({ type: 'set', table, key, record: JSON.stringify(record) }) as const,
    );
    while (edits.length > 0) {
      const { count, error } = await this.settle(this.admin.edit(edits));
      if (error) throw errorOf(error);
      edits.splice(0, count);
    }
  }

  async records<Row>(table: string): Promise<Record<string, Row>> {
    const entries = await this.select((db) => db[table]?.entries() ?? [], this.reachable);
    return Object.fromEntries(entries) as Record<string, Row>;
  }

  count(table: string): Promise<number | undefined> {
    return this.select((db) => db[table]?.count(), this.reachable);
  }

  /** Cuts the leader off until another node leads. */
  async failOver(): Promise<void> {
    await this.until(() => this.leading !== '');
    const old = this.leading;
    this.cut$.next([old]);
    await this.until(() => ![old, ''].includes(this.leading));
    this.cut$.next([]);
  }

  async eventually(isDone: () => Promise<boolean>): Promise<void> {
    for (let tries = 0; !(await isDone()); tries += 1) {
      if (tries === 1000) throw new Error(`it does not happen. ${this.reported.join('\n')}`);
      await this.pass(100);
    }
  }

  skipMinutes(minutes: number): Promise<void> {
    return this.settle(this.advance(minutes * 60_000));
  }
}
