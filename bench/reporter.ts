const logIntervalMs = 30_000;

/**
 * Prints the progress to the standard error: on a terminal as one line that changes, otherwise as
 * one line per part, and at most one more every `logIntervalMs`.
 */
export class Reporter {
  private readonly isLive = process.stderr.isTTY;
  private shown = '';
  private shownAt = 0;

  progress(part: string, text: string): void {
    if (!this.isLive) {
      if (part === this.shown && performance.now() < this.shownAt + logIntervalMs) return;
      process.stderr.write(`${part}: ${text}\n`);
      this.shown = part;
      this.shownAt = performance.now();
      return;
    }
    const line = `${part}: ${text}`.slice(0, process.stderr.columns - 1);
    process.stderr.write(`\r${line.padEnd(this.shown.length)}`);
    this.shown = line;
  }

  /** Removes the progress line. */
  clear(): void {
    if (this.isLive) process.stderr.write(`\r${' '.repeat(this.shown.length)}\r`);
    this.shown = '';
  }
}
