/** The parts of a node, as its operators and duties see them. */
import type { BehaviorSubject, Observable, SchedulerLike } from 'rxjs';
import { Subject } from 'rxjs';
import type { Action } from '../../lib/action.js';
import type { Input } from '../../lib/input.js';
import type { Adapters } from '../../lib/loop.js';
import type { LogIndex } from '../../lib/position.js';
import { clock } from '../clock/clock.js';
import type { AddressBook } from './duties/address-book.js';
import { startPriority } from './duties/loading-priority.js';
import { MembershipChanger } from './duties/membership.js';
import type { Core } from './operators/core.js';
import { coreOf } from './operators/core.js';
import type { Patience } from './operators/patience.js';
import type { Batch } from './operators/unloading.js';
import type { ReplicaStore } from './options.js';
import type { Connect } from './peers.js';
import { noAnswer } from './peers.js';
import { upgradeVersion } from './requests/command-log.js';
import type { NodeState, StateParts } from './state/node-state.js';
import { nodeState } from './state/node-state.js';

/** `handOver`: a leader first passes on its role. `halt`: the loop ends at once. */
export type StopMode = 'handOver' | 'halt';

/** The parts that exist before the store is open, because a starting node answers requests. */
export interface NodeParts<S> extends StateParts<S> {
  readonly addresses: AddressBook;
  readonly connect: Connect;
  readonly patience: Patience;
  readonly history$: BehaviorSubject<string | null>;
  /** Emits while a state check of the log is applied. */
  readonly check$: Observable<LogIndex>;
  /** Emits when a follower waits for the newest commit index. */
  readonly commitAwaited$: Observable<void>;
  /** Replays the last request to stop. */
  readonly stop$: Observable<StopMode>;
}

/** A node with an open store. */
export interface NodeView<S> extends NodeParts<S> {
  readonly store: ReplicaStore<S>;
  readonly state: NodeState<S>;
  readonly core: Core<S>;
  readonly clock: Adapters['clock'];
  readonly membership: MembershipChanger;
  /** Each input, before the core gets it. */
  readonly input$: Subject<Input<Batch, S>>;
  /** Each action, after its adapter has got it. */
  readonly action$: Subject<Action<Batch, S>>;
  /** Changes the priority of the core. */
  readonly priority$: Subject<Extract<Input, { type: 'priorityChanged' }>>;
}

export function nodeView<S>(parts: NodeParts<S>, store: ReplicaStore<S>): NodeView<S> {
  const { options, tracker, addresses, replicated, commitAwaited$ } = parts;
  const { config$, leader$, sender$ } = tracker;
  const scheduler: SchedulerLike = options.upkeep ?? parts.scheduler;
  const state = nodeState(parts, store);
  const priority = store.reader
    ? startPriority(tracker.current.priority, store.recovered)
    : options.priority;
  return {
    ...{ ...parts, scheduler, store, state },
    core: coreOf({ ...options, priority }, store, () => state.machine.appliedIndex, commitAwaited$),
    clock: options.clock ?? clock({ scheduler: parts.scheduler }),
    membership: new MembershipChanger({
      ...{ id: options.id, config$, leader$, sender$, stateMachine: state.machine, scheduler },
      askStatus: options.addresses?.askStatus ?? noAnswer,
      logFormat: () => (options.application.upgrade?.isDone ? upgradeVersion : 0),
      addresses: () => replicated.addresses,
      addressOf: (id) => addresses.addressOf(id),
    }),
    input$: new Subject(),
    action$: new Subject(),
    priority$: new Subject(),
  };
}
