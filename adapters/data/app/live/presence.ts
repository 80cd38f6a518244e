/** Keeps a record in the store for each subscription of a presence on this node. */
import type { Subscriber } from 'rxjs';
import { exhaustMap, interval, Observable, share, Subscription, takeUntil, timer } from 'rxjs';
import type { Key } from '../../store/internal.js';
import { failure } from '../wire/answer.js';
import { AppError, codes, publicError } from '../wire/errors.js';
import { randomId } from '../wire/frames.js';
import type { CallOutcome } from '../leader/commands/calls.js';
import type { PresenceInput } from '../leader/holders.js';
import { presenceCall } from '../leader/holders.js';
import { procedureOf } from '../model/procedures.js';
import type { Runtime } from '../run/runtime.js';
import { presenceTimes } from '../wire/time-limits.js';
import type { Caller } from '../model/users.js';
import { plainValues, serverFor } from '../model/users.js';
import type { Budget } from './budgets.js';
import type { QueryCall } from './evaluation.js';
import type { Gateway } from './gateway.js';

interface Visit {
  readonly input: Uint8Array;
  readonly subscriber: Subscriber<CallOutcome>;
  state: 'new' | 'written' | 'refused';
}

/** One record. It has one call under way at a time, so a burst of inputs writes only the last. */
interface Place {
  readonly name: string;
  readonly record: { readonly table: string; readonly key: string };
  readonly caller: Caller;
  /** Ends when the record is deleted. */
  readonly kept: Subscription;
  /** Null: its subscription has ended. */
  visit: Visit | null;
  /** The time in which the next subscription can take it over. */
  vacancy: Subscription;
  /** A write was refused. Further inputs must not keep the old record. */
  mustDelete: boolean;
  isDirty: boolean;
  isWriting: boolean;
}

/** A leader with an older program lacks the presence. */
const passing: readonly string[] = [codes.unavailable, codes.notFound];

export class Presence {
  private holder: string | undefined;
  private count = 0;
  private readonly places = new Map<Key, Place>();
  /** By their sessions. */
  private readonly vacant = new WeakMap<object, Set<Place>>();
  private readonly renewing$: Observable<unknown>;

  constructor(
    private readonly runtime: Runtime,
    private readonly gateway: Gateway,
    private readonly ended$: Observable<void>,
  ) {
    const { store } = runtime.state;
    this.renewing$ = interval(presenceTimes.renewalMs, gateway.scheduler).pipe(
      exhaustMap(() => this.call(callerFor(null, ''), '', {})),
      takeUntil(ended$),
      share(),
    );
    // The leader deletes the records of a node whose renewals were late.
    store.commit$.subscribe(({ changes }) => {
      for (const { key, value } of this.places.size > 0 ? changes : []) {
        const place = value === null ? this.places.get(key) : undefined;
        if (place?.visit) this.write(place);
      }
    });
    store.dropped$.subscribe(() => this.places.forEach((place) => this.write(place)));
  }

  /** Emits the key of the record when that is written, and any error that ends it. */
  enter(session: object, query: QueryCall, subscriptions: Budget): Observable<CallOutcome> {
    return new Observable((subscriber) => {
      const { name } = query;
      const vacant = this.vacant.get(session) ?? new Set();
      const known = [...vacant].find((each) => each.name === name);
      const place = known ?? this.newPlace(query, subscriptions);
      this.vacant.set(session, vacant);
      vacant.delete(place);
      place.vacancy.unsubscribe();
      place.visit = { input: plainValues.encode(query.input()), subscriber, state: 'new' };
      this.write(place);
      return () => {
        place.visit = null;
        vacant.add(place);
        place.vacancy = this.after(presenceTimes.vacancyMs, () => {
          vacant.delete(place);
          place.vacancy = Subscription.EMPTY;
          this.write(place);
        });
      };
    });
  }

  /** It counts as a subscription of its own, because it outlasts that of the page. */
  private newPlace({ name, caller }: QueryCall, subscriptions: Budget): Place {
    const table = procedureOf(this.runtime.app, name)?.table ?? '';
    const key = `${(this.holder ??= randomId())}.${(this.count += 1)}`;
    const place: Place = {
      name,
      record: { table, key },
      caller: callerFor(caller.user, table),
      kept: this.renewing$.subscribe(),
      visit: null,
      vacancy: Subscription.EMPTY,
      mustDelete: false,
      isDirty: false,
      isWriting: false,
    };
    this.places.set(`${table}/${key}`, place);
    subscriptions.add(name, 1);
    place.kept.add(() => {
      this.places.delete(`${table}/${key}`);
      subscriptions.add(name, -1);
    });
    return place;
  }

  private write(place: Place): void {
    const { name, record, caller, mustDelete } = place;
    const visit = mustDelete ? null : place.visit;
    place.isDirty = true;
    if (place.isWriting || place.kept.closed) return;
    if (!mustDelete && (!place.vacancy.closed || visit?.state === 'refused')) return;
    place.isDirty = false;
    place.isWriting = true;
    const outcome$ = visit
      ? this.call(caller, name, { record, input: visit.input })
      : this.call(caller, '', { record });
    outcome$.subscribe((outcome) => this.onOutcome(place, visit, outcome));
  }

  private onOutcome(place: Place, visit: Visit | null, { answer, revision }: CallOutcome): void {
    const next = (): void => {
      place.isWriting = false;
      if (place.isDirty) this.write(place);
    };
    if (answer.type === 'error' && (visit === null || passing.includes(answer.error.code))) {
      place.isDirty = true;
      return void this.after(presenceTimes.renewalMs, next);
    }
    place.mustDelete = answer.type === 'error';
    place.isDirty ||= visit === null || place.mustDelete;
    if (visit === null) {
      if (place.visit === null && place.vacancy.closed) place.kept.unsubscribe();
    } else if (place.mustDelete) {
      visit.state = 'refused';
      visit.subscriber.next({ answer, revision });
    } else if (visit.state === 'new') {
      visit.state = 'written';
      const json = JSON.stringify(place.record.key);
      visit.subscriber.next({ answer: { type: 'next', json }, revision });
    }
    next();
  }

  private call(
    caller: Caller,
    name: string,
    fields: Omit<PresenceInput, 'holder'>,
  ): Observable<CallOutcome> {
    return new Observable((subscriber) => {
      const input = { holder: this.holder, ...fields };
      const frame = { id: 0, type: 'command', name: presenceCall + name, input } as const;
      // A stream takes no command while it reports outcomes.
      const end = (outcome: CallOutcome): void =>
        void this.after(0, () => {
          subscriber.next(outcome);
          subscriber.complete();
        });
      try {
        const shortage = this.gateway.call(this, caller, frame, end);
        if (shortage !== null) throw new AppError(codes.unavailable, shortage.message);
      } catch (error) {
        end({ answer: failure(publicError(error)), revision: 0 });
      }
    });
  }

  private after(ms: number, work: () => void): Subscription {
    return timer(ms, this.gateway.scheduler).pipe(takeUntil(this.ended$)).subscribe(work);
  }
}

/** With a stream of its own, so that it neither waits for other commands nor holds them up. */
function callerFor(user: unknown, table: string): Caller {
  return { ...serverFor(user), id: presenceCall + table };
}
