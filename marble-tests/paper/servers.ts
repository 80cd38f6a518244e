/** Servers for the diagrams of the paper. Each one is the operator `raft`, with some wiring. */
import type { Observable, OperatorFunction } from 'rxjs';
import {
  NEVER,
  Subject,
  asyncScheduler,
  defer,
  delay,
  filter,
  map,
  merge,
  mergeMap,
  scan,
  share,
  startWith,
  subscribeOn,
  take,
  tap,
} from 'rxjs';
import type { ClusterConfig, LogEntries, Message, RaftConfig } from '../../lib/index.js';
import { clusterOf, ofType, origin, positionedEntries, raft } from '../../lib/index.js';
import type { TestAction, TestInput } from '../lib/alphabet.js';
import { entriesAfter, leading, persisted, received, sent } from '../lib/alphabet.js';

export type Config = RaftConfig<string, string>;
export type Server = OperatorFunction<TestInput, TestAction>;

/** Answers each `persist` at once, so that a diagram needs no `persisted`. */
export function withDisk(server: Server): Server {
  return (input$) =>
    defer(() => {
      const disk$ = new Subject<TestInput>();
      return merge(disk$, input$).pipe(
        server,
        tap((action) => {
          if (action.type === 'persist') disk$.next(persisted(action.sequence));
        }),
      );
    });
}

/**
 * A server with a disk that has just won the next term with these votes. It has written the no-op
 * entry of that term, and has sent it in its first call (round 1). It sends no calls that only
 * carry a new commit index.
 */
export function elected(config: Config, voters = ['b']): Server {
  const quiet = { ...config, announceCommits: false };
  return withDisk(raft(quiet, undefined, (valid) => leading(valid, ...voters)));
}

/** A log with entries of these terms. Its first entry lists the members. */
export function logIn(members: ClusterConfig | string[], terms: number[]): LogEntries<string> {
  return entriesAfter(origin, terms, Array.isArray(members) ? clusterOf(members) : members);
}

export interface Cluster {
  /** The actions of one server. */
  actionsOf(id: string): Observable<TestAction>;
  /** The messages from one server to another, in the frame in which they are sent. */
  messages(from: string, to: string): Observable<Message<string>>;
  /** The terms of the entries on a server's disk, such as '1 1 2': first, and after each change. */
  logOf(id: string): Observable<string>;
}

/** Connects servers with disks. A message takes one frame. A server that is not listed is down. */
export function connect(
  configs: readonly Config[],
  inputs: Readonly<Record<string, Observable<TestInput>>>,
): Cluster {
  const network$ = new Subject<[to: string, message: Message<string>]>();
  const run = (config: Config): Observable<{ id: string; action: TestAction }> => {
    const received$ = network$.pipe(
      filter(([to]) => to === config.id),
      map(([, message]) => received(message)),
      delay(1),
      // With a bug, two servers may answer each other endlessly.
      take(100),
    );
    return merge(received$, inputs[config.id] ?? NEVER).pipe(
      withDisk(raft({ ...config, announceCommits: false })),
      tap((action) => sent([action]).forEach((envelope) => network$.next(envelope))),
      map((action) => ({ id: config.id, action })),
    );
  };
  // Start the servers after all lines of a diagram have subscribed.
  const all$ = merge(...configs.map(run)).pipe(subscribeOn(asyncScheduler), share());
  const actionsOf = (id: string): Observable<TestAction> =>
    all$.pipe(
      filter((each) => each.id === id),
      map(({ action }) => action),
    );
  return {
    actionsOf,
    messages: (from, to) =>
      actionsOf(from).pipe(
        mergeMap((action) => sent([action])),
        filter(([receiver]) => receiver === to),
        map(([, message]) => message),
      ),
    logOf: (id) => {
      const stored = configs.find((config) => config.id === id)?.entries;
      const first = stored ? termsOf(stored) : [];
      return actionsOf(id).pipe(
        ofType('persist'),
        mergeMap(({ entries }) => (entries === null ? [] : [entries])),
        scan((log, next) => [...log.slice(0, next.prevPosition.index), ...termsOf(next)], first),
        startWith(first),
        map((log) => log.join(' ')),
      );
    },
  };
}

export function termsOf(entries: LogEntries<string>): number[] {
  return Array.from(positionedEntries(entries), ({ position }) => position.term);
}
