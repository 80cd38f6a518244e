/**
 * The operations of all clients, in the order in which they ended, also as JSON lines in a file.
 */
import { appendFileSync } from 'node:fs';
import type { Operation } from '../../../adapters/tools/testing/linearizability/history.js';

const flushLines = 500;

export class HistoryFile {
  readonly operations: Operation[] = [];
  /** Stale reads. They are not part of the linearizable history. */
  readonly stale: Operation[] = [];
  readonly outcomes = { ok: 0, fail: 0, unknown: 0 };
  private unwritten: string[] = [];
  private writtenAt = performance.now();
  private longestMs = 0;

  constructor(readonly path: string) {}

  add(operation: Operation): void {
    this.operations.push(operation);
    this.count(operation.outcome, operation.op !== 'get');
    this.unwritten.push(JSON.stringify(operation));
    if (this.unwritten.length >= flushLines) this.flush();
  }

  /** For the summary only. */
  count(outcome: Operation['outcome'], isWrite: boolean): void {
    this.outcomes[outcome] += 1;
    if (outcome !== 'ok' || !isWrite) return;
    this.longestMs = this.longestWithoutWriteMs;
    this.writtenAt = performance.now();
  }

  addStale(read: Operation): void {
    this.stale.push(read);
  }

  flush(): void {
    if (this.unwritten.length > 0) appendFileSync(this.path, `${this.unwritten.join('\n')}\n`);
    this.unwritten = [];
  }

  get longestWithoutWriteMs(): number {
    return Math.max(this.longestMs, performance.now() - this.writtenAt);
  }
}

/** For the checker, a delete that found nothing is a get: it ignores the result of a delete. */
export function toCheckable(operation: Operation): Operation {
  const { op, outcome, result } = operation;
  return op === 'delete' && outcome === 'ok' && result === null
    ? { ...operation, op: 'get' }
    : operation;
}
