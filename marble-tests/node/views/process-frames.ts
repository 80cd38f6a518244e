/** All frames of one process: its numbers never decrease, and no dashboard misses a frame. */
import type { EventsFrame, StatusFrame } from '../../../adapters/node/server/dashboard/protocol.js';

type Sample = readonly [at: number, value: number];

export class ProcessFrames {
  private readonly samples: Readonly<Record<'term' | 'commit' | 'applied', Sample[]>> = {
    term: [],
    commit: [],
    applied: [],
  };
  /** The places of the frames that all dashboards receive. */
  private readonly places = new Set<number>();
  private readonly runs = new Map<string, readonly number[]>();
  private readonly keys = new Set<string>();

  constructor(readonly name: string) {}

  /** Whether this is the first frame with this key. */
  isNew(key: string): boolean {
    const isNew = !this.keys.has(key);
    this.keys.add(key);
    return isNew;
  }

  /** Adds a new frame. */
  add(frame: StatusFrame | EventsFrame): void {
    const { term, commit, applied } = this.samples;
    if (frame.type === 'status') {
      term.push([frame.at, frame.term]);
      commit.push([frame.at, frame.commit]);
      applied.push([frame.at, frame.applied]);
      return;
    }
    for (const event of frame.events) {
      if (event.type === 'role') term.push([event.at, event.term]);
      if (event.type === 'commit') commit.push([event.at, event.index]);
    }
  }

  /** One connection has received exactly these frames, in this order. */
  addConnection(connection: string, places: readonly number[]): void {
    for (const place of places) this.places.add(place);
    this.runs.set(connection, places);
  }

  check(): string[] {
    const faults = Object.entries(this.samples).flatMap(([what, list]) =>
      decreasesIn(list).map(([from, to]) => `${this.name}: ${what} ${to} after ${from}`),
    );
    const all = [...this.places].sort((a, b) => a - b);
    const rank = new Map(all.map((place, at) => [place, at]));
    for (const [connection, run] of this.runs) {
      const first = rank.get(run[0] ?? 0) ?? 0;
      const gap = run.findIndex((place, at) => place !== all[first + at]);
      if (gap !== -1) faults.push(`${connection} missed a frame of ${this.name}`);
    }
    return faults;
  }
}

/** The place of a frame in the order of its process: events come before the status of that turn. */
export function placeOf({ at, type }: StatusFrame | EventsFrame): number {
  return Math.round(at * 10) * 2 + (type === 'status' ? 1 : 0);
}

/** The decreases over time. Samples of the same time have no order. */
function decreasesIn(samples: readonly Sample[]): readonly (readonly [from: number, to: number])[] {
  const falls: (readonly [number, number])[] = [];
  let [before, now, moment] = [0, 0, 0];
  for (const [at, value] of [...samples].sort(([a], [b]) => a - b)) {
    if (at > moment) [before, moment] = [now, at];
    if (value < before) falls.push([before, value]);
    now = Math.max(now, value);
  }
  return falls;
}
