/** Joins the requests and the applied log into the `StateMachine` that a program holds. */
import { BehaviorSubject, Observable } from 'rxjs';
import { stackSafe } from '../clock/stack-safe.js';
import type { Receiver } from '../clock/virtual-time.js';
import { promiseOf } from '../clock/virtual-time.js';
import { AppliedLog } from './applied-log.js';
import { atTheCall } from './at-the-call.js';
import { oncePerOutcome } from './once-per-outcome.js';
import type { StateMachineSettings } from './options.js';
import { Requests } from './requests.js';
import type { StateMachine } from './state-machine.js';

/** A replica makes the Observables of its requests by itself. */
export function stateMachineOf<State, Command, Result, Batch, Data>(
  settings: StateMachineSettings<State, Command, Result, Batch, Data>,
  { requests, state$, log } = partsOf(settings),
): Omit<StateMachine<State, Command, Result, Batch, Data>, 'applied$' | 'dispatch$' | 'read$'> {
  const promised = <T>(start: (receiver: Receiver<T>) => void): Promise<T> =>
    promiseOf(start, settings.scheduler);
  let used = false;
  return {
    adapter: (action$) =>
      new Observable((subscriber) => {
        if (used) {
          subscriber.error(
            new Error('a state machine can be subscribed only once: create another one'),
          );
          return;
        }
        used = true;
        log.run(action$, subscriber);
      }),
    requests,
    dispatch: (command) => promised((receiver) => requests.dispatch(command, receiver)),
    read: () => promised((receiver) => requests.read(receiver)),
    changeConfig: (config) => promised((receiver) => requests.changeConfig(config, receiver)),
    transferLeadership: (to) => promised((receiver) => requests.transferLeadership(to, receiver)),
    createCluster: (voters) => promised((receiver) => requests.createCluster(voters, receiver)),
    takeSnapshot: () => log.takeSnapshot(),
    state$: state$.asObservable(),
    get state() {
      return state$.value;
    },
    get appliedIndex() {
      return (log.shown ?? log.applied).index;
    },
    get appliedPosition() {
      return log.shown ?? log.applied;
    },
    appliedIndex$: log.applied$.asObservable(),
  };
}

export function observableMachineOf<State, Command, Result, Batch, Data>(
  settings: StateMachineSettings<State, Command, Result, Batch, Data>,
): Omit<StateMachine<State, Command, Result, Batch, Data>, 'applied$'> {
  const parts = partsOf(settings);
  const { requests, log } = parts;
  const observed = <T>(start: (receiver: Receiver<T>) => void): Observable<T> =>
    new Observable<T>((subscriber) =>
      start({
        resolve: (value) =>
          log.whenApplied(() => {
            subscriber.next(value);
            subscriber.complete();
          }),
        reject: (error) => log.whenApplied(() => subscriber.error(error)),
      }),
    );
  const kept = atTheCall();
  return Object.assign(stateMachineOf(settings, parts), {
    dispatch$: (command: Command) => {
      const { copy } = settings;
      const commandOf = copy ? kept('dispatch$', () => copy(command)) : () => command;
      return oncePerOutcome(() =>
        observed<Result>((receiver) => requests.dispatch(commandOf(), receiver)),
      );
    },
    read$: () => observed<State>((receiver) => requests.read(receiver)).pipe(stackSafe()),
  });
}

function partsOf<State, Command, Result, Batch, Data>(
  settings: StateMachineSettings<State, Command, Result, Batch, Data>,
) {
  const requests = new Requests(settings);
  const state$ = new BehaviorSubject(settings.initialState);
  return { requests, state$, log: new AppliedLog(settings, requests, state$) };
}
