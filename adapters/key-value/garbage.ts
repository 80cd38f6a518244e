/**
 * Starts a garbage collection, of about 20 ms, after a snapshot or many commands. V8 can't know
 * that a snapshot has replaced the log, and would wait for 64 MiB of new buffers.
 */

/** A shorter log is not worth a collection. */
const minLogBytes = 4 << 20;

/**
 * This many commands leave about 10 MB of garbage in the old generation, even if they are short.
 */
const commandsPerCollection = 125_000;

/** Gives the core time to drop the entries that the snapshot covers. */
const delayMs = 10;

export class GarbageSchedule {
  private logBytes = 0;
  private commands = 0;

  constructor(private readonly collect = startCollection) {}

  onApplied(command: Uint8Array): void {
    this.logBytes += command.length;
    this.commands += 1;
    if (this.commands === commandsPerCollection) this.collectSoon();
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
  try {
    Buffer.allocUnsafeSlow(80 << 20);
  } catch {
    // The address space is limited. V8 has collected before it gave up.
  }
}
