/** Writes to a cluster, and checks each node against what was acknowledged. */
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import { until } from '../processes/cluster.js';
import type { Member } from './member.js';

type Row = Readonly<Record<'name' | 'x' | 'y' | 'z' | 'text', string> & { write: number }>;

const groups = 200;
const rowsPerGroup = 40;

const scatter = (text: string): string => createHash('md5').update(text).digest('hex');

function rowOf(label: string, write: number): Row {
  const field = (name: string): string => scatter(`${name} ${label} ${write}`);
  const text = field('text').repeat(12);
  return { name: scatter(label), write, x: field('x'), y: field('y'), z: field('z'), text };
}

/** A write adds its receipt, and overwrites one group of rows. */
const receiptOf = (write: number): Row => rowOf(`receipt ${write}`, write);
const groupOf = (write: number): Row[] =>
  Array.from({ length: rowsPerGroup }, (_, at) => rowOf(`${write % groups}/${at}`, write));

export class Ledger {
  /** For each acknowledged write: the first write that has begun after its answer. */
  readonly acknowledged = new Map<number, number>();
  private count = 0;

  constructor(private readonly members: readonly Member[]) {}

  /** Keeps a write under way through each node, until `work` has ended. */
  async during(work: () => Promise<void>): Promise<void> {
    const end = new AbortController();
    const writers = this.members.map(async (member) => {
      while (!end.signal.aborted) await sleep((await this.write(member)) ? 50 : 200);
    });
    await work().finally(() => end.abort());
    await Promise.all(writers);
  }

  fill(): Promise<void> {
    return this.during(() => until('there is data', async () => this.acknowledged.size >= groups));
  }

  async check(member: Member): Promise<void> {
    await until(`${member.id} takes a write`, () => this.write(member));
    const { name } = receiptOf(this.count - 1);
    await until(`${member.id} has it`, () => member.call<boolean>('has', name).catch(() => false));
    const rows = await member.call<Row[]>('rows');
    expect(this.faultsIn(rows), member.id).toEqual([]);
    for (const field of member.indexed) {
      const sorted = rows.sort((a, b) => (a[field] < b[field] ? -1 : 1)).map((row) => row.name);
      expect(await member.call('index', field), `index ${field} of ${member.id}`).toEqual(sorted);
    }
  }

  private faultsIn(rows: readonly Row[]): string[] {
    const found = new Map(rows.map((row) => [row.name, row]));
    const has = (row: Row): boolean => isDeepStrictEqual(found.get(row.name), row);
    const faults: string[] = [];
    const expected = new Set<string>();
    for (let write = 0; write < this.count; write += 1) {
      if (!has(receiptOf(write))) {
        if (this.acknowledged.has(write)) faults.push(`write ${write} is lost`);
        continue;
      }
      expected.add(receiptOf(write).name);
      const { name } = rowOf(`${write % groups}/0`, write);
      const last = found.get(name)?.write ?? write;
      if ((this.acknowledged.get(last) ?? Infinity) <= write) {
        faults.push(`write ${write} has not replaced ${last}`);
      }
      if (expected.has(name)) continue;
      const written = [receiptOf(last), ...groupOf(last)];
      if (!written.every(has)) faults.push(`write ${last} is incomplete`);
      for (const row of written) expected.add(row.name);
    }
    if (expected.size !== rows.length) faults.push(`${rows.length} rows, not ${expected.size}`);
    return faults;
  }

  /** False: the outcome is unknown. */
  private async write(member: Member): Promise<boolean> {
    const write = this.count++;
    try {
      await member.call('write', [receiptOf(write), ...groupOf(write)]);
    } catch {
      return false;
    }
    this.acknowledged.set(write, this.count);
    return true;
  }
}
