/** A client that sends random requests and records their outcomes. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Operation } from '../../../adapters/tools/testing/linearizability/history.js';
import type { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import { now } from './clock.js';
import type { HistoryFile } from './history-file.js';
import type {
  ClientRequest,
  ClientConnection,
  ClientInterface,
} from './clients/client-interface.js';

export const keys = Array.from({ length: 10 }, (_, at) => `key ${at}`);

export interface ChaosClientOptions {
  readonly id: number;
  readonly kind: ClientInterface;
  readonly connection: ClientConnection;
  readonly random: Random;
  readonly history: HistoryFile;
}

export class ChaosClient {
  readonly outcomes = { ok: 0, fail: 0, unknown: 0, stale: 0, unreachable: 0 };
  /** The call times of the newest successful read and write. */
  private readonly lastSuccess = { read: -1, write: -1 };
  private values = 0;
  private isStopped = false;
  /** The last value that it has seen of each key. */
  private readonly knownValues = new Map<string, string | null>();

  constructor(private readonly options: ChaosClientOptions) {}

  get kind(): string {
    return this.options.kind.name;
  }

  /** Whether a read and a write that were called after `time` have succeeded. */
  hasSucceededSince(time: number): boolean {
    return this.lastSuccess.read >= time && this.lastSuccess.write >= time;
  }

  /** `onFault` receives an invalid answer. The client then stops. */
  async run(onFault: (error: unknown) => void): Promise<void> {
    const sequences = Array.from({ length: this.options.kind.sequences }, () =>
      this.runSequence().catch(onFault),
    );
    await Promise.all(sequences);
    this.disconnect();
  }

  stop(): void {
    this.isStopped = true;
  }

  /** Closes the connection. The next request goes to the next node. */
  disconnect(): void {
    this.options.connection.disconnect();
  }

  /** Sends and records one request. Null: no node was reachable, so nothing was sent. */
  async call(nextRequest: ClientRequest): Promise<Operation | null> {
    const { id: client, connection, history, random } = this.options;
    const { isStale = false, ...rest } = nextRequest;
    const call = now();
    const answer = await connection.send(nextRequest);
    const end = answer?.outcome === 'unknown' ? null : now();
    if (answer === null) {
      this.outcomes.unreachable += 1;
      await sleep(20);
      return null;
    }
    const operation = { client, ...rest, call, return: end, ...answer };
    if (isStale) history.addStale(operation);
    else history.add(operation);
    this.recordOutcome(operation, isStale);
    if (random.chance(0.02)) this.disconnect();
    return operation;
  }

  private async runSequence(): Promise<void> {
    const { random, kind } = this.options;
    while (!this.isStopped) {
      const calls = Array.from({ length: random.between(1, kind.maxConcurrent) }, () =>
        this.request(),
      );
      await Promise.all(calls.map((request) => this.call(request)));
      await sleep(random.below(kind.maxPauseMs));
    }
  }

  private request(): ClientRequest {
    const chosen = this.randomRequest();
    const { op, key, value } = chosen;
    if (this.options.kind.onlyPutAndGet !== true) return chosen;
    return op === 'put' || op === 'cas' ? { op: 'put', key, value } : { op: 'get', key };
  }

  private randomRequest(): ClientRequest {
    const { id, random } = this.options;
    // Prefers some keys, so that requests for them overlap.
    const at = Math.min(random.below(keys.length), random.below(keys.length));
    const key = keys[at] ?? '';
    const expected = this.knownValues.get(key);
    const chance = random.next();
    if (chance < 0.05) return { op: 'get', key, isStale: true };
    if (chance < 0.4) return { op: 'get', key };
    if (chance < 0.45) return { op: 'delete', key };
    if (chance < 0.5)
      return { op: 'delete', key, ...(typeof expected === 'string' && { expected }) };
    const value = `${id}-${this.values + 1}`;
    if (chance >= 0.7 && expected === undefined) return { op: 'get', key };
    this.values += 1;
    return chance < 0.7 ? { op: 'put', key, value } : { op: 'cas', key, value, expected };
  }

  private recordOutcome(
    { op, key, value, outcome, result, call }: Operation,
    isStale: boolean,
  ): void {
    this.outcomes[isStale ? 'stale' : outcome] += 1;
    const kind = op === 'get' ? 'read' : 'write';
    if (outcome === 'ok' && !isStale)
      this.lastSuccess[kind] = Math.max(this.lastSuccess[kind], call);
    if (outcome === 'ok') this.knownValues.set(key, (op === 'get' ? result : value) ?? null);
    else this.knownValues.delete(key);
  }
}
