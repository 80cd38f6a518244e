/** The log has the leader's time for each write, so that an archive can be read at a time. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { describeWrite } from '../../../adapters/data/key-value/reads.js';
import { sizeOfItem, unpackBatch } from '../../../adapters/node/replica/requests/command-log.js';
import { encodeCommand } from '../../../adapters/data/store/commands.js';
import { isTransaction, timeOf } from '../../../adapters/data/store/transactions/encoding.js';
import type { KeyValueClusterOptions } from '../../../adapters/tools/testing/key-value-cluster.js';
import { KeyValueCluster } from '../../../adapters/tools/testing/key-value-cluster.js';

/** A store of one node, at second 10. */
async function started(options: KeyValueClusterOptions<string, string> = {}) {
  vi.useFakeTimers({ now: 0 });
  const cluster = new KeyValueCluster({ ids: ['a'], ...options });
  onTestFinished(async () => {
    await withinSecond(cluster.stop());
    vi.useRealTimers();
  });
  await vi.advanceTimersByTimeAsync(10_000);
  const entries = (): string[][] =>
    (cluster.disks.get('a')?.recovered.entries?.commands ?? [])
      .map((batch) => unpackBatch(batch).flatMap((item) => ('command' in item ? textOf(item) : [])))
      .filter((commands) => commands.length > 0);
  return { store: cluster.node('a'), entries };
}

function textOf({ command }: { command: Uint8Array }): string {
  const time = isTransaction(command) ? `@${Math.floor(timeOf(command) / 1000)}` : '';
  return describeWrite(command) + time;
}

async function withinSecond(...requests: Promise<unknown>[]): Promise<void> {
  await Promise.all([...requests, vi.advanceTimersByTimeAsync(1000)]);
}

function plainPut(valueBytes: number) {
  const [key, value] = [Uint8Array.of(107), new Uint8Array(valueBytes)];
  const command = encodeCommand({ type: 'put', key, value, condition: null });
  return { type: 'dispatch', requestId: null, command } as const;
}

describe('the time in the log of a store', () => {
  it('ends an entry with plain writes, once', async () => {
    const { store, entries } = await started();
    await withinSecond(store.put('a', '1'), store.put('b', '2'));
    await withinSecond(store.delete('a'));
    expect(entries()).toEqual([
      ['put "a" "1"', 'put "b" "2"', '@10'],
      ['delete "a"', '@11'],
    ]);
  });

  it('is in a transaction and in an expiry, which need no further command', async () => {
    const { store, entries } = await started();
    await withinSecond(store.put('a', '1', { ttlMs: 2000 }));
    await vi.advanceTimersByTimeAsync(3000);
    expect(entries()).toEqual([['put "a" "1"@10'], ['expire@12']]);
  });

  it('fits into the 4096 revisions of a full entry', async () => {
    const { store, entries } = await started();
    const puts = Array.from({ length: 4096 }, () => store.requests.answer(plainPut(1), true));
    await withinSecond(...puts);
    expect(entries().map((commands) => [commands.length, commands.at(-1)])).toEqual([
      [4096, '@10'],
      [2, '@10'],
    ]);
  });

  it('does not count towards the limit of a command', async () => {
    const put = plainPut(1000);
    const limits = { maxCommandBytes: sizeOfItem(put), maxBatchBytes: 1 };
    const { store, entries } = await started({ limits });
    await withinSecond(store.requests.answer(put, true));
    expect(entries()).toEqual([[expect.stringMatching(/^put/), '@10']]);
  });
});
