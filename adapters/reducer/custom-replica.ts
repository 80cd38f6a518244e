/**
 * A replica on a store, a network and a clock of your own. It runs in browsers and in tests as
 * well.
 * `replica` brings a disk and a port, for Node.
 */
import { BehaviorSubject, defer, filter, map, merge, take } from 'rxjs';
import { ConfigError } from '../../lib/config.js';
import { keepContext } from '../clock/async-context.js';
import { converting, promiseOf } from '../clock/virtual-time.js';
import { checksumOf } from '../codec/checksum.js';
import { findImmutable } from '../codec/immutable.js';
import { encodePieces } from '../codec/pieces.js';
import { errorMessage, NotApplied, ReducerVersionError } from '../errors.js';
import { inlineSnapshots } from '../codec/snapshot-store.js';
import type { Duty } from '../replica/duties/duty.js';
import { onEach } from '../replica/duties/duty.js';
import { notMemberNotice } from '../replica/duties/membership-check.js';
import type { Returning } from '../state-machine/options.js';
import type { Store } from '../storage/store.js';
import type { ReplicaCodecs } from './machine.js';
import { withInlineSnapshot } from './state/first-snapshot.js';
import { firstRulesOf } from '../replica/state/first-rules.js';
import type { StateMemory } from './memory/heap-admission.js';
import { codecsOf, ReducerApplication } from './machine.js';
import { validateRequestId } from '../replica/requests/command-log.js';
import { purposeIn } from '../replica/requests/purpose.js';
import { ReplicaNode } from '../replica/replica-node.js';
import type {
  CustomReplica,
  CustomReplicaOptions,
  NodeOptions,
  ReducerOptions,
  Replica,
} from '../replica/options.js';
import { customNetwork } from '../replica/custom-network.js';
import { handleOf } from '../replica/handle.js';
import { selectFrom } from './select.js';
import { guardedNode } from '../replica/start/custom-start.js';
import { ofType } from '../../lib/selectors.js';
import { nodeTime } from '../clock/node-time.js';

export { ConfigError } from '../../lib/config.js';
export {
  ChangeRefused,
  CommandFailed,
  NotApplied,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
  ReplayDiffers,
  RequestError,
  StateDiffers,
  StateFull,
  ReducerVersionError,
} from '../errors.js';
export type { ChangeRefusalReason, Outcome } from '../errors.js';
export type { CustomReplica, CustomReplicaOptions, Replica } from '../replica/options.js';
export { fromRedux } from './from-redux.js';
export type { PreviousReducer, VersionedReducer } from './state/versions.js';

/**
 * Starts a node. Throws a ConfigError for invalid options; a later error ends `state$`, `status$`
 * and `stop()`.
 */
export function customReplica<
  State,
  Command,
  Result,
  Returned extends { readonly result: unknown } = { readonly result: Result },
>(
  options: CustomReplicaOptions<State, Command, Result | Returned['result']> &
    Returning<State, Command, Returned>,
): CustomReplica<State, Command, Result | Returned['result']> {
  for (const name of ['initialVoters', 'store', 'network'] as const) {
    if (options[name] === undefined) throw new ConfigError(name, 'it is missing');
  }
  const { application, codecs } = reducerApplication<State, Command, Result | Returned['result']>(
    options,
  );
  const { store, startRules = false } = options;
  const withSnapshots = (opened: Store<Uint8Array, Uint8Array>) => ({
    ...{ ...opened, snapshots: inlineSnapshots },
    recovered: withInlineSnapshot(opened.recovered),
  });
  const time = nodeTime(options, () => node.stop$.next('halt'));
  const peers = customNetwork(options, time.upkeep, (text) => application.warn(text));
  const nodeOptions: NodeOptions = {
    ...{ ...options, ...time, application },
    network: peers.network,
    connect: peers.connect,
    store: () => ('storage' in store ? withSnapshots(store) : store.then(withSnapshots)),
  };
  const guarded = startRules
    ? guardedNode(nodeOptions, [warnOfFaults], startRules === true ? [] : startRules.contacts)
    : null;
  const node = guarded?.node ?? new ReplicaNode(nodeOptions, [warnOfFaults]);
  const requests = guarded?.requests ?? node;
  const served = peers.serve((request, onAnswer) => {
    if (request.type === 'start') void requests.answer(request, true).then(onAnswer);
    // Without a promise, a refusal is known before the next command of its batch.
    else node.requests.answer(request, true, onAnswer);
  });
  node.tracker.phase$.subscribe((phase) => phase === 'ended' && served.unsubscribe());
  // A spread would read `state` once, instead of copying its getter.
  return Object.assign(replicaOn(node, application, codecs), { requests });
}

