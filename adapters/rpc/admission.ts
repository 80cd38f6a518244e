/** Counts the pending requests of a node: those over HTTP, over WebSockets, and of its program. */
import { FairLimit } from '../network/fair-limit.js';
import type { StateMachineLimits } from '../state-machine/options.js';
import { defaultLimits } from '../state-machine/options.js';

/** Every release accepts a command of this length. */
export const defaultMaxCommandBytes = (2 << 20) + (128 << 10);

/** The highest `maxCommandBytes`: a log entry must fit into a frame between nodes. */
export const highestMaxCommandBytes = (16 << 20) - 4096;

/** The program that runs the nodes, as a client. It sets the limits, so it may use all of them. */
export const ownProgram = 'program';

export class Admission {
  private readonly limits: StateMachineLimits;
  private readonly requests: FairLimit;
  private readonly bytes: FairLimit;

  constructor(limits: Partial<StateMachineLimits> = {}) {
    this.limits = { ...defaultLimits, maxCommandBytes: defaultMaxCommandBytes, ...limits };
    this.requests = new FairLimit(this.limits.maxPending);
    this.bytes = new FairLimit(this.limits.maxPendingBytes);
  }

  /** Says that a command is too long, or null. */
  validate({ length }: Uint8Array): string | null {
    const limit = this.limits.maxCommandBytes;
    if (length <= limit) return null;
    return (
      `the command has ${length} bytes, and the limit is ${limit}. To send more than ${limit} ` +
      'bytes, split it, or raise limits.maxCommandBytes on all nodes'
    );
  }

  /** Counts a request until `release`, and returns null. At a limit, returns its description. */
  take(client: string, bytes: number): string | null {
    const refusal =
      refusalOf(this.requests, client, 1, 'pending requests') ??
      refusalOf(this.bytes, client, bytes, 'bytes of pending requests');
    if (refusal !== null) return refusal;
    this.requests.add(client, 1);
    this.bytes.add(client, bytes);
    return null;
  }

  release(client: string, bytes: number): void {
    this.requests.add(client, -1);
    this.bytes.add(client, -bytes);
  }
}

function refusalOf(limit: FairLimit, client: string, amount: number, unit: string): string | null {
  if (amount > limit.free) return `${limit.max} ${unit}`;
  if (client === ownProgram || limit.allows(client, amount)) return null;
  return `this client's share of ${limit.max} ${unit}`;
}
