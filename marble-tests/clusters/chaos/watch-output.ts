/** Parses the output of `rxraft watch --json`, where each line is one key of an entry. */
import type { Pair, WatchEvent } from '../../data/watches/recording.js';

interface Line {
  readonly index: number;
  readonly type: 'put' | 'delete' | 'compacted' | 'current' | 'complete';
  readonly key?: string;
  readonly value?: string;
}

/** An entry is complete when another one begins, or at a graceful end. */
export class WatchOutputParser {
  private rest = '';
  /** The current entry. */
  private index = 0;
  private pairs: Pair[] = [];
  /** The current values, while they are incomplete; otherwise null. */
  private values: Pair[] | null = null;

  constructor(
    private readonly onEvent: (event: WatchEvent) => void,
    private readonly onFault: (text: string) => void,
  ) {}

  onText(text: string): void {
    const lines = `${this.rest}${text}`.split('\n');
    this.rest = lines.pop() ?? '';
    for (const line of lines) this.onLine(line);
  }

  /** The output has ended. `isWhole`: its last line is complete. */
  end(isWhole: boolean): void {
    if (isWhole && this.rest !== '') this.onFault(`incomplete line: ${this.rest.slice(0, 200)}`);
    if (isWhole) this.finish();
    this.pairs = [];
    this.rest = '';
  }

  private onLine(text: string): void {
    const line = parsed(text);
    if (line === null) {
      this.onFault(`invalid line: ${text.slice(0, 200)}`);
      return;
    }
    const { index, type, key = '', value = null } = line;
    if (type === 'put' || type === 'delete') {
      // Incomplete current values: the connection to the node was lost.
      this.values = null;
      if (index !== this.index) this.finish();
      this.index = index;
      this.pairs.push([key, value]);
      return;
    }
    this.finish();
    if (type === 'compacted') this.values = [];
    else if (this.values === null) this.onFault(`${type} without compacted: ${text}`);
    else if (type === 'current') this.values.push([key, value]);
    else {
      this.onEvent({ type: 'current', index, isLast: true, pairs: this.values });
      this.values = null;
    }
  }

  /** Called after a pause in the output: the entry is complete. */
  flush(): void {
    if (this.rest === '') this.finish();
  }

  private finish(): void {
    if (this.pairs.length > 0)
      this.onEvent({ type: 'changes', index: this.index, pairs: this.pairs });
    this.pairs = [];
  }
}

function parsed(text: string): Line | null {
  try {
    return JSON.parse(text) as Line;
  } catch {
    return null;
  }
}
