/** Summaries of bounded size for the dashboard: messages and load. */
import type { NodeId } from '../../../../lib/index.js';
import type { MessageSummary } from '../../views/message-kinds.js';
import type { Load, MessagesSeen } from './protocol.js';

/** Maximum number of groups per frame; more are only counted. */
const maxGroups = 128;

type Group = { -readonly [K in keyof MessagesSeen]: MessagesSeen[K] };

/** Groups the messages of a frame by kind, term and peers. */
export class MessageGroups {
  private readonly groups = new Map<string, Group>();
  private omitted = 0;

  add(
    type: 'sent' | 'received',
    at: number,
    peers: readonly NodeId[],
    summary: MessageSummary & { readonly round: number },
  ): void {
    const { kind, term, round, entries, index } = summary;
    const key = `${type} ${kind} ${term} ${peers.join()}`;
    const group = this.groups.get(key);
    if (group !== undefined) {
      group.count += 1;
      group.rounds = [group.rounds[0], round];
      group.entries += entries;
      group.index = index;
    } else if (this.groups.size < maxGroups) {
      const rounds = [round, round] as const;
      this.groups.set(key, { type, at, kind, peers, term, count: 1, rounds, entries, index });
    } else {
      this.omitted += 1;
    }
  }

  take(): { readonly events: readonly MessagesSeen[]; readonly omitted: number } {
    const events = [...this.groups.values()];
    const { omitted } = this;
    this.groups.clear();
    this.omitted = 0;
    return { events, omitted };
  }
}

/** Response times that are kept between two status frames. */
const maxSamples = 512;

export const noLoad: Load = Object.freeze({
  elapsedMs: 0,
  answered: 0,
  failed: 0,
  medianMs: null,
  p99Ms: null,
});

/** Counts requests, and samples their response times. */
export class LoadMeter {
  private answered = 0;
  private failed = 0;
  private readonly samples = new Float64Array(maxSamples);
  private since = performance.now();

  add(elapsedMs: number, isFailed: boolean): void {
    // Reservoir sampling: every request has the same probability to be in the sample.
    const at = this.answered < maxSamples ? this.answered : this.randomInteger(this.answered);
    if (at < maxSamples) this.samples[at] = elapsedMs;
    this.answered += 1;
    if (isFailed) this.failed += 1;
  }

  /** Returns the load since the last call. */
  take(): Load {
    const { answered, failed } = this;
    const now = performance.now();
    const elapsedMs = now - this.since;
    const sorted = this.samples.slice(0, Math.min(answered, maxSamples)).sort();
    const at = (part: number): number | null => {
      const value = sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))];
      return value === undefined ? null : rounded(value);
    };
    this.answered = this.failed = 0;
    this.since = now;
    return { elapsedMs: rounded(elapsedMs), answered, failed, medianMs: at(0.5), p99Ms: at(0.99) };
  }

  private randomInteger(below: number): number {
    return Math.floor(Math.random() * (below + 1));
  }
}

function rounded(ms: number): number {
  return Math.round(ms * 100) / 100;
}