const warnOfFaults: Duty<Uint8Array> = ({ action$, tracker, options: { id, application } }) => {
  const contradiction$ = action$.pipe(
    ofType('dropped'),
    filter(({ reason }) => reason === 'contradiction'),
    take(1),
    map(
      ({ from }) =>
        `acknowledged commands may be lost: ${from} is a second leader, or lacks entries ` +
        `that ${id} has committed. Never reuse an id with an empty or older store`,
    ),
  );
  const outside$ = tracker.isOutside$.pipe(
    filter(Boolean),
    map(() => `${id} ${notMemberNotice}`),
  );
  return onEach(merge(contradiction$, outside$), (text) => application.warn?.(text));
};

/** Throws a ConfigError. */
export function reducerApplication<State, Command, Result>(
  options: ReducerOptions<State, Command, Result>,
  memory: StateMemory<Command> | null = null,
): {
  readonly application: ReducerApplication<State, Command, Result>;
  readonly codecs: ReplicaCodecs<Command, Result>;
} {
  const { onWarning = (text) => console.warn(`rxraft: ${text}`) } = options;
  const codecs = codecsOf(options.codecs);
  try {
    const application = new ReducerApplication(options, codecs, onWarning, memory);
    const immutable = findImmutable(application.versions.initialStates);
    const encode = firstRulesOf(codecs)?.encode ?? encodePieces;
    const [own, migrated] = [options.initialState, application.state].map((state) =>
      checksumOf(encode(state, { immutable })),
    );
    // A log may begin with this version, or with an earlier one.
    if (own !== migrated && options.previous) {
      throw new TypeError('it is not what migrate makes of the initialState in previous');
    }
    return { application, codecs };
  } catch (error) {
    if (error instanceof ConfigError) throw error;
    const field = error instanceof ReducerVersionError ? 'migrate' : 'initialState';
    throw new ConfigError(field, errorMessage(error));
  }
}

const notLoaded = Symbol('not loaded');

/**
 * The interface of a node with a reducer: commands and results are values here, and bytes there.
 */
export function replicaOn<State, Command, Result, S>(
  node: ReplicaNode<S>,
  application: ReducerApplication<State, Command, Result>,
  codecs: ReplicaCodecs<Command, Result>,
  ended: Promise<void> = node.ended,
): Replica<State, Command, Result> {
  const { status$, applied$, loaded$ } = node.tracker;
  const { id } = node.options;
  const { versions } = application;
  const handle = handleOf(node, ended);
  let readEarly: { readonly state: unknown } | null = null;
  loaded$.subscribe((isLoaded) => {
    if (!isLoaded || readEarly === null || readEarly.state === versions.visible) return;
    application.warn(`the state of ${id} was read before its data was loaded: await started first`);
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
    map(() => application.state),
    keepContext,
  );
  const encoded = (command: Command): Uint8Array => {
    let bytes: Uint8Array;
    try {
      bytes = codecs.commands.encode(command);
    } catch (cause) {
      throw new NotApplied(`the command can't be encoded: ${errorMessage(cause)}`, { cause });
    }
    refuse(node.admission.validate(bytes));
    return bytes;
  };
  const { scheduler, client } = node;
  const dispatch: Replica<State, Command, Result>['dispatch'] = (command, how = {}) =>
    promiseOf((receiver) => {
      const { requestId = null } = how;
      let bytes: Uint8Array;
      try {
        if (requestId !== null) refuse(validateRequestId(requestId));
        bytes = encoded(command);
      } catch (error) {
        return receiver.reject(error);
      }
      const decoding = converting(receiver, (result: Uint8Array) => codecs.results.decode(result));
      client.dispatch(bytes, requestId, decoding, purposeIn(how));
    }, scheduler);
  return {
    ...{ ...handle, state$ },
    // Also after `state$` has ended.
    get state() {
      if (!node.tracker.isLoaded) readEarly ??= { state: versions.visible };
      return application.state;
    },
    select: selectFrom(state$, () => application.state),
    dispatch,
    dispatch$: (command, how) => defer(() => dispatch(command, how)),
    read: (selector, how = {}) =>
      promiseOf((receiver) => {
        const selecting = converting(receiver, () => selector(application.state));
        if (how.consistency === 'stale') client.readStale(selecting);
        else client.read(selecting);
      }, scheduler),
  };
}

function refuse(fault: string | null): void {
  if (fault !== null) throw new NotApplied(fault);
}
