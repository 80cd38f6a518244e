/** Measures the age of all rate windows on one node, saves it, and removes ended windows. */
import type { Observable } from 'rxjs';
import { catchError, EMPTY, exhaustMap, interval, merge, takeUntil, tap } from 'rxjs';
import { upkeepOf, wallClockOf } from '../../clock/internal.js';
import { CopyQueue } from './copy-queue.js';
import type { ClockTime, RateRequest, RateResult, Rates, RateUpdate, RateWindow } from './rates.js';
import { batchOf, onlySaveMs, summaryOf } from './rates.js';
import { entryOf, removedName } from './removal.js';
import type { ReplicaPart } from './slices.js';
import { pathOf, rootOf } from './slices.js';
import { endOf } from './while-leader.js';

type Node = ReplicaPart<Rates, RateRequest, RateResult>;

/** The age is saved after each twentieth of a window, within these bounds, and at its end. */
const saveEveryMs = { minimum: 1000, maximum: 600_000 };
/** An ended window stays for this time, so that keys in use are not removed. */
const graceMs = 60_000;
const maxUpdates = 1000;
const maxSingleUpdates = 10;

interface Seen {
  readonly window: number;
  /** By the scheduler. */
  beganAt: number;
  /** The saved time of day that `beganAt` has taken into account. */
  timeOfDay?: number;
}

class RateWindows {
  readonly queue: CopyQueue;
  private readonly seen = new Map<string, Seen>();
  /** The lengths that the program has named, and when. */
  private readonly named = new Map<string, { readonly windowMs: number; readonly at: number }>();
  /** An older observer misnumbers keys that are added after a removal, until the next batch. */
  private needsBatch = false;
  private batchSize = maxUpdates;
  private failures = 0;
  private sweepsBeforeUpgrade = 0;
  private state: Rates = {};
  private readonly startedAt: number;

  constructor(private readonly r: Node) {
    this.queue = new CopyQueue(r.scheduler);
    this.startedAt = this.clock.at;
    const sweep$ = interval(saveEveryMs.minimum, upkeepOf(r)).pipe(exhaustMap(() => this.sweep()));
    merge(r.state$.pipe(tap((state) => this.onState(state))), sweep$)
      .pipe(takeUntil(endOf(r)))
      .subscribe({ error: () => undefined });
  }

  name(key: string, windowMs: number): void {
    if (!(windowMs > 0)) return;
    const longestMs = Math.max(windowMs, this.named.get(key)?.windowMs ?? 0);
    this.named.set(key, { windowMs: longestMs, at: this.r.scheduler.now() });
  }

  /** The newest window of a key that this node knows. */
  current(key: string): Pick<RateWindow, 'window' | 'ageMs'> {
    const now = this.r.scheduler.now();
    const { window = 0, beganAt = now } = this.seen.get(key) ?? {};
    return { window, ageMs: Math.floor(now - beganAt) };
  }

  follow(key: string, { window, ageMs, began }: Omit<RateWindow, 'leased'>): void {
    const before = this.seen.get(key);
    if (before !== undefined && window < before.window) return;
    const now = this.r.scheduler.now();
    const seen: Seen = before?.window === window ? before : { window, beganAt: now };
    this.seen.set(key, seen);
    seen.beganAt = Math.min(seen.beganAt, now - ageMs);
    const own = began?.find(({ node }) => node === this.r.id)?.at;
    if (own === undefined || own >= this.startedAt || own === seen.timeOfDay) return;
    // Only the time of day covers the time for which this node was down.
    seen.timeOfDay = own;
    seen.beganAt = Math.min(seen.beganAt, now - (this.clock.at - own));
  }

  /** The command for a lease. */
  commandFor(request: RateRequest): RateUpdate {
    return summaryOf(this.state) === undefined ? request : { ...request, clock: this.clock };
  }

  private get clock(): ClockTime {
    return { node: this.r.id, at: wallClockOf(this.r.scheduler)() };
  }

  private onState(state: Rates): void {
    const keys = Object.keys(state);
    for (const key of keys) {
      const known = state[key];
      if (known === undefined || known === this.state[key]) continue;
      this.follow(key, known);
      this.needsBatch ||= known.window > 1 && !Object.hasOwn(this.state, key);
    }
    this.queue.names = keys.length;
    this.state = state;
  }

