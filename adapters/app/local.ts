/** An app as the program of its node uses it. */
import { first, Observable, throwError } from 'rxjs';
import { observablePromise } from '../clock/virtual-time.js';
import type { Machine, NodeHandle, StartedNode } from '../replica/index.js';
import { handleOf } from '../replica/index.js';
import type { Api, Calls } from './client/api.js';
import { apiOf } from './client/api.js';
import { readTables } from './data/read.js';
import type { App } from './define.js';
import { AppError, codes, errorOf, isRefusal } from './errors.js';
import type { ServerFrame } from './frames.js';
import { disconnectCall } from './leader/calls.js';
import type { CallAs } from './leader/task-attempt.js';
import type { Change } from './live/changes.js';
import { changesOf } from './live/changes.js';
import { encodeInput } from './live/input.js';
import type { AppReadOptions } from './live/logins.js';
import { Sessions } from './live/sessions.js';
import { appMachine } from './machine.js';
import { procedureOf } from './procedures.js';
import type { Runtime } from './runtime.js';
import type { InputOf } from './schema.js';
import type { PageRequest, ReadOnlyDatabase, RowOf } from './table.js';
import type { Caller } from './users.js';
import { callerOf, plainValues, serverFor } from './users.js';
import { errorMessage } from '../errors.js';

export { readOnce } from './data/read.js';

type Frame = Exclude<ServerFrame, { type: 'pong' }>;

export type UserOf<A extends App> = InputOf<A['user']>;

/** Its own `command` and `query` have the internal ones, which get null as their user. */
export interface LocalApp<A extends App> extends NodeHandle, Api<A, false> {
  /** All commands and queries, for a user. It needs no closing. Throws a TypeError. */
  readonly as: (user: UserOf<A>) => Api<A, boolean>;
  /** Reads once. Waits up to `timeoutMs` for a migration. Rejects with a RequestError. */
  readonly read: <Part>(
    selector: (db: ReadOnlyDatabase<A['tables']>) => Part,
    options?: AppReadOptions,
  ) => Promise<Part>;
  /**
   * The committed changes that this node applies from now on, in order. Errors if the node fails,
   * rebuilds its file, or falls so far behind that it gets a snapshot. For effects that must
   * happen, use a task.
   */
  readonly changes$: <Name extends keyof A['tables'] & string>(
    table: Name,
  ) => Observable<Change<RowOf<A['tables'][Name]>>>;
  /** Ends the connections of a user on all nodes. Their pages are authenticated again. */
  readonly disconnect: (user: UserOf<A>) => Promise<void>;
}

/** Puts an app on the node that `start` makes: with a disk and a port, or in memory. */
export function assembleApp<A extends App>(
  runtime: Runtime,
  start: (machine: Machine) => StartedNode,
): { readonly local: LocalApp<A>; readonly sessions: Sessions } {
  // A task is a client of its own node.
  const callAs: CallAs = (user, name, input) => {
    const calls = localCalls(sessions, serverFor(user));
    if (procedureOf(runtime.app, name)?.kind !== 'query') return calls.command(name, input);
    return observablePromise(calls.query(name, input).pipe(first()), node.scheduler);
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
    as: (user) => apiOf(localCalls(sessions, callerOf(app, user, true))),
    read: (selector, how) =>
      readTables(node, state, selector, how, sessions.logins.followerOf(how)),
    changes$: (table) => changesOf(sessions, table),
    disconnect: (user) => {
      const { id } = callerOf(app, user, true);
      return own.command(disconnectCall, id) as Promise<void>;
    },
  };
}

/** Uses the frames of a page, so that the server gets the same values in the same order. */
export function localCalls(sessions: Sessions, caller: Caller): Calls {
  const {
    node: { scheduler, tracker },
    ended$,
  } = sessions;
  const receivers = new Map<unknown, (frame: Frame) => void>();
  let lastId = 0;
  const onFrame = (frame: Frame): void => receivers.get(frame.id)?.(frame);
  const session = sessions.openTrusted(caller, {
    isBusy: false,
    send: (texts) => texts.forEach((text) => onFrame(JSON.parse(text) as Frame)),
    close: () => undefined,
  });
  const endedError = (): AppError => {
    const cause = tracker.fault === null ? '' : `: ${errorMessage(tracker.fault)}`;
    return new AppError(codes.unavailable, `the node has stopped${cause}`);
  };
  const ask = (
    type: 'command' | 'subscribe',
    name: string,
    input: unknown,
    page?: PageRequest,
    recovers?: boolean,
  ): Observable<unknown> =>
    new Observable((subscriber) => {
      if (tracker.phase === 'ended') return subscriber.error(endedError());
      sessions.logins.onCall(type);
      const id = (lastId += 1);
      receivers.set(id, (frame) => {
        if (frame.type !== 'error') subscriber.next(frame.value);
        else if (recovers && isRefusal(frame.error)) subscriber.next(errorOf(frame.error));
        else subscriber.error(errorOf(frame.error));
        if (frame.type === 'result') subscriber.complete();
      });
      subscriber.add(() => {
        receivers.delete(id);
        session.receive({ id, type: 'unsubscribe' });
      });
      session.receive({ id, type, name, input, page, recovers });
      if (type === 'command') return;
      subscriber.add(
        ended$.subscribe(() =>
          tracker.fault ? subscriber.error(endedError()) : subscriber.complete(),
        ),
      );
    });
  // A procedure without an input may be the listener of an event.
  const used = (name: string, input: unknown): unknown =>
    procedureOf(sessions.runtime.app, name)?.input === null ? undefined : input;
  return {
    command: (name, input) => observablePromise(ask('command', name, used(name, input)), scheduler),
    query: (name, input, page, options) => {
      try {
        // The caller may change the input before a subscription, or between two.
        const copy = plainValues.decode(encodeInput(used(name, input)));
        return ask('subscribe', name, copy, page, options?.recovers);
      } catch (error) {
        return throwError(() => error);
      }
    },
  };
}
