/**
 * A node: the consensus core in a loop with four adapters, and its duties alongside.
 *
 * `replica-node.ts` builds it once, when the start rules allow this disk to vote. Its adapters come
 * from `server/host.ts`, with a folder and a port, or from `custom-node.ts`.
 *
 * A broken invariant or a failed disk ends the node. A refused request is an answer with a reason.
 * A malformed message is dropped and counted.
 */
import type { Observable } from 'rxjs';
import { delayWhen, EMPTY, identity, mergeWith, pipe, race, Subject, takeUntil, tap } from 'rxjs';
import type { Action, Adapters, Input, Priority } from '../../../lib/index.js';
import { loop } from '../../../lib/index.js';
import { alongside, onEach } from './duties/duty.js';
import type { MemberLimits } from './duties/member-limits.js';
import { ownDuties } from './duties/own-duties.js';
import type { OwnView } from './duties/own-view.js';
import type { Extensions } from './extensions.js';
import type { Checkpoint } from './file/checkpoint.js';
import type { FiledState } from './file/filed-state.js';
import type { NodeParts } from './node-parts.js';
import type { NodeView } from './node-view.js';
import type { Consensus, Core } from './operators/core.js';
import { coreOf } from './operators/core.js';
import { afterHandOver } from './operators/hand-over.js';
import { holdCommandsDuring } from './operators/holding.js';
import { Patience } from './operators/patience.js';
import type { Batch } from './operators/unloading.js';
import type { Devices } from './options.js';
import { askMembers } from './peers.js';
import { LeaderRequests } from './requests/leader-requests.js';
import type { StoredIndexes } from './state/log-indexes.js';
import { inheritedAfter, storedIndexes } from './state/log-indexes.js';
import type { NodeState } from './state/node-state.js';
import { nodeState } from './state/node-state.js';
import type { SavedState, Snapshots } from './state/snapshots.js';

export interface RunningNode {
  /** Subscribing starts the node, once. Errors with what ends it. */
  readonly run$: Observable<unknown>;
  readonly leader: LeaderRequests;
  readonly patience: Patience;
  readonly core: Core<unknown>['node'];
  readonly log: NodeView['log'];
  readonly limits?: MemberLimits | undefined;
  readonly stored: StoredIndexes;
  readonly saved: Pick<SavedState<unknown>, 'isLoading' | 'loaded'>;
  readonly snapshots: Pick<Snapshots<unknown, unknown>, 'take'>;
  readonly filed: Pick<FiledState<unknown>, 'finish'> | undefined;
}

