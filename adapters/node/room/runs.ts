/**
 * The runs of one subscription to a room. They share the channel and the store. There is a second
 * run only if the member rejoins:
 *
 *     first run     --a-----+|            a: it also announces a new id in the rival's history
 *     rival leader  -----+-----e-e--      +: the leader adds that id, and sends it a frame
 *     second run              --e-e-      on the emptied store; e: entries
 *
 * So a member gives up its data only for a room that has taken it.
 *
 * The second run has a new id, because the old id may still have a vote in the other history.
 */
import type { Observable, Subscriber } from 'rxjs';
import {
  distinctUntilChanged,
  EMPTY,
  map,
  noop,
  ReplaySubject,
  share,
  switchMap,
  take,
  takeUntil,
  tap,
} from 'rxjs';
import type { HardState } from '../../../lib/index.js';
import { isPromise } from '../../codec/internal.js';
import type { Link, PeerChannel } from '../../network/internal.js';
import { linkOf } from '../../network/internal.js';
import { hardStateOf, identify, randomId } from './identity.js';
import type { Settings } from './member.js';
import { RunningMember } from './member.js';
import type { RoomStore } from './options.js';
import type { Newcomer } from './presence.js';

export class Runs<State, Command, Result> {
  /** Emits the current run, and each later one. */
  readonly run$ = new ReplaySubject<RunningMember<State, Command, Result>>(1);
  /** Emits when the subscription has ended. */
  readonly ended$ = new ReplaySubject<void>(1);
  /** While it is subscribed, the current run asks to join a rival. Emits when it is added. */
  readonly changeSides$: Observable<Newcomer>;
  current!: RunningMember<State, Command, Result>;
  private store!: RoomStore;
  /** Counts the runs that have given up the store. */
  private restarts = 0;
  private link: Link | undefined;

  constructor(
    readonly settings: Settings<State, Command, Result>,
    readonly subscriber: Subscriber<never>,
  ) {
    this.changeSides$ = this.run$.pipe(
      switchMap((run) => addedByRival(run).pipe(takeUntil(run.ended$))),
      take(1),
      tap((newcomer) => this.restart(newcomer)),
      share(),
    );
    const return$ = this.run$.pipe(
      switchMap(({ view$, presence }) =>
        // The leader of its own history may be only a moment later.
        view$.pipe(map(({ isReturning }) => isReturning && presence.hasListened)),
      ),
      distinctUntilChanged(),
      switchMap((isDue) => (isDue ? this.changeSides$ : EMPTY)),
    );
    subscriber.add(return$.subscribe());
    subscriber.add(() => {
      (this.current as RunningMember<State, Command, Result> | undefined)?.ended$.next();
      this.ended$.next();
    });
  }

  /** Returns false, and closes the store, if the subscription has ended or the run can't start. */
  start(store: RoomStore): boolean {
    const { settings, subscriber } = this;
    const onError = (error: unknown): void => subscriber.error(error);
    let run: RunningMember<State, Command, Result> | undefined;
    try {
      if (!subscriber.closed) {
        const identified = identify(this.lend(store), settings.name);
        run = new RunningMember(settings, identified, (this.link ??= this.connect()), onError);
      }
    } catch (error) {
      onError(error);
    }
    // No node has taken the store.
    if (run === undefined) store.close().catch(noop);
    else if (subscriber.closed) run.ended$.next();
    if (run === undefined || subscriber.closed) return false;
    if (this.restarts > 0) run.listener.onGap();
    this.store = store;
    this.run$.next((this.current = run));
    return true;
  }

  private restart(newcomer: Newcomer): void {
    const { store, current } = this;
    const hardState = hardStateOf(this.settings.name, newcomer);
    const start = (): boolean => this.start(emptied(store, hardState));
    const fail = (error: unknown): void => {
      store.close().catch(noop);
      this.subscriber.error(error);
    };
    // Otherwise the others would see this run as a rival for some more seconds.
    current.identity.hasLeft = true;
    current.presence.announce();
    this.restarts += 1;
    current.ended$.next();
    try {
      // A store in memory is synchronous, so that it runs in a marble diagram.
      const erasing = store.erase?.(hardState);
      if (isPromise(erasing)) erasing.then(start, fail);
      else start();
    } catch (error) {
      fail(error);
    }
  }

  /** An ended node saves its marks and closes its store a moment later, when the next may run. */
  private lend(store: RoomStore): RoomStore {
    const { restarts } = this;
    const isOwner = (): boolean => restarts === this.restarts;
    const { recovered, storage, marks } = store;
    return {
      ...store,
      recovered,
      storage,
      ...(marks && {
        marks: { saved: marks.saved, note: (...note) => isOwner() && marks.note(...note) },
      }),
      close: async () => (isOwner() ? store.close() : undefined),
    };
  }

  /** A second run keeps the connection, because a ticket in its URL may have expired. */
  private connect(): Link {
    const { channel$, isConnected$ } = linkOf(this.settings.channels);
    const shared$ = channel$.pipe(
      takeUntil(this.ended$),
      share({
        connector: () => new ReplaySubject<PeerChannel>(1),
        resetOnRefCountZero: false,
        resetOnComplete: false,
      }),
    );
    return { channel$: shared$, isConnected$ };
  }
}

/** The store after `erase`. */
function emptied(store: RoomStore, hardState: HardState): RoomStore {
  const { recovered, marks } = store;
  const { generation } = recovered;
  return {
    ...store,
    recovered: { generation, ...hardState, snapshot: null, entries: null },
    ...(marks && { marks: { saved: null, note: (...note) => marks.note(...note) } }),
    close: () => store.close(),
  };
}

function addedByRival<State, Command, Result>({
  view$,
  presence,
}: RunningMember<State, Command, Result>): Observable<Newcomer> {
  return view$.pipe(
    map(() => presence.target),
    distinctUntilChanged(),
    // The old id may still have a vote there, which it must not use with an empty log.
    switchMap((history) =>
      history === null ? EMPTY : presence.applyAs({ id: randomId(), history }),
    ),
  );
}
