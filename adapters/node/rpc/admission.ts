/**
 * Counts the pending requests of a node: those over HTTP, over WebSockets, and of its program. A
 * forwarded request counts for its original client.
 */
import { FairLimit } from '../../network/internal.js';
import type { StateMachineLimits } from '../../state-machine/internal.js';
import { defaultLimits } from '../../state-machine/internal.js';

/** Every release accepts a command of this length. */
export const defaultMaxCommandBytes = (2 << 20) + (128 << 10);

/** The highest `maxCommandBytes`: a log entry must fit into a frame between nodes. */
export const highestMaxCommandBytes = (16 << 20) - 4096;

/** The program that runs the nodes, as a client. It sets the limits, so it may use all of them. */
export const ownProgram = 'program';

export class Admission {
  readonly limits: StateMachineLimits;
  private readonly requests: FairLimit;
  private readonly bytes: FairLimit;

  /** Limits below `floor` lower only the total, not the share of a client. */
  constructor(limits: Partial<StateMachineLimits> = {}, floor: StateMachineLimits = defaultLimits) {
    this.limits = { ...defaultLimits, maxCommandBytes: defaultMaxCommandBytes, ...limits };
    this.requests = new FairLimit(Math.max(this.limits.maxPending, floor.maxPending));
    this.bytes = new FairLimit(Math.max(this.limits.maxPendingBytes, floor.maxPendingBytes));
  }

  /** Says that a command is too long, or null. */
  validate({ length }: Uint8Array): string | null {
    const limit = this.limits.maxCommandBytes;
    const { maxPendingBytes } = this.limits;
    if (length <= Math.min(limit, maxPendingBytes)) return null;
    if (length <= limit) {
      const remedy = 'split it, or raise limits.maxPendingBytes on all nodes';
      return `the command has ${length} bytes, and the limit is ${maxPendingBytes}: ${remedy}`;
    }
    const raise =
      limit < highestMaxCommandBytes ? ', or raise limits.maxCommandBytes on all nodes' : '';
    return (
      `the command has ${length} bytes, and the limit is ${limit}. To send more than ${limit} ` +
      `bytes, split it${raise}`
    );
  }

  /** Counts requests until `release`, and returns null. At a limit, returns its description. */
  take(client: string, bytes: number, count = 1): string | null {
    const refusal =
      refusalOf(this.requests, this.limits.maxPending, client, count, 'pending requests') ??
      refusalOf(
        this.bytes,
        this.limits.maxPendingBytes,
        client,
        bytes,
        'bytes of pending requests',
      );
    if (refusal !== null) return refusal;
    this.requests.add(client, count);
    this.bytes.add(client, bytes);
    return null;
  }

  /** Whether the node has room for these bytes, but the share of the client has not. */
  exceedsByteShare(client: string, bytes: number): boolean {
    return (
      !this.bytes.allows(client, bytes) && fits(this.bytes, this.limits.maxPendingBytes, bytes)
    );
  }

  release(client: string, bytes: number, count = 1): void {
    this.requests.add(client, -count);
    this.bytes.add(client, -bytes);
  }
}

function fits(limit: FairLimit, total: number, amount: number): boolean {
  return limit.used + amount <= total;
}

function refusalOf(
  limit: FairLimit,
  total: number,
  client: string,
  amount: number,
  unit: string,
): string | null {
  if (!fits(limit, total, amount)) return `${total} ${unit}`;
  if (client === ownProgram || limit.allows(client, amount)) return null;
  return `this client's share of ${total} ${unit}`;
}