export function buildNode<S>(
  parts: NodeParts,
  extensions: Extensions,
  devices: Devices<S>,
  checkpoint: Checkpoint | null,
): RunningNode {
  const { options, tracker, scheduler, upkeep, stop$ } = parts;
  const { Administration, largeData, unloader, nameHistory, archiveDuty } = extensions;
  const { store, network, duties } = devices;
  const { recovered, reader } = store;
  const state = nodeState(parts, extensions, store, checkpoint);
  const { log, filed, saved, snapshots, storage, adapter, progress$ } = state;
  const priority =
    reader && largeData
      ? largeData.startPriority(tracker.current.priority, recovered)
      : options.priority;
  const core = coreOf(
    { ...options, priority },
    store,
    reader && unloader?.unloading(!!options.trace),
    () => Math.min(log.appliedIndex, filed?.keeper.neededIndex ?? Infinity),
    parts.commitAwaited$,
  );
  const stored = storedIndexes(recovered);
  tracker.track(core, saved);

  const input$ = new Subject<Input<Batch, S>>();
  const action$ = new Subject<Action<Batch, S>>();
  const node: OwnView<S> = {
    ...viewOf(parts, extensions, state, core.node),
    stored,
    input$: input$.asObservable(),
    action$: action$.asObservable(),
  };
  const { limits } = node;
  const administration =
    Administration && new Administration(node, options.identity !== undefined, parts.timing);
  const own = options.machine.start(node);
  const started = limits?.serve(own, node) ?? own;
  const service = filed?.serve(started, () => core.node.log) ?? started;
  const patience = new Patience({ ...options, patienceMs: service.patienceMs }, tracker, scheduler);
  const priority$ = new Subject<Input<Batch, S>>();
  const setPriority = (next: Priority): void =>
    priority$.next({ type: 'priorityChanged', priority: next });
  const ranked$ = largeData?.priorities(node, service.rank$, reader ? recovered : null) ?? EMPTY;
  const snapshotCheck$ = checkpoint && largeData?.checkSnapshot(parts, store, state);
  const { steering, archiver } = options;
  const crash$ = steering?.crash$.pipe(tap(() => tracker.phase$.next('ended'))) ?? EMPTY;
  // The cast is safe: only `unloader` and a `reader` lead to placeholders.
  const loading =
    reader && unloader
      ? pipe(unloader.loadOutgoingEntries<S>(reader), network)
      : (network as Adapters<Batch, S>['network']);
  const sending = filed?.around(loading, snapshots, () => core.node.log) ?? loading;

  const consensus: Consensus<S> = pipe(
    mergeWith(priority$, steering?.input$ ?? EMPTY),
    takeUntil(afterHandOver({ ...parts, log, setPriority })),
    tap((input) => {
      tracker.onInput(input);
      patience.onInput(input);
      input$.next(input);
    }),
    core,
  );
  const writing = options.scheduler === null ? storage : holdCommandsDuring(storage, node);
  const run$ = loop(consensus, {
    // A node that still loads its state must not lead: commands and reads would wait for it.
    clock: pipe(
      patience.around(parts.clock),
      delayWhen(() => race(saved.ready$, stop$)),
    ),
    storage: writing,
    network: pipe(sending, extensions.rescueState?.(snapshots, saved, upkeep) ?? identity),
    stateMachine: adapter,
  }).pipe(
    nameHistory?.(node, recovered) ?? identity,
    tap((action) => {
      tracker.onAction(action);
      const status = tracker.takeStatusReport();
      if (status) action$.next(status);
      if (action.type !== 'statusChanged') action$.next(action);
    }),
    alongside(node, [
      () => progress$,
      () => onEach(saved.isLoading$, () => tracker.refresh()),
      () => onEach(ranked$, setPriority).pipe(takeUntil(stop$)),
      () => snapshotCheck$ ?? EMPTY,
      ...ownDuties,
      () => steering?.duty(node) ?? administration?.duty() ?? EMPTY,
      ...(archiver && archiveDuty ? [archiveDuty(archiver, parts, store, state, core.node)] : []),
      ...duties,
      ...service.duties,
    ]),
    takeUntil(crash$),
  );
  const leader = new LeaderRequests(node, service, administration, saved);
  return { run$, leader, patience, core: core.node, log, limits, stored, saved, snapshots, filed };
}

function viewOf<S>(
  parts: NodeParts,
  { MemberLimits, resyncAdvice }: Extensions,
  { log, snapshots }: NodeState<S>,
  core: Core<S>['node'],
): Omit<OwnView, 'stored' | 'input$' | 'action$'> {
  const { options, tracker, addresses, replicated, connect, upkeep: scheduler } = parts;
  const { id, machine, initialVoters } = options;
  const { capacity } = machine;
  const limits = MemberLimits && capacity && new MemberLimits(capacity, tracker, connect);
  return {
    id,
    machine,
    initialVoters,
    scheduler,
    tracker,
    report: tracker,
    log,
    connect,
    replicated,
    addresses,
    limits,
    resyncAdvice,
    isSnapshotAwaited$: snapshots.isAwaited$,
    lastPosition: () => core.log.lastPosition,
    inherited: () => inheritedAfter(log.appliedIndex, core),
    askMembers: () => askMembers(tracker.current, connect),
  };
}
