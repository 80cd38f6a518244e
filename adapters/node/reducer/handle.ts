/** The `Replica` that a program holds. */
import { BehaviorSubject, filter, map, merge } from 'rxjs';
import { converting, promiseOf } from '../../clock/internal.js';
import { NotApplied } from '../../errors.js';
import { atTheCall, oncePerOutcome } from '../../state-machine/internal.js';
import type { StartedNode } from '../replica/replica-node.js';
import { encodeCommand } from './codecs.js';
import type { ReducerMachine } from './machine.js';
import { validateRequestId } from '../replica/requests/command-log.js';
import { purposeIn } from '../replica/requests/purpose.js';
import { handleOf } from '../replica/handle.js';
import type { DispatchOptions, Replica, AddedName } from './options.js';
import { selectFrom } from './select.js';

const notLoaded = Symbol('not loaded');

/**
 * The interface of a node with a reducer: commands and results are values here, and bytes there.
 */
export function replicaOn<State, Command, Result>(
  started: StartedNode,
  machine: ReducerMachine<State, Command, Result>,
): Omit<Replica<State, Command, Result>, AddedName> {
  const { node } = started;
  const { status$, applied$, loaded$ } = node.tracker;
  const { id } = node.options;
  const { versions, codecs } = machine;
  const handle = handleOf(started);
  let readEarly: { readonly state: unknown } | null = null;
  loaded$.subscribe((isLoaded) => {
    if (!isLoaded || readEarly === null || readEarly.state === versions.visible) return;
    machine.warn(`the state of ${id} was read before its data was loaded: await started first`);
  });
  const current$ = new BehaviorSubject<unknown>(notLoaded);
  merge(loaded$, applied$).subscribe(() => {
    if (node.tracker.isLoaded && versions.visible !== current$.value)
      current$.next(versions.visible);
  });
  status$.subscribe({
    error: (error: unknown) => current$.error(error),
    complete: () => current$.complete(),
  });
  // Until the newest version is active, each state is migrated only when it is read.
  const state$ = current$.pipe(
    filter((state) => state !== notLoaded),
    map(() => machine.state),
  );
  const { scheduler, client } = node;
  const encode =
    (command: Command): (() => Uint8Array) =>
    () =>
      encodeCommand(codecs.commands, command);
  const kept = atTheCall((text) => machine.warn(text));
  const send = (bytesOf: () => Uint8Array, how: DispatchOptions = {}): Promise<Result> =>
    promiseOf((receiver) => {
      const { requestId = null } = how;
      let bytes: Uint8Array;
      try {
        if (requestId !== null) refuse(validateRequestId(requestId));
        bytes = bytesOf();
        refuse(node.admission.validate(bytes));
      } catch (error) {
        return receiver.reject(error);
      }
      const decoding = converting(receiver, (result: Uint8Array) => codecs.results.decode(result));
      client.dispatch(bytes, requestId, decoding, purposeIn(how));
    }, scheduler);
  return {
    ...handle,
    state$,
    // Also after `state$` has ended.
    get state() {
      if (!node.tracker.isLoaded) readEarly ??= { state: versions.visible };
      return machine.state;
    },
    select: selectFrom(state$, () => machine.state),
    dispatch: (command, how) => send(encode(command), how),
    dispatch$: (command, how) => {
      const bytesOf = kept('dispatch$', encode(command));
      return oncePerOutcome(() => send(bytesOf, how));
    },
    read: (selector, how = {}) =>
      promiseOf((receiver) => {
        const selecting = converting(receiver, () => selector(machine.state));
        if (how.consistency === 'stale') client.readStale(selecting);
        else client.read(selecting);
      }, scheduler),
  };
}

function refuse(fault: string | null): void {
  if (fault !== null) throw new NotApplied(fault);
}
