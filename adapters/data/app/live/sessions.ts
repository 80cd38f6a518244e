/**
 * All sessions of a node, by their users. Start reading here. In this timeline, Ann and Bob have
 * the `shared` query `cards` open, and Ann moves a card:
 *
 *     0 ms  Her frame arrives (socket.ts). Her session (session.ts) sends the command to the leader
 *           (gateway.ts), in the order of her page (command-stream.ts).
 *     4 ms  The outcome comes back with revision 7. Her session holds it: her list shows 6.
 *     5 ms  This node applies 7. The result of `cards` has read the changed key (dependencies.ts),
 *           so both subscriptions become stale (results.ts), and their sessions ask for a run.
 *     6 ms  A round at revision 7 begins (queries.ts, round.ts). Ann's guard runs, and then the
 *           body (evaluation.ts). Bob's guard returns the same role, so he gets her result
 *           (sharing.ts). Without `shared`, the body would run for him, too.
 *     7 ms  One patch is computed for both (updates.ts). Ann gets it, and then her outcome.
 *
 * A round that needs several time slices goes on reading revision 7 (earlier-state.ts), and a
 * costly query waits before its next run (throttle.ts).
 */
import type { Observable, SchedulerLike } from 'rxjs';
import { AsyncSubject, filter, first, interval, merge, share, Subject, takeUntil, tap } from 'rxjs';
import { textCodec } from '../../../codec/index.js';
import type { ReplicaNode } from '../../../node/replica/internal.js';
import { changesUnder, Slices } from '../../store/internal.js';
import { ownKeys } from '../data/layout.js';
import { closeCodes } from '../wire/frames.js';
import type { Runtime } from '../run/runtime.js';
import { pageTimes } from '../wire/time-limits.js';
import type { Caller } from '../model/users.js';
import { limitError, userKeyOf } from '../model/users.js';
import { Budget, ReadBudget } from './budgets.js';
import { Gateway } from './gateway.js';
import { runPacer } from './live-login.js';
import { Logins } from './logins.js';
import { Moves } from './moves.js';
import { Presence } from './presence.js';
import { Queries } from './queries.js';
import type { Peer, SessionHost, Usage } from './session.js';
import { Session } from './session.js';
import type { RareWarning } from './warnings.js';
import { rarely } from './warnings.js';

export interface UserSessions extends Usage {
  readonly id: string;
  /** The time up to which the frames of the user have used their rate. */
  framesUntil: number;
}

/** The session of a page. Call `close` when its connection has ended. */
export interface Opened {
  readonly session: Session;
  readonly user: UserSessions;
  readonly close: () => void;
}

export class Sessions implements SessionHost {
  readonly gateway: Gateway;
  readonly scheduler: SchedulerLike;
  readonly queries: Queries;
  readonly presence: Presence;
  readonly logins: Logins;
  /** Paces the trials of the commands of logins. */
  readonly mayTry$: Observable<void>;
  readonly moves: Moves;
  readonly warn: RareWarning;
  readonly slices: Slices;
  readonly behind = new Set<Session>();
  /** The id of each user whose connections must end. */
  readonly disconnected$ = new Subject<string>();
  readonly ended$ = new AsyncSubject<void>();
  private readonly users = new Map<string, UserSessions>();
  private readonly lingering = new Set<string>();
  private readonly confirming$: Observable<unknown>;

