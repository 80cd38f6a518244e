/** A state that is beyond the snapshot, and that the state machine loads like one. */
import type { OperatorFunction } from 'rxjs';
import { mergeMap } from 'rxjs';
import type { LogPosition, StateMachineAction } from '../../../../lib/index.js';
import { noCluster } from '../../../../lib/internal.js';
import { lastIndex } from '../../../../lib/index.js';
import type { Checkpoint } from '../file/checkpoint.js';
import { stepsOf } from '../file/entry-steps.js';
import type { Batch } from '../operators/unloading.js';

/** The data of a `restore` action whose state comes from the file, or from snapshot and log. */
export class Resumption<S> {
  constructor(
    readonly snapshot: S | null,
    /** What the log has between the snapshot and this state. */
    readonly backlog: { readonly entries: number; readonly bytes: number },
    readonly prepare: () => Promise<Checkpoint>,
  ) {}
}

export type Rewritten<S> = StateMachineAction<Batch, S | Resumption<S>>;

export function restoreAt<S>(position: LogPosition, data: Resumption<S>): Rewritten<S> {
  return { type: 'restore', snapshot: { position, config: noCluster, data } };
}

/**
 * Replaces the snapshot and the entries up to a position by one `restore`. For one subscription.
 *
 *     action$      -R-1-2-3-4-      R: restore the snapshot; 1 to 4: apply
 *     rewritten    -------S-4-      S: restore `data`, at 3
 */
export function resumeAt<S>(
  position: LogPosition,
  data: Resumption<S>,
): OperatorFunction<StateMachineAction<Batch, S>, Rewritten<S>> {
  let waiting: Rewritten<S> | null = restoreAt(position, data);
  return mergeMap((action): Rewritten<S>[] => {
    if (waiting === null || (action.type !== 'apply' && action.type !== 'restore')) return [action];
    const end =
      action.type === 'apply' ? lastIndex(action.entries) : action.snapshot.position.index;
    if (end < position.index) return [];
    const resumed = waiting;
    waiting = null;
    if (action.type === 'restore') return [end > position.index ? action : resumed];
    const rest = [...stepsOf(action.entries, position.index)];
    return [resumed, ...rest.map((entries) => ({ type: 'apply' as const, entries }))];
  });
}
