/**
 * Replaces `dns.lookup`. As in Node, a process runs two lookups at a time, and can't cancel one.
 */
import dns from 'node:dns';
import { systemError } from './disk.js';
import type { Process, System } from './system.js';
import { realTurn } from './system.js';

type Callback = (error: Error | null, ...found: unknown[]) => void;

/** Sockets find their server by its name, so one address is enough (RFC 5737). */
const found = { address: '192.0.2.1', family: 4 };

export class Names {
  /** A lookup of these names fails after this time. */
  readonly slowMs = new Map<string, number>();
  /** When each of the two threads of a process is free again. */
  private readonly threads = new WeakMap<Process, readonly [number, number]>();
  private readonly pending = new Set<() => void>();

  constructor(private readonly system: System) {
    system.replace(dns, { lookup: this.lookup });
  }

  /** All processes and runs share the variables of a module, so each lookup must end. */
  async finish(): Promise<void> {
    this.slowMs.clear();
    // An answer can start the next lookup.
    for (const answer of this.pending) {
      answer();
      await realTurn();
    }
  }

  readonly lookup = (name: string, { all }: dns.LookupOptions, callback: Callback): void => {
    const { current, time } = this.system;
    const slowMs = this.slowMs.get(name) ?? 0;
    const threads = this.threads.get(current) ?? [0, 0];
    const end = Math.max(time.now, Math.min(...threads)) + slowMs;
    this.threads.set(current, [end, Math.max(...threads)]);
    const answer = (): void => {
      if (!this.pending.delete(answer)) return;
      if (slowMs > 0) callback(systemError('EAI_AGAIN'));
      else callback(null, all === true ? [found] : found.address, found.family);
    };
    this.pending.add(answer);
    time.after(end - time.now, answer);
  };
}
