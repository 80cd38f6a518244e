/**
 * Refuses one of two runs that dial this node with the same id. A new connection replaces the old
 * one of that peer, unless the old one is of an older run that still answers a ping.
 *
 *     older run    -h-----p--      h: hello; p: pong
 *     newer run    -----h--#       #: refused as `duplicate`, which ends that run
 */
import type { SchedulerLike } from 'rxjs';
import { map, Observable, of, raceWith, take, timer } from 'rxjs';
import type { WebSocket } from 'ws';
import { wallClockOf } from '../../clock/turn-scheduler.js';
import type { Run } from '../runs.js';
import { newRunId } from '../runs.js';

/** A connection after its hello. */
export interface Caller {
  readonly socket: WebSocket;
  readonly run: Run | undefined;
  /** When the hello arrived, by this node's scheduler. */
  readonly at: number;
}

/**
 * Each peer measures ages with another delay, and all must refuse the same run. So ages that differ
 * by less than this are compared by `startedAt`, although the clocks of machines differ.
 */
const togetherMs = 3000;

/** Begins a run. Returns a function that describes it for a hello. */
export function startRun(scheduler: SchedulerLike): () => Run {
  const [id, startedAt, since] = [newRunId(), wallClockOf(scheduler)(), scheduler.now()];
  return () => ({ id, startedAt, ageMs: Math.max(0, Math.floor(scheduler.now() - since)) });
}

/** Emits once whether `caller` must be refused, because `holder` is an older run that is alive. */
export function isTwinOf(
  holder: Caller | undefined,
  caller: Caller,
  settings: { readonly handshakeTimeoutMs: number; readonly scheduler: SchedulerLike },
): Observable<boolean> {
  if (holder === undefined || holder.run?.id === caller.run?.id || isOlder(caller, holder)) {
    return of(false);
  }
  // The caller waits for its welcome meanwhile.
  return answersPing(holder.socket, timer(settings.handshakeTimeoutMs / 3, settings.scheduler));
}

/** Without both ages, the run that has the connection counts as older. */
function isOlder({ run, at }: Caller, other: Caller): boolean {
  if (run === undefined || other.run === undefined) return false;
  const lead = run.ageMs - (other.run.ageMs + at - other.at);
  if (Math.abs(lead) >= togetherMs) return lead > 0;
  return (run.startedAt - other.run.startedAt || run.id - other.run.id) < 0;
}

/** Messages and earlier pongs may come from a process that has ended since. */
function answersPing(socket: WebSocket, timeout$: Observable<unknown>): Observable<boolean> {
  return new Observable<boolean>((subscriber) => {
    const text = String(newRunId());
    const onPong = (data: Buffer): void => {
      if (String(data) === text) subscriber.next(true);
    };
    const onClose = (): void => subscriber.next(false);
    socket.on('pong', onPong).on('close', onClose).ping(text);
    return () => socket.off('pong', onPong).off('close', onClose);
  }).pipe(raceWith(timeout$.pipe(map(() => false))), take(1));
}
