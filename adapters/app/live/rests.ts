/**
 * Makes costly queries run less often. The sessions that share a costly body rest together, so that
 * its next run serves all of them.
 */
import type { SchedulerLike } from 'rxjs';
import { Subscription } from 'rxjs';
import type { Result } from './evaluation.js';
import type { Batch } from './round.js';

/** Runs up to this length need no rest. */
const freeMs = 2;
/** A query gets a tenth of the time, and half while its page waits for something else. */
const restPerMs = { usual: 9, awaited: 1 };
/** A rest is at most this much longer than the run. */
const maxExtraMs = 2000;

interface Rest {
  readonly key: unknown;
  readonly batches: Set<Batch>;
  until: number;
  timer: Subscription;
}

export class Rests {
  private readonly byKey = new Map<unknown, Rest>();
  private readonly byBatch = new Map<Batch, Rest>();

  constructor(
    private readonly scheduler: SchedulerLike,
    private readonly onRested: (batch: Batch) => void,
  ) {}

  add(batch: Batch, isAwaited: boolean): void {
    const { key, until } = restOf(batch, isAwaited);
    if (this.byBatch.get(batch)?.key !== key) this.remove(batch);
    const rest = this.byKey.get(key) ?? {
      key,
      batches: new Set(),
      until: Infinity,
      timer: Subscription.EMPTY,
    };
    const delayMs = until - this.scheduler.now();
    rest.batches.add(batch);
    this.byBatch.set(batch, rest);
    if (delayMs <= 0) return this.end(rest);
    if (until >= rest.until) return;
    this.byKey.set(key, rest);
    rest.until = until;
    rest.timer.unsubscribe();
    rest.timer = this.scheduler.schedule(() => this.end(rest), delayMs);
  }

  remove(batch: Batch): void {
    const rest = this.byBatch.get(batch);
    this.byBatch.delete(batch);
    if (!rest?.batches.delete(batch) || rest.batches.size > 0) return;
    rest.timer.unsubscribe();
    this.byKey.delete(rest.key);
  }

  private end({ batches }: Rest): void {
    for (const batch of batches) {
      this.remove(batch);
      this.onRested(batch);
    }
  }
}

function restOf(batch: Batch, isAwaited: boolean): Pick<Rest, 'key' | 'until'> {
  const stale = new Set<Result>();
  for (const { held } of batch.stale) for (const each of held) if (each.isStale) stale.add(each);
  let costliest: Result | undefined;
  let ms = -freeMs;
  for (const result of stale) {
    ms += result.tookMs;
    if (result.tookMs > (costliest?.tookMs ?? 0)) costliest = result;
  }
  if (costliest === undefined || ms <= 0) return { key: batch, until: -Infinity };
  const restMs = Math.min(ms * restPerMs[isAwaited ? 'awaited' : 'usual'], ms + maxExtraMs);
  return { key: costliest.key ?? batch, until: costliest.endedAt + restMs };
}
