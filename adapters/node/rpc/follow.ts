/** Follows a stream of changes from node to node: connects, times out, backs off and resumes. */
import type { Observable, SchedulerLike } from 'rxjs';
import {
  catchError,
  defer,
  finalize,
  ignoreElements,
  map,
  repeat,
  startWith,
  throwError,
  timeout,
  timer,
} from 'rxjs';
import type { LogIndex } from '../../../lib/index.js';
import { currentScheduler } from '../../clock/internal.js';
import { errorMessage, NotApplied } from '../../errors.js';
import type { Dialer } from './connection.js';
import { SocketConnection } from './connection.js';
import type { HistoryCheck } from './followed-history.js';
import type { Failure, Protocol, Typed } from './protocol.js';
import { isFailure } from './protocol.js';

export interface FollowOptions {
  readonly urls: readonly string[];
  readonly dialer: Dialer;
  /** The delay before the next node is tried, by the number of failures in a row. */
  readonly retryDelayMs: (failures: number) => number;
  readonly connectTimeoutMs?: number | undefined;
  /** A node that sends no update for this time is lost, even if it runs. Default 15,000. */
  readonly idleTimeoutMs?: number | undefined;
  /** For all timers. */
  readonly scheduler?: SchedulerLike | undefined;
}

/** Keeps the position in a stream, and makes events of its answers. */
export interface Reader<Request, Answer, Event> {
  /** Changes when a new connection would start at another point. */
  position(): LogIndex | null;
  /** Called for each new connection. */
  resume(url: string): { readonly request: Request; readonly history: HistoryCheck };
  /** Throws to try the next node. */
  onAnswer(answer: Answer): Event;
  /** Whether the last answer shows that no long transfer is under way. */
  isCaughtUp(): boolean;
  /** Throws to end the stream. */
  onLost(error: unknown): Event;
}

/** The client lacks the right. Another node would refuse it, too. */
export class Forbidden extends NotApplied {}

/** The node responds, but can't send changes now, for example without a majority. */
export class Unavailable extends Error {}

/**
 * Never completes. Unsubscribing closes the connection.
 *
 *     a node           --a-b---c-#
 *     the next one                 --d--e-
 *     follow           --a-b---c-l---d--e-    l: the event of `onLost`
 */
export function follow<Request, Answer extends Typed, Event>(
  protocol: Protocol<Request, Answer>,
  reader: Reader<Request, Answer, Event>,
  options: FollowOptions,
): Observable<Event> {
  const {
    urls,
    dialer,
    retryDelayMs,
    idleTimeoutMs = 15_000,
    scheduler = currentScheduler(),
  } = options;
  const idle$ = throwError(() => new Error(`the node sent nothing for ${idleTimeoutMs} ms`));
  return defer(() => {
    let attempts = 0;
    let failures = 0;
    let denials = 0;
    /** Connections that fell silent since the reader last advanced or was caught up. */
    let silences = 0;
    // If all nodes seem silent, the link is slow.
    const isPatient = (): boolean => silences >= urls.length;
    const attempt$ = defer(() => {
      const url = urls[attempts % urls.length] ?? '';
      attempts += 1;
      const { request, history } = reader.resume(url);
      const connection = new SocketConnection(url, protocol, dialer, {
        history,
        isPatient,
        scheduler,
        connectTimeoutMs: isPatient() ? idleTimeoutMs : options.connectTimeoutMs,
      });
      return connection.answers(request).pipe(
        timeout({ each: idleTimeoutMs, with: () => idle$, scheduler }),
        map((answer) => {
          if (isFailure(answer)) throw errorOf(answer);
          const before = reader.position();
          const event = reader.onAnswer(answer);
          if (reader.position() !== before || reader.isCaughtUp()) silences = 0;
          failures = 0;
          return event;
        }),
        finalize(() => connection.close()),
        catchError((error: unknown) => {
          failures += 1;
          if (connection.ending === 'silent') silences += 1;
          denials = connection.ending === 'denied' ? denials + 1 : 0;
          // A stream that has worked goes on trying: its certificate or token may be renewed.
          const isDenied = denials >= urls.length && failures === attempts;
          const event = reader.onLost(isDenied ? new Forbidden(errorMessage(error)) : error);
          return timer(retryDelayMs(failures), scheduler).pipe(ignoreElements(), startWith(event));
        }),
      );
    });
    return attempt$.pipe(repeat());
  });
}

function errorOf(failure: Failure): Error {
  const reason = failure.type === 'refused' ? failure.reason : null;
  if (reason === 'forbidden') return new Forbidden(failure.text);
  if (reason === 'failed' || reason === 'noLeader') return new Unavailable(failure.text);
  return new Error(failure.text);
}
