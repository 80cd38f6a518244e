/** The consensus core of a node, with the options for recording and tracing it. */
import type { OperatorFunction } from 'rxjs';
import { Observable, tap } from 'rxjs';
import type { Action, Input, LogIndex, Unload } from '../../../../lib/index.js';
import { defaultLimits, isLeaderAlive, isReady } from '../../../../lib/internal.js';
import { Node, raft } from '../../../../lib/index.js';
import { turnScheduler } from '../../../clock/index.js';
import { PackingRecorder } from '../../../trace/internal.js';
import { traced } from '../../../trace/index.js';
import type { Machine } from '../machine.js';
import { unpackBatch } from '../requests/command-log.js';
import { timingOf } from '../timing.js';
import { batchCommitNotifications } from './commit-batching.js';
import type { NodeOptions, ReplicaStore } from '../options.js';
import type { Batch } from './unloading.js';
import { digestOfBatch } from './unloading.js';

type Bytes = Uint8Array;

/** A recording costs little because its lines are written in bulk. */
const recordingDelayMs = 200;

export type Consensus<S> = OperatorFunction<Input<Batch, S>, Action<Batch, S>>;

export interface Core<S> extends Consensus<S> {
  readonly node: Pick<Node<Batch, S>, 'role' | 'log' | 'compactedIndex' | 'peers'>;
  /** As in `RaftStatus`. */
  readonly isReady: () => boolean;
  readonly isLeaderAlive: () => boolean;
}

/** For one subscription. Throws a ConfigError. */
export function coreOf<S>(
  options: NodeOptions,
  { recovered, reader }: Pick<ReplicaStore<S>, 'recovered' | 'reader'>,
  unload: Unload<Batch> | undefined,
  appliedIndex: () => LogIndex,
  commitAwaited$?: Observable<void>,
): Core<S> {
  const { id, initialVoters, priority = 1, scheduler = turnScheduler } = options;
  const { trace, record: write, recordValues, machine } = options;
  const sizeOf = (batch: Batch): number => batch.length;
  const voters = initialVoters.length > 0 ? { initialVoters } : {};
  const usual = defaultLimits.maxHeartbeatsWithoutQuorum;
  const heartbeats = timingOf(options).scaled(usual);
  const limits =
    options.steering?.limits ?? (heartbeats > usual && { maxHeartbeatsWithoutQuorum: heartbeats });
  const hasPort = options.identity !== undefined;
  const isRoom = options.steering !== undefined;
  const config = {
    ...recovered,
    // The start rules of a node with a port have dealt with a copied folder.
    ...(hasPort && { isCopy: false }),
    ...(!isRoom && { rejoins: true }),
    ...((hasPort || isRoom) && { hasOwnHistory: true }),
    id,
    ...voters,
    ...(limits && { limits }),
    ...(unload && { unload }),
    sizeOf,
    priority,
    // `progress$` notes an index when its commands have run. `raft` would do so before that.
    notesCommits: true,
  };
  const valuesOf = (batch: Bytes): string[] => describeBatch(machine, batch);
  const recorder =
    write &&
    new PackingRecorder({ write, delayMs: recordingDelayMs, ...(recordValues && { valuesOf }) });
  // `raft` creates it at once.
  let node!: Node<Batch, S>;
  const core = raft<Batch, S>(config, scheduler ?? undefined, (valid) => {
    return (node = recorder?.create(valid) ?? new Node(valid));
  });
  const updateRetention = (): void =>
    unload && reader?.retainAfter(Math.min(node.compactedIndex, appliedIndex()));
  const observed = traced(
    scheduler === null
      ? core
      : batchCommitNotifications(core, scheduler, undefined, commitAwaited$),
    trace ? Object.assign(config, { write: trace, now: Date.now, digest: digestOfBatch }) : null,
  );
  const operator: typeof core = (input$) =>
    new Observable((subscriber) => {
      observed(input$).pipe(tap(updateRetention)).subscribe(subscriber);
      // The operators keep their configuration, which would keep these entries after a snapshot.
      config.entries = null;
      return recorder?.flush;
    });
  return Object.assign(operator, {
    node,
    isReady: () => isReady(node['state']),
    isLeaderAlive: () => isLeaderAlive(node['state']),
  });
}

/** Longer commands are recorded by size only. */
const maxDescribedBytes = 4096;

/** The commands of a log entry as texts. */
function describeBatch(machine: Machine, batch: Uint8Array): string[] {
  const commands = unpackBatch(batch).flatMap((item) => ('command' in item ? [item.command] : []));
  const texts = commands.map((command) => {
    const size = `${command.length} bytes`;
    try {
      return command.length > maxDescribedBytes ? size : machine.describe(command);
    } catch {
      return `${size} that can't be decoded`;
    }
  });
  return texts.filter((text) => text !== '');
}
