/** A node of the store as a process, with the values that it has acknowledged. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import type { KeyValueStore } from '../../../adapters/data/key-value/client.js';
import { keyValueClient } from '../../../adapters/data/key-value/client.js';
import type { NodeOptions } from '../../clusters/processes/nodes.js';
import { NodeProcess } from '../../clusters/processes/nodes.js';

/** The bytes of the file and of its write-ahead log, by their suffixes. */
export type Copy = Readonly<Partial<Record<'' | '-wal', Buffer>>>;

export class StoreProcess extends NodeProcess {
  readonly file = join(this.folder, 'records.sqlite');
  readonly client: KeyValueStore<string, string>;

  constructor(
    id: string,
    address: string,
    flags?: readonly string[],
    readonly values = new Map<string, string>(),
  ) {
    super(id, address, flags);
    this.client = keyValueClient([address], { webSocket: WebSocket, timeoutMs: 30_000 });
    onTestFinished(this.client.close);
  }

  get hasRebuilt(): boolean {
    return this.run.output.includes('rebuilds');
  }

  override start({
    onDisk = true,
    ...how
  }: NodeOptions & { onDisk?: boolean } = {}): Promise<void> {
    return super.start({ ...how, flags: onDisk ? ['--on-disk'] : [] });
  }

  /** Overwrites 300 keys, and adds 300. */
  async write(round: string): Promise<void> {
    const operations = ['all', round].flatMap((prefix) =>
      Array.from({ length: 300 }, (_, at) => ({
        put: `k/${prefix}/${at}`,
        value: `<${prefix} ${round} ${at}>`.padEnd(at % 100 === 0 ? 9000 : 200, '.'),
      })),
    );
    await this.client.transaction({ operations });
    for (const { put, value } of operations) this.values.set(put, value);
  }

  /** Waits until the file has that round. */
  async committed(round: string): Promise<void> {
    const has = (bytes: Buffer): boolean => bytes.includes(`<${round} ${round} `);
    await expect.poll(() => Object.values(this.copy()).some(has)).toBe(true);
  }

  /** The first answers of this node's own state must have exactly the acknowledged values. */
  async expectValues(consistency: 'linearizable' | 'stale' = 'linearizable'): Promise<void> {
    const found: [string, string][] = [];
    for (let cursor: string | null | undefined; cursor !== null;) {
      const page = await this.client.list({ prefix: 'k/', cursor, limit: 1000, consistency });
      for (const { key, value } of page.entries) found.push([key, value]);
      ({ cursor } = page);
    }
    const wrong = found.filter(([key, value]) => this.values.get(key) !== value);
    expect([found.length, wrong.map(([key]) => key)]).toEqual([this.values.size, []]);
  }

  copy(): Copy {
    const suffixes = ['', '-wal'].filter((suffix) => existsSync(this.file + suffix));
    return Object.fromEntries(suffixes.map((each) => [each, readFileSync(this.file + each)]));
  }

  replace(copy: Copy): void {
    for (const suffix of ['', '-wal', '-shm']) rmSync(this.file + suffix, { force: true });
    for (const [suffix, bytes] of Object.entries(copy)) writeFileSync(this.file + suffix, bytes);
  }

  /** Changes the file in place, as a disk would. */
  damage(change: (bytes: Buffer) => void): void {
    const bytes = readFileSync(this.file);
    change(bytes);
    writeFileSync(this.file, bytes, { flag: 'r+' });
  }
}