  private sweep(): Observable<unknown> {
    this.dropUnused();
    const unsavedMs = ({ key, ageMs }: RateUpdate): number => ageMs - (this.state[key]?.ageMs ?? 0);
    const due = Object.entries(this.state)
      .flatMap(([key, known]) => (key === removedName ? [] : this.dueUpdate(key, known)))
      .sort((a, b) => Number(b.remove) - Number(a.remove) || unsavedMs(b) - unsavedMs(a));
    // Begin elsewhere after a failure, so that a key that fits no command does not block the rest.
    const updates = due.slice(this.failures % (due.length || 1)).slice(0, this.batchSize);
    return merge(...this.commandsFor(updates).map((command) => this.send(command)));
  }

  private commandsFor(updates: readonly RateUpdate[]): readonly RateRequest[] {
    if (summaryOf(this.state) !== undefined) {
      // A batch copies the state only once, but makes older observers reload it.
      const isBatch =
        this.needsBatch ||
        updates.length > maxSingleUpdates ||
        updates.some(({ remove }) => remove === true);
      this.needsBatch = false;
      return isBatch ? [batchOf(updates)] : updates;
    }
    if (this.seen.size === 0) return [];
    const sweeps = (this.sweepsBeforeUpgrade += 1);
    // The empty batch fails until the log is upgraded.
    return [
      ...updates.slice(0, maxSingleUpdates),
      ...(sweeps <= 3 || sweeps % 30 === 0 ? [batchOf([])] : []),
    ];
  }

  private dueUpdate(key: string, known: RateWindow): RateUpdate[] {
    const { minimum, maximum } = saveEveryMs;
    const summary = summaryOf(this.state);
    const lengthMs = Math.max(known.windowMs ?? 0, this.named.get(key)?.windowMs ?? 0);
    // A window of unknown length may be a quota for a year, or have no end.
    if (lengthMs === 0) return [];
    const { window, ageMs } = this.current(key);
    const stepMs = Math.min(maximum, Math.max(minimum, lengthMs / 20));
    const dueMs = Math.min(lengthMs, (Math.floor(known.ageMs / stepMs) + 1) * stepMs);
    const isOlder =
      lengthMs >= minimum && lengthMs < Infinity && known.ageMs < lengthMs && ageMs >= dueMs;
    const save = { key, window, ageMs, want: 0, limit: 0, windowMs: onlySaveMs };
    if (summary === undefined) return isOlder ? [save] : [];
    const remove = ageMs >= lengthMs + graceMs;
    const needsClock = known.began === undefined && lengthMs < Infinity;
    const isIncomplete = needsClock || lengthMs > (known.windowMs ?? 0);
    if (!isOlder && !remove && !isIncomplete) return [];
    return [{ ...save, lengthMs, remove, clock: this.clock }];
  }

  /** The next sweep repeats what fails, in a smaller batch. */
  private send(command: RateRequest): Observable<unknown> {
    return this.queue
      .run(() => this.r.dispatch(command))
      .pipe(
        tap(() => {
          this.failures = 0;
          this.batchSize = Math.min(maxUpdates, 2 * this.batchSize);
        }),
        catchError(() => {
          this.needsBatch ||= 'updates' in command;
          this.failures += 1;
          this.batchSize = Math.ceil(this.batchSize / 2);
          return EMPTY;
        }),
      );
  }

  /** Waits, because the state may lag behind an answer, or still be loading. */
  private dropUnused(): void {
    const isUnused = (key: string, since: number): boolean =>
      entryOf(this.state, key) === undefined && this.r.scheduler.now() - since > graceMs;
    for (const [key, { beganAt }] of this.seen) if (isUnused(key, beganAt)) this.seen.delete(key);
    for (const [key, { at }] of this.named) if (isUnused(key, at)) this.named.delete(key);
  }
}

/** Keyed by replica, then by slice. */
const allWindows = new WeakMap<object, Map<string, RateWindows>>();

export function rateWindows(r: Node): RateWindows {
  const ofReplica = allWindows.get(rootOf(r)) ?? new Map<string, RateWindows>();
  const path = JSON.stringify(pathOf(r));
  const windows = ofReplica.get(path) ?? new RateWindows(r);
  allWindows.set(rootOf(r), ofReplica.set(path, windows));
  return windows;
}
