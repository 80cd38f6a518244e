/** The commands and queries of a caller in the node's own process. */
import { defer, map, noop, Observable, Subject } from 'rxjs';
import { observablePromise } from '../../../clock/internal.js';
import { errorMessage } from '../../../errors.js';
import { validateRequestId } from '../../../node/replica/internal.js';
import type { Calls } from '../client/api.js';
import { overdue } from '../data/overdue.js';
import { outcomeRevision } from '../leader/commands/outcomes.js';
import { procedureOf } from '../model/procedures.js';
import type { Caller } from '../model/users.js';
import { plainValues } from '../model/users.js';
import type { ErrorFields } from '../wire/errors.js';
import { AppError, codes, errorOf, isRefusal } from '../wire/errors.js';
import type { ServerFrame } from '../wire/frames.js';
import { parseJson } from '../wire/json.js';
import type { PageRequest } from '../wire/page.js';
import type { CallOptions } from './call-options.js';
import { abortOf } from './call-options.js';
import { aborted } from './command-stream.js';
import { encodeInput } from './input.js';
import { sendFollowed } from './login-commands.js';
import type { LoginRun } from './login-run.js';
import { currentRun } from './login-run.js';
import type { Sessions } from './sessions.js';

type Frame = Exclude<ServerFrame, { type: 'pong' }>;

function throwLate(): never {
  const cause = 'the node is overloaded, or waits for a majority, its data or a migration';
  throw new AppError(codes.unavailable, `the query has no value within timeoutMs: ${cause}`);
}

/** Uses the frames of a page, so that the server gets the same values in the same order. */
export function localCalls(
  sessions: Sessions,
  caller: Caller,
  { signal, requestId }: CallOptions = {},
): Required<Calls> {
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
    send: (texts) => texts.forEach((text) => onFrame(parseJson(text) as Frame)),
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
      const id = (lastId += 1);
      receivers.set(id, (frame) => {
        if (frame.type !== 'error') subscriber.next(frame.value);
        else if (recovers && isRefusal(frame.error)) subscriber.next(errorOf(frame.error));
        else fail(frame.error, frame.revision);
        if (frame.type === 'result') subscriber.complete();
      });
      const run = isCommand ? undefined : currentRun();
      subscriber.add(() => receivers.delete(id));
      // A login keeps its queries open, also the refused ones, until their records change.
      const end = (): void => session.receive({ id, type: 'unsubscribe' });
      if (run === undefined || run.watching.closed) subscriber.add(end);
      else run.watching.add(() => subscriber.add(end));
      if (isCommand) return session.receive({ id, type, name, input, requestId, local });
      subscriber.add(local.aborted$?.subscribe(() => fail(aborted.toJSON())));
      const change$ = new Subject<void>();
      run?.follow(change$, false);
      const following = run && { recovers: true, onChange: () => change$.next() };
      session.receive({ id, type, name, input, page, recovers, ...following });
      subscriber.add(
        ended$.subscribe(() =>
          tracker.fault ? subscriber.error(endedError()) : subscriber.complete(),
        ),
      );
    });
  // A procedure without an input may be the listener of an event.
  const used = (name: string, input: unknown): unknown =>
    procedureOf(sessions.runtime.app, name)?.input === null ? undefined : input;
  const send = (name: string, input: unknown): Promise<unknown> =>
    observablePromise(ask('command', name, input), scheduler);
  const sendForLogin = async (run: LoginRun, name: string, input: unknown): Promise<unknown> => {
    // The caller may change the input before it is sent.
    const bytes = encodeInput(input);
    const command = { caller, name, input: bytes };
    return sendFollowed(sessions, run, command, () => send(name, plainValues.decode(bytes)));
  };
  return {
    command: (name, input) => {
      const run = currentRun();
      if (run === undefined) return send(name, used(name, input));
      const result = sendForLogin(run, name, used(name, input));
      run.commands.push(result.catch(noop));
      return result;
    },
    query: (name, input, page, options) => {
      // The caller may change the input before a subscription, or between two.
      const bytesOf = sessions.runtime.atTheCall(name, () => encodeInput(used(name, input)));
      return defer(() =>
        ask('subscribe', name, plainValues.decode(bytesOf()), page, options?.recovers),
      );
    },
    procedures: sessions.runtime.app.procedures,
    late$: defer(() => overdue(sessions.node)).pipe(map(throwLate)),
  };
}
