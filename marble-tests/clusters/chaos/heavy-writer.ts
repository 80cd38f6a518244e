/**
 * Writes many large values at once, then pauses. So slow watchers fall behind the changes that a
 * node keeps, and the current values do not fit into one answer.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { connect } from '../../../adapters/node/server/node-connection.js';
import type { NodeConnection } from '../processes/load.js';
import { askOn, put } from '../processes/load.js';
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import { now } from './clock.js';
import type { ChaosCluster } from './chaos-cluster.js';
import type { HistoryFile } from './history-file.js';

const valueBytes = 100_000;
export const heavyKeys = Array.from({ length: 4 }, (_, at) => `heavy ${at}`);
const maxConcurrent = 30;
const answerMs = 3000;

/** Its name in the history. */
const client = 'heavy';

/** Replaces the dots at the end of a large value by their number. */
export function shortenValue(value: string): string {
  if (value.length < 1000) return value;
  return value.replace(/\.+$/, (dots) => `…${dots.length}`);
}

export class HeavyWriter {
  private isOver = false;
  private values = 0;
  private readonly random: Random;
  private readonly working: Promise<void>;

  constructor(
    private readonly cluster: ChaosCluster,
    seed: number,
    private readonly history: HistoryFile,
  ) {
    this.random = new Random(seed + 4000);
    // With frequent snapshots, the nodes would only write snapshots.
    this.working = cluster.snapshotEvery < 300 ? Promise.resolve() : this.work();
  }

  async stop(): Promise<void> {
    this.isOver = true;
    await this.working;
  }

  private async work(): Promise<void> {
    while (!this.isOver) {
      await this.writeMany().catch(() => undefined);
      const end = performance.now() + this.random.between(500, 8000);
      while (!this.isOver && performance.now() < end) await sleep(50);
    }
  }

  /** Rejects when the node is not reachable. */
  private async writeMany(): Promise<void> {
    const address = this.random.pick(this.cluster.addresses) ?? '';
    const connection = await connect(address, nodeProtocol(), { connectTimeoutMs: 500 });
    const late = setTimeout(() => connection.close('it did not answer in time'), answerMs);
    const count = this.random.between(1, maxConcurrent);
    await Promise.all(Array.from({ length: count }, () => this.write(connection)));
    clearTimeout(late);
    connection.close();
  }

  private async write(connection: NodeConnection): Promise<void> {
    this.values += 1;
    const key = this.random.pick(heavyKeys) ?? '';
    const text = `heavy-${this.values}`;
    const value = text.padEnd(valueBytes, '.');
    const call = now();
    const type = await askOn(connection, put(key, value)).then(
      (answer) => answer.type,
      () => 'unknown' as const,
    );
    const outcome = type === 'done' ? 'ok' : type === 'refused' ? 'fail' : 'unknown';
    const end = outcome === 'unknown' ? null : now();
    const written = { client, op: 'put', key, value: shortenValue(value) } as const;
    this.history.add({ ...written, call, return: end, outcome });
  }
}
