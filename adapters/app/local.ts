/** An app as the program of its node uses it. */
import { defer, first, Observable } from 'rxjs';
import { observablePromise } from '../clock/virtual-time.js';
import type { Machine, NodeHandle, StartedNode } from '../replica/index.js';
import { handleOf, validateRequestId } from '../replica/index.js';
import type { CallOptions } from './live/call-options.js';
import { abortOf, callOptionsOf } from './live/call-options.js';
import type { Api, Calls } from './client/api.js';
import { apiOf } from './client/api.js';
import { readTables } from './data/read.js';
import type { App } from './model/define.js';
import type { ErrorFields } from './wire/errors.js';
import { AppError, codes, errorOf, isRefusal } from './wire/errors.js';
import type { ServerFrame } from './wire/frames.js';
import { disconnectCall } from './leader/calls.js';
import { outcomeRevision } from './leader/outcomes.js';
import type { CallAs } from './leader/task-attempt.js';
import type { Change } from './live/changes.js';
import { changesOf } from './live/changes.js';
import { aborted } from './live/command-stream.js';
import { encodeInput } from './live/input.js';
import type { AppReadOptions } from './live/logins.js';
import { Sessions } from './live/sessions.js';
import { appMachine } from './machine.js';
import { procedureOf } from './model/procedures.js';
import type { Runtime } from './run/runtime.js';
import type { InputOf } from './model/schema.js';
import type { PageRequest, ReadOnlyDatabase, RowOf } from './model/table.js';
import type { Caller } from './model/users.js';
import { callerOf, plainValues, serverFor } from './model/users.js';
import { errorMessage } from '../errors.js';

export { readOnce } from './data/read.js';

type Frame = Exclude<ServerFrame, { type: 'pong' }>;

export type UserOf<A extends App> = InputOf<A['user']>;

/** Its own `command` and `query` have the internal ones, which get null as their user. */
export interface LocalApp<A extends App> extends NodeHandle, Api<A, false> {
  /**
   * All commands and queries, for a user. It needs no closing. Throws a TypeError.
   *
   *     await node.as(user, { signal, requestId: request.get('Idempotency-Key') }).command.pay(7);
   */
  readonly as: ((user: UserOf<A>, options?: CallOptions) => Api<A, boolean>) &
    // This signature fits `users.map(node.as)`.
    ((user: UserOf<A>) => Api<A, boolean>);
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

/** Uses the frames of a page, so that the server gets the same values in the same order. */
export function localCalls(
  sessions: Sessions,
  caller: Caller,
  { signal, requestId }: CallOptions = {},
): Calls {
  const {
    node: { scheduler, tracker },
    ended$,
  } = sessions;
  // A page must not get the stored result of an internal command by naming its id.
  const local = { owner: `server ${caller.id}`, aborted$: signal && abortOf(signal) };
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
  /** For an answer that is not stored: an earlier call with the id may have been applied. */
  const unstoredError = (error: ErrorFields): AppError => {
    const { gateway, runtime } = sessions;
    const isUnknown =
      requestId !== undefined &&
      (error.code === codes.unavailable || error.code === codes.limit) &&
      (gateway.hasEnded ||
        !gateway.hasLeader ||
        outcomeRevision(runtime.state, { owner: local.owner, requestId, sequence: 0 }) < Infinity);
    return errorOf(isUnknown ? { ...error, outcome: 'unknown' } : error);
  };
  const ask = (
    type: 'command' | 'subscribe',
    name: string,
    input: unknown,
    page?: PageRequest,
    recovers?: boolean,
  ): Observable<unknown> =>
    new Observable((subscriber) => {
      const isCommand = type === 'command';
      const fail = (error: ErrorFields, revision = 0): void =>
        subscriber.error(isCommand && revision === 0 ? unstoredError(error) : errorOf(error));
      const issue = isCommand && requestId !== undefined && validateRequestId(requestId);
      if (issue) return subscriber.error(new AppError(codes.invalid, issue));
      if (tracker.phase === 'ended') return fail(endedError().toJSON());
      if (signal?.aborted) return fail(aborted.toJSON());
      sessions.logins.onCall(type);
      const id = (lastId += 1);
      receivers.set(id, (frame) => {
        if (frame.type !== 'error') subscriber.next(frame.value);
        else if (recovers && isRefusal(frame.error)) subscriber.next(errorOf(frame.error));
        else fail(frame.error, frame.revision);
        if (frame.type === 'result') subscriber.complete();
      });
      subscriber.add(() => {
        receivers.delete(id);
        session.receive({ id, type: 'unsubscribe' });
      });
      if (isCommand) return session.receive({ id, type, name, input, requestId, local });
      subscriber.add(local.aborted$?.subscribe(() => fail(aborted.toJSON())));
      session.receive({ id, type, name, input, page, recovers });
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
      // The caller may change the input before a subscription, or between two.
      const bytesOf = sessions.runtime.atTheCall(name, () => encodeInput(used(name, input)));
      return defer(() =>
        ask('subscribe', name, plainValues.decode(bytesOf()), page, options?.recovers),
      );
    },
    procedures: sessions.runtime.app.procedures,
  };
}