  constructor(
    readonly runtime: Runtime,
    readonly node: ReplicaNode,
  ) {
    const { state } = runtime;
    const gateway = (this.gateway = new Gateway(node, runtime));
    const scheduler = (this.scheduler = gateway.scheduler);
    this.queries = new Queries(runtime, scheduler, () => gateway.revision, this.ended$);
    this.presence = new Presence(runtime, gateway, this.ended$);
    this.logins = new Logins(runtime, this.ended$);
    this.mayTry$ = runPacer(scheduler);
    this.moves = new Moves(node, state);
    this.warn = rarely(runtime.warn, scheduler);
    this.slices = new Slices(scheduler);
    const nothing = (): void => undefined;
    this.confirming$ = interval(pageTimes.confirmMs, scheduler).pipe(
      tap(() => gateway.confirm(nothing)),
      takeUntil(this.ended$),
      share(),
    );
    node.tracker.applied$.subscribe({
      next: () => this.behind.forEach((session) => session.wake()),
      complete: () => {
        this.ended$.next();
        this.ended$.complete();
      },
    });
    // A page must not carry a query that has blocked this node to the next one.
    const stalled$ = gateway.stalled$.pipe(
      filter(() => scheduler.now() >= this.queries.blockedUntil + pageTimes.stallMs),
    );
    node.tracker.history$.subscribe(() => {
      for (const { sessions } of this.users.values()) sessions.forEach((each) => each.onHistory());
    });
    // A snapshot may skip a `disconnect`.
    merge(stalled$, this.queries.paused$, state.store.dropped$, this.ended$).subscribe(() => {
      for (const user of this.users.values()) {
        end(user, closeCodes.tryAgain, 'this node has stopped, is behind, or reaches no leader');
      }
    });
    state.store.commit$.pipe(changesUnder(ownKeys.disconnect)).subscribe(({ value }) => {
      if (value !== null) this.disconnected$.next(textCodec.decode(value));
    });
    this.disconnected$.subscribe((id) => {
      for (const user of this.users.values()) {
        if (user.id === id) end(user, closeCodes.disconnected, 'disconnected');
      }
    });
  }

  /** Null: the peer was closed instead. */
  open(caller: Caller, peer: Peer): Opened | null {
    const { limits } = this.runtime;
    const key = userKeyOf(caller);
    const user = this.users.get(key) ?? { ...unused(), id: caller.id, framesUntil: 0 };
    const extra = user.sessions.size - limits.connections;
    // Each page may have a dead connection, which its new one replaces.
    const isRefused = extra >= 0 && extra >= [...user.sessions].filter(({ hello }) => hello).length;
    if (isRefused || this.node.tracker.phase === 'ended') {
      const isFull = user.sessions.size > 0;
      peer.close(
        closeCodes.tryAgain,
        isFull ? limitError(limits, 'connections').message : 'this node has stopped',
      );
      return null;
    }
    const session = new Session(this, caller, peer, user);
    const confirming = this.confirming$.subscribe();
    this.users.set(key, user);
    user.sessions.add(session);
    if (extra >= 0) session.awaitRoom();
    const close = (): void => {
      session.close();
      confirming.unsubscribe();
      if (user.sessions.delete(session) && user.sessions.size === 0) this.linger(key, user);
    };
    return { session, user, close };
  }

  /** For the server itself. Nothing refers to it while it has no query and no command. */
  openTrusted(caller: Caller, peer: Peer): Session {
    return new Session(this, caller, peer, unused());
  }

  /** Keeps what a user without connections still uses, so that reconnecting resets no limit. */
  private linger(id: string, user: UserSessions): void {
    const { scheduler, lingering } = this;
    if (lingering.has(id) || this.node.tracker.phase === 'ended') return;
    lingering.add(id);
    const isUsed = (): boolean =>
      user.pendingCommands + user.subscriptions.used > 0 ||
      user.framesUntil > scheduler.now() - pageTimes.burstMs;
    const complete = (): void => {
      lingering.delete(id);
      if (user.sessions.size === 0) this.users.delete(id);
    };
    interval(pageTimes.burstMs, scheduler)
      .pipe(
        first(() => user.sessions.size > 0 || !isUsed()),
        takeUntil(this.ended$),
      )
      .subscribe({ complete });
  }
}

function end({ sessions }: Usage, code: number, reason: string): void {
  for (const { peer } of sessions) peer.close(code, reason);
}

function unused(): Usage {
  return {
    sessions: new Set(),
    subscriptions: new Budget(),
    pendingCommands: 0,
    recordsRead: new ReadBudget(),
  };
}
