/** Watches keys during a campaign, over many connections, and records all answers. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import type { Pair, Recording, Scope, WatchEvent } from '../../data/watches/recording.js';
import { shortenValue } from './heavy-writer.js';
import type { ReadingPattern } from './keep-open.js';
import { keepOpen } from './keep-open.js';
import type { OpenWatch } from './watch-connections.js';

export interface WatcherOptions extends Scope, ReadingPattern {
  readonly name: string;
  readonly from: number | null;
  /** Each connection begins at `from`. Otherwise it continues where the last one ended. */
  readonly restartsAtFrom: boolean;
  readonly openWatch: OpenWatch;
  readonly nodes: () => readonly string[];
  readonly random: Random;
  readonly onViolation: (text: string) => void;
}

/** The pause before the next connection. */
const retryDelayMs = 100;

export class Watcher {
  private events: WatchEvent[] = [];
  private readonly formerRecordings: Recording[] = [];
  /** The numbers of `changes` and of complete `current` answers. */
  changeCount = 0;
  currentCount = 0;
  reconnects = 0;
  private next: number | null;
  /** It no longer disconnects by itself. */
  private staysConnected = false;
  private isStopped = false;

  constructor(private readonly options: WatcherOptions) {
    this.next = options.from;
  }

  get name(): string {
    return this.options.name;
  }

  /** The current recording. */
  get recording(): Recording {
    const { name, key, isPrefix, from } = this.options;
    return { name, key, isPrefix, from, endedEarly: false, events: this.events };
  }

  get recordings(): readonly Recording[] {
    return [...this.formerRecordings, this.recording];
  }

  async run(): Promise<void> {
    while (!this.isStopped) {
      await this.watchOnce();
      this.reconnects += 1;
      this.events.push({ type: 'lost' });
      if (this.isStopped) return;
      if (this.options.restartsAtFrom) this.startRecording();
      await sleep(retryDelayMs);
    }
  }

  stayConnected(): void {
    this.staysConnected = true;
  }

  stop(): void {
    this.isStopped = true;
  }

  private async watchOnce(): Promise<void> {
    const { key, isPrefix, openWatch, random, onViolation, disconnectAfterMs, pauseMs } =
      this.options;
    const all = this.options.nodes();
    const first = random.below(all.length);
    const nodes = [...all.slice(first), ...all.slice(0, first)];
    const onEvent = (event: WatchEvent): void => this.onEvent(event);
    const connection = openWatch({ key, isPrefix, nodes, from: this.next, onEvent, onViolation });
    const haveNodesChanged = (): boolean => String(this.options.nodes()) !== String(all);
    await keepOpen(connection, {
      random,
      disconnectAfterMs,
      pauseMs,
      staysConnected: () => this.staysConnected,
      mustDisconnect: () => this.isStopped || haveNodesChanged(),
    });
  }

  private startRecording(): void {
    const { name } = this.options;
    const former = { ...this.recording, name: `${name} ${this.formerRecordings.length + 1}` };
    this.formerRecordings.push({ ...former, endedEarly: true });
    this.events = [];
    this.next = this.options.from;
  }

  private onEvent(received: WatchEvent): void {
    const event =
      'pairs' in received ? { ...received, pairs: checkedPairs(received.pairs) } : received;
    const hasPairs = 'pairs' in received && received.pairs.length > 0;
    if (hasPairs && event.type === 'changes' && event.pairs.length === 0) return;
    this.events.push(event);
    if (event.type === 'lost') {
      this.reconnects += 1;
      return;
    }
    if (event.type === 'changes') this.changeCount += 1;
    if (event.type === 'current' && !event.isLast) return;
    if (event.type === 'current') this.currentCount += 1;
    this.next = event.index + 1;
  }
}

/** The accounts have their own checks, and their writes are not in the history. */
function checkedPairs(pairs: readonly Pair[]): Pair[] {
  return pairs.filter(([key]) => !key.startsWith('bank/')).map(shortPair);
}

function shortPair([key, value]: Pair): Pair {
  return [key, value === null ? null : shortenValue(value)];
}
