/** What a machine and a duty see of a running node: Observables and functions. */
import type { Observable, SchedulerLike } from 'rxjs';
import type { Action, Input, LogPosition, NodeId } from '../../../lib/index.js';
import type { StateMachine } from '../../state-machine/state-machine.js';
import type { Members } from './formats.js';
import type { Batch } from './operators/unloading.js';
import type { LogItem } from './requests/command-log.js';
import type { Inherited, StoredIndexes } from './state/log-indexes.js';
import type { TrackedStatus } from './status.js';

/** `S` is the reference to a snapshot that the log contains. */
export interface NodeView<S = unknown> {
  readonly id: NodeId;
  /** For all timers. */
  readonly scheduler: SchedulerLike;
  /** It has each input and action before a duty gets that. */
  readonly tracker: TrackedStatus;
  /** Each input, before the core gets it. */
  readonly input$: Observable<Input<Batch, S>>;
  /** Each action, after its adapter has got it. */
  readonly action$: Observable<Action<Batch, S>>;
  /** Proposes items, and confirms reads. Both reject unless this node leads. */
  readonly log: Pick<
    StateMachine<unknown, LogItem, Uint8Array>,
    'dispatch' | 'read' | 'requests' | 'appliedIndex' | 'appliedPosition'
  >;
  readonly stored: StoredIndexes;
  readonly lastPosition: () => LogPosition;
  /** What earlier leaders have logged, and this one has yet to apply. */
  readonly inherited: () => Inherited;
  readonly askMembers: () => Promise<Members>;
}
