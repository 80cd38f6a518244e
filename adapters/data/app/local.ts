/** An app as the program of its node uses it. */
import type { Observable } from 'rxjs';
import { defer, delayWhen, dematerialize, first, materialize, of, raceWith } from 'rxjs';
import { observablePromise } from '../../clock/internal.js';
import type { Machine, NodeHandle, StartedNode } from '../../node/replica/internal.js';
import { handleOf } from '../../node/replica/internal.js';
import type { Api } from './client/api.js';
import { apiOf } from './client/api.js';
import { readTables } from './data/read.js';
import { disconnectCall } from './leader/commands/calls.js';
import type { CallAs } from './leader/background/task-attempt.js';
import type { CallOptions } from './live/call-options.js';
import { abortOf, callOptionsOf } from './live/call-options.js';
import type { Change } from './live/changes.js';
import { changesOf } from './live/changes.js';
import { localCalls } from './live/local-calls.js';
import type { AppReadOptions } from './live/logins.js';
import { Sessions } from './live/sessions.js';
import { appMachine } from './machine.js';
import type { App } from './model/define.js';
import { procedureOf } from './model/procedures.js';
import type { InputOf } from './model/schema.js';
import type { ReadOnlyDatabase, RowOf } from './model/table.js';
import { callerOf, serverFor } from './model/users.js';
import type { Runtime } from './run/runtime.js';

export type UserOf<A extends App> = InputOf<A['user']>;

/** Its own `command` and `query` have the internal ones, which get null as their user. */
export interface LocalApp<A extends App> extends NodeHandle, Api<A, false> {
  /**
   * Returns all commands and queries for a user, also the internal ones. Use it in your routes. The
   * result needs no closing. Throws a TypeError if the user or the options are invalid.
   *
   * An input keeps its dates, bytes, bigints and NaN. An instance of a class, such as a DTO,
   * becomes a plain object with its public fields and getters, so a strict schema must list the
   * getters, too. An object with `toJSON`, such as a `URL`, becomes the result of that method. A
   * `Map`, a `Set` or a cycle fails with `rxraft/invalid`.
   *
   *     await node.as(user, { signal, requestId: request.get('Idempotency-Key') }).command.pay(7);
   */
  readonly as: (user: UserOf<A>, options?: CallOptions) => Api<A, boolean>;
  /**
   * Reads the tables once. The read is linearizable: it sees each write that was acknowledged
   * before the call, on any node. It waits up to `timeoutMs` for a majority, or for a migration of
   * a table that it uses. Rejects with a RequestError, such as NotLeader.
   */
  readonly read: <Part>(
    selector: (db: ReadOnlyDatabase<A['tables']>) => Part,
    options?: AppReadOptions,
  ) => Promise<Part>;
  /**
   * The committed changes that this node applies from now on, in order. Errors if the node fails,
   * rebuilds its file, or falls so far behind that it gets a snapshot. For effects that must
   * happen, use a task.
   *
   * To miss no record, subscribe first, and then call `read`. After a crash, the stream may repeat
   * the last changes, with their original revisions.
   */
  readonly changes$: <Name extends keyof A['tables'] & string>(
    table: Name,
  ) => Observable<Change<RowOf<A['tables'][Name]>>>;
  /**
   * Ends the connections of a user on all nodes. The pages reconnect, and `authenticate` checks
   * them again. Call it after a logout or a change of permissions in another system.
   */
  readonly disconnect: (user: UserOf<A>) => Promise<void>;
}

/** Puts an app on the node that `start` makes: with a disk and a port, or in memory. */
export function assembleApp<A extends App>(
  runtime: Runtime,
  start: (machine: Machine) => StartedNode,
): { readonly local: LocalApp<A>; readonly sessions: Sessions } {
  // A task is a client of its own node.
  const callAs: CallAs = (user, name, input, signal) => {
    const calls = localCalls(sessions, serverFor(user));
    if (procedureOf(runtime.app, name)?.kind !== 'query') return calls.command(name, input);
    // The task has its own time limit, so its query waits for as long as the attempt lasts.
    const aborted$ = defer(() => (signal.aborted ? of(null) : abortOf(signal)));
    const late$ = calls.late$.pipe(
      materialize(),
      delayWhen(() => aborted$),
      dematerialize(),
    );
    const value$ = calls.query(name, input).pipe(first(), raceWith(late$));
    return observablePromise(value$, node.scheduler);
  };
  const machine = appMachine(runtime, callAs);
  const { node, ended } = start(machine);
  const sessions = new Sessions(runtime, node);
  const stop = (): void => void machine.beforeStop$.subscribe({ complete: () => node.stop() });
  return { local: localApp<A>(sessions, ended, stop), sessions };
}

function localApp<A extends App>(
  sessions: Sessions,
  ended: Promise<void>,
  stop: () => void,
): LocalApp<A> {
  const {
    node,
    runtime: { app, state },
  } = sessions;
  const own = localCalls(sessions, serverFor(null));
  return {
    ...handleOf({ node, ended }),
    stop: () => {
      sessions.gateway.close(stop);
      return ended;
    },
    ...apiOf<A, false>(own),
    as: (user: UserOf<A>, options?: CallOptions) =>
      apiOf(localCalls(sessions, callerOf(app, user, true), callOptionsOf(options))),
    read: (selector, how) =>
      readTables(node, state, selector, how, sessions.logins.followerOf(how)),
    changes$: (table) => changesOf(sessions, table),
    disconnect: (user) => {
      const { id } = callerOf(app, user, true);
      return own.command(disconnectCall, id) as Promise<void>;
    },
  };
}
