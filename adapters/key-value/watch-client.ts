/** A watch that reconnects: it reports each change exactly once, also when nodes are lost. */
import type { Observable, SchedulerLike } from 'rxjs';
import {
  asyncScheduler,
  catchError,
  defer,
  ignoreElements,
  map,
  repeat,
  startWith,
  switchMap,
  throwError,
  timeout,
  timer,
} from 'rxjs';
import type { LogIndex } from '../../lib/position.js';
import { errorMessage, NotApplied } from '../errors.js';
import type { HistoryCheck } from '../rpc/followed-history.js';
import { FollowedHistory } from '../rpc/followed-history.js';
import type { Answer, Request, WatchAnswer } from './protocol.js';

/** The part of a connection that a watch uses. */
export interface Watchable {
  answers(request: Request): Observable<Answer>;
}

export interface FollowOptions {
  readonly nodes: readonly string[];
  readonly key: Uint8Array;
  readonly isPrefix: boolean;
  /** The first log index to report. Null: start now. */
  readonly from: LogIndex | null;
  /** Opens a connection. Unsubscribing closes it. */
  readonly connect: (address: string, history: HistoryCheck) => Observable<Watchable>;
  /** Errors when no node has answered for this time. Default 10,000. */
  readonly timeoutMs?: number;
  /** The delay before the next node is tried, by the number of failures in a row. Default 200. */
  readonly retryDelayMs?: (failures: number) => number;
  /**
   * A node that sends nothing for this time is lost; a healthy one sends at least every 5 seconds.
   * Default 15,000.
   */
  readonly idleTimeoutMs?: number;
  /** For all timers. Default `asyncScheduler`. */
  readonly scheduler?: SchedulerLike;
}

/** The connection to a node was lost. The next node follows. */
export interface Lost {
  readonly type: 'lost';
  readonly cause: string;
}

/** Another node would refuse the watch, too. */
class Forbidden extends NotApplied {}

/**
 * Watches on one node after the other. Never completes; errors when no node has answered within
 * `timeoutMs`, or if the client lacks the right. Unsubscribing closes the connection.
 *
 *     a node           --w-c---c-#
 *     the next one                 --w--c-
 *     follow           --w-c---c-l---w--c-    w watching, c changes, l lost
 */
export function watchThroughReconnects(options: FollowOptions): Observable<WatchAnswer | Lost> {
  const { nodes, key, isPrefix, connect, timeoutMs = 10_000, retryDelayMs = () => 200 } = options;
  const { idleTimeoutMs = 15_000, scheduler = asyncScheduler } = options;
  return defer(() => {
    let { from } = options;
    let answeredAt = scheduler.now();
    let nodeIndex = 0;
    let failures = 0;
    const idle$ = throwError(() => new Error(`the node sent nothing for ${idleTimeoutMs} ms`));
    // The indexes of another history mean nothing there, so get its current values.
    const history = new FollowedHistory(() => (from = 0));
    const answer$ = defer(() => {
      const address = nodes[nodeIndex % nodes.length] ?? '';
      return connect(address, history.check(address));
    }).pipe(
      switchMap((connection) => connection.answers({ type: 'watch', key, isPrefix, from })),
      timeout({ each: idleTimeoutMs, with: () => idle$, scheduler }),
      map((answer) => {
        const update = watchAnswer(answer);
        answeredAt = scheduler.now();
        failures = 0;
        // Current values come in several answers: continue after the last one.
        if (update.type !== 'current' || update.isLast) from = nextIndex(update.index);
        return update;
      }),
    );
    const onLost = (error: unknown): Observable<Lost> => {
      nodeIndex += 1;
      failures += 1;
      if (error instanceof Forbidden || scheduler.now() - answeredAt > timeoutMs) throw error;
      const pause$ = timer(retryDelayMs(failures), scheduler).pipe(ignoreElements());
      return pause$.pipe(startWith({ type: 'lost' as const, cause: errorMessage(error) }));
    };
    return answer$.pipe(catchError(onLost), repeat());
  });
}

/** Stays a safe integer, whatever a node sends. */
function nextIndex(index: LogIndex): LogIndex {
  return Math.min(index + 1, Number.MAX_SAFE_INTEGER);
}

function watchAnswer(answer: Answer): WatchAnswer {
  switch (answer.type) {
    case 'watching':
    case 'changes':
    case 'current':
      return answer;
    case 'refused':
      throw answer.reason === 'forbidden' ? new Forbidden(answer.text) : new Error(answer.text);
    case 'unknown':
      throw new Error(answer.text);
    default:
      throw new Error('the node sent an unexpected answer');
  }
}
