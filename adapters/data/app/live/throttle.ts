/**
 * Makes costly queries run less often. The sessions that share a costly body pause together, so
 * that its next run serves all of them.
 */
import type { SchedulerLike } from 'rxjs';
import { Subscription } from 'rxjs';
import { queryTimes } from '../wire/time-limits.js';
import type { Result } from './evaluation.js';
import type { Batch } from './round.js';

interface Pause {
  readonly key: unknown;
  readonly batches: Set<Batch>;
  until: number;
  timer: Subscription;
}

export class QueryThrottle {
  private readonly byKey = new Map<unknown, Pause>();
  private readonly byBatch = new Map<Batch, Pause>();

  constructor(
    private readonly scheduler: SchedulerLike,
    private readonly onDue: (batch: Batch) => void,
  ) {}

  add(batch: Batch, isAwaited: boolean): void {
    const { key, until } = pauseOf(batch, isAwaited);
    if (this.byBatch.get(batch)?.key !== key) this.remove(batch);
    const pause = this.byKey.get(key) ?? {
      key,
      batches: new Set(),
      until: Infinity,
      timer: Subscription.EMPTY,
    };
    const delayMs = until - this.scheduler.now();
    pause.batches.add(batch);
    this.byBatch.set(batch, pause);
    if (delayMs <= 0) return this.end(pause);
    if (until >= pause.until) return;
    this.byKey.set(key, pause);
    pause.until = until;
    pause.timer.unsubscribe();
    pause.timer = this.scheduler.schedule(() => this.end(pause), delayMs);
  }

  remove(batch: Batch): void {
    const pause = this.byBatch.get(batch);
    this.byBatch.delete(batch);
    if (!pause?.batches.delete(batch) || pause.batches.size > 0) return;
    pause.timer.unsubscribe();
    this.byKey.delete(pause.key);
  }

  private end({ batches }: Pause): void {
    for (const batch of batches) {
      this.remove(batch);
      this.onDue(batch);
    }
  }
}

function pauseOf(batch: Batch, isAwaited: boolean): Pick<Pause, 'key' | 'until'> {
  const stale = new Set<Result>();
  for (const { held } of batch.stale) for (const each of held) if (each.isStale) stale.add(each);
  let costliest: Result | undefined;
  let ms = -queryTimes.freeMs;
  for (const result of stale) {
    ms += result.tookMs;
    if (result.tookMs > (costliest?.tookMs ?? 0)) costliest = result;
  }
  if (costliest === undefined || ms <= 0) return { key: batch, until: -Infinity };
  const pauseMs = Math.min(
    ms * queryTimes.pausePerMs[isAwaited ? 'awaited' : 'usual'],
    ms + queryTimes.maxExtraPauseMs,
  );
  return { key: costliest.sharedKey ?? batch, until: costliest.endedAt + pauseMs };
}
