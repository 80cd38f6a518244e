/**
 * Keeps the request ids that the session table has evicted, for at least ten minutes. Each node
 * counts that time itself, so the nodes may keep different ids, and applying an entry never looks
 * here. Only the leader does, before it logs a command: see `requests/repetitions.ts`.
 */
import { DecodeError } from '../../../codec/index.js';
import { pack, unpackList } from '../../../codec/internal.js';
import { isCount } from '../requests/command-log.js';
import type { Answer } from './answer-queue.js';

export const ageStepMs = 30_000;

/** The first step may come at once. So an id is kept for 10.5 to 11 minutes after its eviction. */
const maxAge = 21;

/** From here on, the leader refuses new ids. About 400,000 UUIDs with short results fit. */
export const evictedBytes = 64 << 20;

/**
 * Pending commands, or the replay of a long log, can bring more. Beyond this many bytes of results,
 * the oldest ids lose their results. Beyond this many bytes of ids, the oldest ids are dropped.
 */
const hardLimitBytes = 1.5 * evictedBytes;

/** A lookup of a kept id decodes one block. */
const blockBytes = 64 << 10;

type Client = string | number;

/** For a text: its command's digest and result. For a client: its highest number, and null. */
type Row = readonly [client: Client, value: number, result: Answer['result'] | null];

interface Block {
  /** They are encoded when the block is closed, which halves their memory. */
  rows: Row[] | Uint8Array;
  age: number;
  idBytes: number;
  resultBytes: number;
}

export class EvictedIds {
  /** The oldest is first. */
  private readonly blocks: Block[] = [];
  private readonly blockOf = new Map<Client, Block>();
  /** Each command of a client is checked, so this must not need a block. */
  private readonly highestNumbers = new Map<number, number>();
  private idBytes = 0;
  private resultBytes = 0;

  get bytes(): number {
    return this.idBytes + this.resultBytes;
  }

  /** Null: the command was applied, but its result is not kept. */
  find(client: Client, number: number): Answer | null | undefined {
    if (typeof client === 'number') {
      return number <= (this.highestNumbers.get(client) ?? 0) ? null : undefined;
    }
    const block = this.blockOf.get(client);
    if (block === undefined) return undefined;
    const rows = rowsOf(block.rows).filter(([each]) => each === client);
    const [, digest = 0, result = null] = rows.at(-1) ?? [];
    if (result === null) return null;
    return { digest, result: typeof result === 'string' ? result : new Uint8Array(result) };
  }

  add(row: Row, age = 0): void {
    let block = this.blocks.at(-1);
    if (block?.age !== age || !Array.isArray(block.rows)) {
      this.close();
      this.blocks.push((block = { rows: [], age, idBytes: 0, resultBytes: 0 }));
    }
    const [client, value, result] = row;
    (block.rows as Row[]).push(row);
    this.blockOf.set(client, block);
    if (typeof client === 'number') {
      this.highestNumbers.set(client, Math.max(value, this.highestNumbers.get(client) ?? 0));
    }
    this.count(block, 96 + (typeof client === 'string' ? 2 * client.length : 32), result?.length);
    if (block.idBytes + block.resultBytes < blockBytes) return;
    this.close();
    while (this.idBytes > hardLimitBytes) this.dropOldest();
    if (this.resultBytes > hardLimitBytes) this.dropResults();
  }

  /** Call it after each `ageStepMs`. Yields after each block that it drops. */
  *age(): Generator<void> {
    this.close();
    for (const block of this.blocks) block.age += 1;
    while ((this.blocks[0]?.age ?? 0) > maxAge) {
      this.dropOldest();
      yield;
    }
  }

  /** Copies the blocks as they are now. Each function encodes one: its age, and its rows. */
  save(): (() => Uint8Array)[] {
    return this.blocks.map(({ rows, age }) => {
      const bytes = Array.isArray(rows) ? pack(rows) : rows;
      // The first step after a restore may come at once, too.
      return () => pack([Math.max(0, age - 1), bytes]);
    });
  }

  /** Adds the rows of a saved block to the table that `tableOf` returns. Throws a DecodeError. */
  static restore(saved: Uint8Array, tableOf: (client: Client) => EvictedIds): void {
    const [age, bytes] = unpackList(saved);
    const rows = bytes instanceof Uint8Array ? unpackList(bytes) : null;
    if (!isCount(age) || rows === null || !rows.every(isRow)) {
      throw new DecodeError('an invalid block of evicted request ids');
    }
    for (const row of rows) tableOf(row[0]).add(row, age);
    // The rows are views of the piece.
    if (rows[0] !== undefined) tableOf(rows[0][0]).close();
  }

  private close(): void {
    const block = this.blocks.at(-1);
    if (block !== undefined && Array.isArray(block.rows)) block.rows = pack(block.rows);
  }

  private count(block: Block, idBytes: number, resultBytes = 0): void {
    block.idBytes += idBytes;
    block.resultBytes += resultBytes;
    this.idBytes += idBytes;
    this.resultBytes += resultBytes;
  }

  private dropOldest(): void {
    const block = this.blocks.shift() as Block;
    this.count(block, -block.idBytes, -block.resultBytes);
    for (const [client] of rowsOf(block.rows)) {
      if (this.blockOf.get(client) !== block) continue;
      this.blockOf.delete(client);
      if (typeof client === 'number') this.highestNumbers.delete(client);
    }
  }

  private dropResults(): void {
    for (const block of this.blocks) {
      if (this.resultBytes <= hardLimitBytes) return;
      if (block.resultBytes === 0) continue;
      block.rows = pack(rowsOf(block.rows).map(([client, value]) => [client, value, null]));
      this.count(block, 0, -block.resultBytes);
    }
  }
}

function rowsOf(rows: Block['rows']): readonly Row[] {
  return Array.isArray(rows) ? rows : (unpackList(rows) as readonly Row[]);
}

function isRow(row: unknown): row is Row {
  const [client, value, result] = Array.isArray(row) ? (row as unknown[]) : [];
  const isResult = result === null || typeof result === 'string' || result instanceof Uint8Array;
  return (typeof client === 'string' || isCount(client)) && isCount(value) && isResult;
}
