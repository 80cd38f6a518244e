/** Gives a state machine its `applied$`. The nodes of replicas and rooms run without this file. */
import { AppliedEvents } from './applied-events.js';
import { stateMachineOf } from './assemble.js';
import type { StateMachineSettings } from './options.js';
import { requireOutcome } from './options.js';
import { shownPosition } from '../codec/shown-position.js';
import type { StateMachine } from './state-machine.js';

/** A restart applies thousands of entries at once, and a result may be as large as the state. */
const maxWaitingEvents = 1024;

export function observedMachineOf<State, Command, Result, Batch, Data>(
  settings: StateMachineSettings<State, Command, Result, Batch, Data>,
): StateMachine<State, Command, Result, Batch, Data> {
  const events: AppliedEvents<State, Command, Result> = new AppliedEvents({
    position: () => machine.appliedPosition,
    state: () => machine.state,
  });
  const machine = stateMachineOf<State, Command, Result, Batch, Data>({
    ...settings,
    reducer: (state, command, at) => {
      const shown = shownPosition(at);
      if (!events.beforeCommand(at)) return settings.reducer(state, command, shown);
      // The reducer may keep its command in the state, and change it with a later one.
      const reported = settings.copy ? settings.copy(command) : command;
      try {
        const outcome = settings.reducer(state, command, shown);
        requireOutcome(outcome, state);
        events.add({ at, command: reported, result: outcome.result });
        return outcome;
      } catch (error) {
        events.add({ at, command: reported, error });
        throw error;
      }
    },
    isBatchFull: () => events.count >= maxWaitingEvents,
    load: (data) => {
      events.onGap();
      return settings.load(data);
    },
  });
  machine.appliedIndex$.subscribe({
    next: () => events.flush(),
    complete: () => events.end((subscriber) => subscriber.complete()),
  });
  // A spread would read `state` once, instead of copying its getter.
  return Object.assign(machine, { applied$: events.applied$ });
}
