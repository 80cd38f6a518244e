/**
 * Notices reads of the disk that hang. The core notices only writes, but a leader that can't read
 * leaves a lagging follower without entries.
 */
import type { SchedulerLike } from 'rxjs';
import { bufferCount, interval, take } from 'rxjs';
import type { SnapshotStore } from '../../codec/internal.js';
import type { CommandReader } from '../../storage/internal.js';

const slowMs = 3000;
/** Time is counted in ticks, so a blocked event loop counts only once. */
const ticks = 6;
const maxReports = 10;

export class SlowReads {
  /** `onSlow` is called every few seconds while a read hangs, a limited number of times. */
  constructor(
    private readonly onSlow: () => void,
    private readonly scheduler: SchedulerLike,
  ) {}

  ofLog(reader: CommandReader): CommandReader {
    return {
      read: (entries) => this.watch(reader.read(entries)),
      retainAfter: (index) => reader.retainAfter(index),
    };
  }

  ofSnapshots<S>(store: SnapshotStore<S>): SnapshotStore<S> {
    return {
      create: () => store.create(),
      read: (snapshot, from) => this.watchEach(store.read(snapshot, from)),
      describe: (snapshot) => store.describe(snapshot),
    };
  }

  private async *watchEach<T>(pieces: AsyncIterable<T> | Iterable<T>): AsyncGenerator<T, void> {
    let stop = this.begin();
    try {
      for await (const piece of pieces) {
        stop();
        yield piece;
        stop = this.begin();
      }
    } finally {
      stop();
    }
  }

  private watch<T>(read: Promise<T>): Promise<T> {
    return read.finally(this.begin());
  }

  private begin(): () => void {
    const reports = interval(slowMs / ticks, this.scheduler)
      .pipe(bufferCount(ticks), take(maxReports))
      .subscribe(() => this.onSlow());
    return () => reports.unsubscribe();
  }
}
