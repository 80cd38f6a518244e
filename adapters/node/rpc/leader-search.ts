/**
 * Finds a better node for a client: the leader, which saves the hop through a follower, or any node
 * with a leader if the present one is cut off or removed.
 *
 * The search asks only the urls that the client was given. The addresses that nodes use among
 * themselves can lead to other machines behind a tunnel or a proxy.
 */
import type { Observable } from 'rxjs';
import {
  catchError,
  defer,
  EMPTY,
  filter,
  finalize,
  from,
  map,
  mergeMap,
  of,
  take,
  timeout,
} from 'rxjs';
import type { NodeId, Term } from '../../../lib/index.js';
import type { SocketConnection } from './connection.js';
import type { Failure, Typed } from './protocol.js';

/** The id of a node, and the leader that it knows. */
interface LeaderInfo {
  readonly id: NodeId;
  readonly term: Term;
  readonly leader: NodeId | null;
}

/** How to ask a node for the leader. */
export interface LeaderQuery<Request, Answer extends Typed> {
  readonly request: Request;
  /** Null: the answer does not contain it. */
  readonly leaderInfo: (answer: Answer | Failure) => LeaderInfo | null;
}

export interface Found {
  readonly url: string;
  /** The present node lacks the current leader, so requests that wait there should move, too. */
  readonly isCutOff: boolean;
}

/** Emits the node to use, which may be the present one. Only completes if it finds none. */
export function searchLeader<Request, Answer extends Typed>(
  present: SocketConnection<Request, Answer>,
  urls: readonly string[],
  query: LeaderQuery<Request, Answer>,
  dial: (url: string) => SocketConnection<Request, Answer>,
): Observable<Found> {
  const ask = (connection: SocketConnection<Request, Answer>): Observable<LeaderInfo> =>
    connection.answers(query.request).pipe(
      take(1),
      timeout(3000),
      map(query.leaderInfo),
      filter((info) => info !== null),
      catchError(() => EMPTY),
    );
  const probe = (url: string, { leader, term }: LeaderInfo): Observable<Found> =>
    defer(() => {
      const connection = dial(url);
      return ask(connection).pipe(finalize(() => connection.close()));
    }).pipe(
      mergeMap((there) => {
        // A removed node can keep the leader of an old term.
        const isCutOff = there.leader !== null && (leader === null || there.term > term);
        return isCutOff || there.id === leader ? of({ url, isCutOff }) : EMPTY;
      }),
    );
  const other$ = from(urls.filter((url) => url !== present.address));
  return ask(present).pipe(
    mergeMap((here) =>
      here.id === here.leader
        ? of({ url: present.address, isCutOff: false })
        : other$.pipe(mergeMap((url) => probe(url, here))),
    ),
    take(1),
  );
}
