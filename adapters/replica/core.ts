/** The consensus core of a node, with the options for recording and tracing it. */
import type { OperatorFunction } from 'rxjs';
import { Observable } from 'rxjs';
import type { Action } from '../../lib/action.js';
import type { Recovered } from '../../lib/config.js';
import type { Input } from '../../lib/input.js';
import { raft } from '../../lib/raft.js';
import { turnScheduler } from '../clock/turn-scheduler.js';
import { Recorder } from '../trace/recorder.js';
import { traced } from '../trace/trace.js';
import { describeBatch } from './application.js';
import { batchCommitNotifications } from './commit-batching.js';
import type { NodeOptions } from './options.js';

type Bytes = Uint8Array;

/** A recording costs little because its lines are written in bulk. */
const recordingDelayMs = 200;

/** For one subscription. Throws a ConfigError. */
export function coreOf<S>(
  options: NodeOptions<S>,
  recovered: Recovered<Bytes, S>,
): OperatorFunction<Input<Bytes, S>, Action<Bytes, S>> {
  const { id, initialVoters, priority = 1, scheduler = turnScheduler } = options;
  const { trace, record: write, recordValues, application, trailingBytes } = options;
  const sizeOf = (batch: Bytes): number => batch.length;
  const voters = initialVoters.length > 0 ? { initialVoters } : {};
  const limits = trailingBytes === undefined ? {} : { limits: { trailingBytes } };
  const config = { ...recovered, id, ...voters, ...limits, sizeOf, priority };
  const valuesOf = (batch: Bytes): string[] => describeBatch(application, batch);
  const recorder =
    write && new Recorder({ write, delayMs: recordingDelayMs, ...(recordValues && { valuesOf }) });
  const core = raft<Bytes, S>(config, scheduler ?? undefined, recorder?.create);
  const observed = traced(
    scheduler === null ? core : batchCommitNotifications(core, scheduler),
    trace ? Object.assign(config, { write: trace, now: Date.now }) : null,
  );
  return (input$) =>
    new Observable((subscriber) => {
      observed(input$).subscribe(subscriber);
      // The operators keep their configuration, which would keep these entries after a snapshot.
      config.entries = null;
      return recorder?.flush;
    });
}
