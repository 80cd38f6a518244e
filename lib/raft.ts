/**
 * The operator `raft`.
 */
import type { OperatorFunction, SchedulerLike } from 'rxjs';
import { Observable, Subscription } from 'rxjs';
import type { Action } from './action.js';
import type { RaftConfig, StoreLink } from './config.js';
import { lastIndex } from './entries.js';
import type { Input } from './input.js';
import { Node } from './node.js';
import { Reports } from './reports.js';
import { hasStackRoom } from './stack.js';

/**
 * Turns inputs (messages, timeouts, proposals …) into actions. Each subscription starts a new node
 * from the recovered state in `config`; unsubscribing stops it at once, as a crash does.
 *
 *     input$:   -t--------p---v----------    t timedOut, p persisted, v a vote
 *               raft({ id: 'a', initialVoters: ['a', 'b', 'c'] })
 *     action$:  s(Csw)----(m)-(Lsmw)-----    s setElectionTimeout, m message, w persist,
 *                                            C, L roleChanged
 *
 * The diagram leaves out `logReported` and `statusChanged`, which describe the state of the node.
 *
 * Inputs that arrive while actions are being emitted wait in a queue, and are handled together in
 * the next turn. So actions are never reordered or nested, and a chain of synchronous answers does
 * not grow the stack.
 *
 * With a `scheduler`, a turn is one of its steps: all inputs since the last step produce one
 * `persist`, at most one AppendEntries per peer, and one `apply`. Without it each input is handled
 * synchronously.
 *
 * Completes after its input completes and the last actions are emitted. Errors with an
 * InvariantError when an invariant of the node is broken, and with a ConfigError when the node is a
 * voter that has lost its data, or belongs to another cluster than its peers. Throws a ConfigError
 * at once when `config` is invalid.
 *
 * `create` makes the node. To record it, pass `create` of a `Recorder` (`rxraft/trace`).
 *
 * @example
 * ```ts
 * import { Subject } from 'rxjs';
 * import { raft, selectRole, type Input } from 'rxraft';
 *
 * const input$ = new Subject<Input>();
 * const node = raft({ id: 'a', initialVoters: ['a', 'b', 'c'] });
 * input$.pipe(node, selectRole()).subscribe(console.log); // follower
 *
 * // The timer of node a fires, and b agrees to an election.
 * input$.next({ type: 'timedOut' });
 * const message = { type: 'preVoteReply', from: 'b', term: 0, round: 1 } as const;
 * input$.next({ type: 'received', message }); // candidate
 * ```
 */
export function raft<C = unknown, S = unknown>(
  config: RaftConfig<C, S>,
  scheduler?: SchedulerLike,
  create = (valid: RaftConfig<C, S>): Node<C, S> => new Node(valid),
): OperatorFunction<Input<C, S>, Action<C, S>> {
  // Validates the configuration before anyone subscribes. The first subscription uses this node,
  // because reading a long log twice would be slow.
  let checked: Node<C, S> | null = create(config);
  return (input$) =>
    new Observable((subscriber) => {
      const node = checked ?? create(config);
      checked = null;
      const store = (Object(config.entries) as { readonly store?: StoreLink }).store;
      subscriber.add(store?.offer());
      let noteCommitted: StoreLink['noteCommitted'];
      // A public getter on `Node` could collide with a member of a program's subclass.
      const reports = new Reports(node['state'], config, store);
      let step = Subscription.EMPTY;
      let waiting: Input<C, S>[] = [];
      let isRunning = true;
      let isScheduled = false;
      let isEnding = false;
      let failure: { readonly error: unknown } | null = null;

      /** Handles all queued inputs, then emits their actions. */
      const turn = (): void => {
        const inputs = waiting;
        waiting = [];
        for (const input of inputs) node.handle(input);
        const actions = node.take();
        if (actions.length === 0) return;
        const log = reports.logBefore(actions);
        if (log !== null) subscriber.next(log);
        for (const action of actions) {
          if (subscriber.closed) return;
          subscriber.next(action.type === 'persist' ? reports.withStart(action) : action);
          if (action.type === 'apply') noteCommitted?.(lastIndex(action.entries));
        }
        const status = reports.changedStatus();
        if (status !== null) subscriber.next(status);
      };

      const isTurnDue = (): boolean => !subscriber.closed && (waiting.length > 0 || node.isMoreDue);
      const isSynchronous = (): boolean => scheduler === undefined || isEnding;

      /** If the caller has used up the stack, the next input reports the failure. */
      const reportFailure = (): void => {
        if (failure !== null && hasStackRoom()) subscriber.error(failure.error);
      };

      const run = (): void => {
        isRunning = true;
        isScheduled = false;
        try {
          do turn();
          while (isTurnDue() && isSynchronous());
        } catch (error) {
          failure = { error };
          return reportFailure();
        }
        isRunning = false;
        if (isEnding) subscriber.complete();
        else if (isTurnDue()) runSoon();
      };

      const runSoon = (): void => {
        if (failure !== null) return reportFailure();
        if (isRunning || isScheduled) return;
        if (scheduler === undefined) return run();
        isScheduled = true;
        try {
          // A finished step of an RxJS scheduler stays open until it is unsubscribed.
          step.unsubscribe();
          step = scheduler.schedule(run);
        } catch (error) {
          failure = { error };
          reportFailure();
        }
      };

      subscriber.add(() => step.unsubscribe());
      // Subscribe before the first turn, so that answers to the first actions are not lost.
      subscriber.add(
        input$.subscribe({
          next: (input) => {
            if (input.type === 'termApplied') return void (reports.appliedTerm = input.term);
            if (input.type === 'notesRequested') {
              if (!config.notesCommits) noteCommitted = store?.noteCommitted;
              return;
            }
            waiting.push(input);
            runSoon();
          },
          error: (error: unknown) => subscriber.error(error),
          complete: () => {
            isEnding = true;
            if (failure !== null) reportFailure();
            else if (!isRunning) run();
          },
        }),
      );
      run();
    });
}
