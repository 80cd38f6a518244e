/**
 * Starts garbage collections when they are worth their cost of about 20 ms. V8 can't know when a
 * snapshot has replaced the log, and would wait until there are 64 MiB of new buffers.
 */

/** A shorter log is not worth a collection. */
const minLogBytes = 4 << 20;

/** These leave about 10 MB of garbage in the old generation, even if they are short. */
const maxCommands = 125_000;

/** After this time the core has dropped the entries that a snapshot covers. */
const delayMs = 10;

export class GarbageSchedule {
  private logBytes = 0;
  private commands = 0;

  constructor(private readonly collect = startCollection) {}

  onApplied(command: Uint8Array): void {
    this.logBytes += command.length;
    this.commands += 1;
    if (this.commands === maxCommands) this.collectSoon();
  }

  /** Call it when a snapshot is on disk. */
  onSnapshot(): void {
    if (this.logBytes < minLogBytes) return;
    this.logBytes = 0;
    this.collectSoon();
  }

  private collectSoon(): void {
    this.commands = 0;
    setTimeout(this.collect, delayMs).unref();
  }
}

/**
 * A large buffer makes V8 start a collection that runs in short steps, while `gc()` would block the
 * event loop. The buffer takes no memory, because its pages are never used.
 */
export function startCollection(): void {
  Buffer.allocUnsafeSlow(80 << 20);
}
