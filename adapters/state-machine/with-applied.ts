/**
 * Gives a state machine its `applied$` and the limit of its state. The nodes of replicas and rooms
 * run without this file.
 */
import { pipe } from 'rxjs';
import type { Term } from '../../lib/position.js';
import { storesInUse } from '../codec/for-state-machine.js';
import { AppliedEvents } from './applied-events.js';
import { observableMachineOf } from './assemble.js';
import { CheckedReducer } from './checked-reducer.js';
import { HeapGuard } from './memory/heap-guard.js';
import type { StateMachineSettings } from './options.js';
import type { Requests } from './requests.js';
import { requireReport } from './require-report.js';
import type { StateMachine } from './state-machine.js';
import type { Trial } from './trial.js';

/** A restart applies thousands of entries at once, and a result may be as large as the state. */
const maxWaitingEvents = 1024;

export function observedMachineOf<State, Command, Result, Batch, Data>(
  settings: StateMachineSettings<State, Command, Result, Batch, Data>,
): StateMachine<State, Command, Result, Batch, Data> {
  const events: AppliedEvents<State, Command, Result> = new AppliedEvents({
    position: () => machine.appliedPosition,
    state: () => machine.state,
  });
  const checked = new CheckedReducer(settings, (at, command, error) => {
    if (events.beforeCommand(at)) events.add({ at, command, error });
  });
  let appliedState = (): State => settings.initialState;
  let unpublished = 0;
  let currentTerm = (): Term => 0;
  const trial = (): Trial<Command, Result, Batch> | null =>
    (machine.requests as Requests<State, Command, Result, Batch, Data>).trial;
  const guard: HeapGuard<Command, Result, Batch> = new HeapGuard(settings, {
    readState: () => trial()?.tip?.readState?.() ?? appliedState(),
    term: () => currentTerm(),
    resume: () => trial()?.resume(),
  });
  const machine = observableMachineOf<State, Command, Result, Batch, Data>({
    ...settings,
    reducer: (state, command, at, kept) => {
      guard.onCommand(command, unpublished++);
      if (!events.beforeCommand(at)) return checked.apply(state, command, at, kept);
      // The reducer may keep its command in the state, and change it with a later one.
      const reported = settings.copy ? settings.copy(command) : command;
      try {
        const outcome = checked.apply(state, command, at, kept);
        events.add({ at, command: reported, result: outcome.result });
        return outcome;
      } catch (error) {
        events.add({ at, command: reported, error });
        throw error;
      }
    },
    check: checked.replay,
    isHidden: () => checked.replay.isPending,
    ...(settings.isFrozen && { beginTrial: () => guard.around(checked.tip()) }),
    onLink: (link, state, start) => {
      const store = storesInUse.get(start.store);
      if (store) settings.onStore?.(store);
      if (start.entries) settings.onRecovered?.(start.entries, link.log.triedAfter ?? Infinity);
      appliedState = state;
      currentTerm = () => link.log.currentTerm;
      // Any other state may change while it is measured, and may share or hide its objects.
      if (settings.isFrozen) guard.start();
      const initialDigest = checked.open(link, state, store);
      return { type: 'trialsBegun', ...(initialDigest !== undefined && { initialDigest }) };
    },
    showsCommands: () => events.isObserved,
    onEnd: () => {
      guard.stop();
      checked.close();
    },
    isBatchFull: () => events.count >= maxWaitingEvents && !checked.replay.isPending,
    load: (data) => {
      events.onGap();
      return settings.load(data);
    },
  });
  machine.appliedIndex$.subscribe({
    next: () => {
      unpublished = 0;
      events.flush();
    },
    complete: () => events.end((subscriber) => subscriber.complete()),
  });
  // A spread would read `state` once, instead of copying its getter.
  return Object.assign(machine, {
    adapter: pipe(requireReport<Batch, Data>(), machine.adapter),
    applied$: events.applied$,
  });
}
