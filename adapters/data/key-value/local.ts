/** The store on a node of this process. It needs no promise, so it also runs in virtual time. */
import type { Observable } from 'rxjs';
import {
  catchError,
  concat,
  defer,
  distinctUntilChanged,
  EMPTY,
  filter,
  map,
  merge,
  of,
  repeat,
  retry,
  scheduled,
  startWith,
  switchMap,
  take,
  timer,
} from 'rxjs';
import type { LogIndex } from '../../../lib/index.js';
import type { Receiver } from '../../clock/internal.js';
import { converting, promiseOf } from '../../clock/internal.js';
import { NotApplied } from '../../errors.js';
import type {
  NodeAnswer,
  NodeHandle,
  NodeRequest,
  ReplicaNode,
} from '../../node/replica/internal.js';
import { failureError } from '../../node/rpc/internal.js';
import type { Records, Store } from '../store/internal.js';
import { purposeOf, upgradeCheck } from './ask.js';
import type { KeyValueStore } from './client-types.js';
import type { Transport } from './methods.js';
import type { NamedAnswer, WatchAnswer, WatchRequest } from './protocol.js';
import { toNodeRequest, toStoreAnswer, validateRequest } from './protocol.js';
import type { Lost } from './watch-client.js';
import { named } from './watch-request.js';
import { changesIn, currentValues, isAhead } from './watch.js';

/** `close` is `stop`, without waiting. */
export interface KeyValueNode<Key, Value> extends KeyValueStore<Key, Value>, NodeHandle {}

const retryMs = 100;

export function localTransport(node: ReplicaNode, store: Store): Transport {
  const beforeUpgrade = {
    ask: (request: NodeRequest) => node.answer(request, false),
    get hasTransactions(): boolean {
      return store.hasTransactions;
    },
  };
  return {
    scheduler: node.scheduler,
    history: () => node.tracker.history$.value,
    ask: (request, receiver) => {
      const asked = toNodeRequest(request);
      const bytes =
        'command' in asked ? asked.command : 'isStructured' in asked ? asked.query : null;
      const fault = validateRequest(request) ?? (bytes && node.admission.validate(bytes));
      if (fault !== null) return receiver.reject(new NotApplied(fault));
      const answered = converting(receiver, (answer: NodeAnswer) => toStoreAnswer(answer));
      const send = (): void => node.client.ask(asked, answered, purposeOf(request));
      const check = upgradeCheck(beforeUpgrade, request);
      if (check === null) return send();
      check.then(
        (failure) => (failure === null ? send() : receiver.reject(failureError(failure, null))),
        (error: unknown) => receiver.reject(error),
      );
    },
    watch$: (request) => watchLocally(request, node, store),
    closed$: merge(node.client.closing$, node.stop$),
    close: () => node.stop(),
  };
}

/** Reports `lost` while the node has no leader, and errors with the node. */
function watchLocally(
  request: WatchRequest,
  node: ReplicaNode,
  store: Store,
): Observable<NamedAnswer | Lost> {
  const { tracker, recent } = node;
  const scheduler = node.upkeep;
  let after: LogIndex = (request.from ?? 0) - 1;
  if (request.from === null) tracker.loaded$.subscribe(() => (after = node.appliedIndex));
  function* current(keys: Records): Generator<WatchAnswer> {
    after = yield* currentValues(keys, node, request);
  }
  function* answers(): Generator<WatchAnswer> {
    while (after < node.appliedIndex && store.loaded !== null) {
      if (after < recent.startIndex) {
        for (const answer of current(store.loaded)) {
          if (answer.type !== 'current' || answer.isLast) after = answer.index;
          yield answer;
        }
        continue;
      }
      const [batch] = recent.after(after, 1);
      const changes = batch === undefined ? [] : changesIn(batch, request);
      after = batch?.index ?? node.appliedIndex;
      if (changes.length > 0) yield { type: 'changes', index: after, changes };
    }
  }
  /** Drops a position of another history, once. */
  const position = (): LogIndex => {
    const { history } = request;
    if (
      isAhead(request, node.appliedIndex) ||
      (history && history !== node.tracker.history$.value)
    ) {
      request = { ...request, from: 0, offset: 0, history: history && '' };
      after = -1;
    }
    return after;
  };
  const confirm = (receiver: Receiver<LogIndex>): void =>
    node.client.read(converting(receiver, position));
  const watching$ = defer(() => promiseOf(confirm, node.scheduler)).pipe(
    retry({ delay: () => timer(retryMs, scheduler) }),
    filter((index) => index >= 0),
    map((index): WatchAnswer => ({ type: 'watching', index })),
  );
  const changes$ = tracker.applied$.pipe(
    startWith(0),
    filter(() => node.appliedIndex > after && store.loaded !== null),
    take(1),
    switchMap(() => scheduled(answers(), scheduler)),
    repeat(),
  );
  const lost$ = of<Lost>({ type: 'lost', cause: 'this node knows no leader' });
  const answers$ = concat(watching$, changes$).pipe(
    map((answer) => named(answer, request, node.tracker.history$.value)),
    // The file of the current values is damaged, or a snapshot has replaced it.
    catchError((error: unknown) => {
      if (error instanceof NotApplied) return of<Lost>({ type: 'lost', cause: error.message });
      throw error;
    }),
    repeat({ delay: () => timer(retryMs, scheduler) }),
  );
  return tracker.status$.pipe(
    map(() => node.hasLeader),
    distinctUntilChanged(),
    switchMap((hasLeader, count) => {
      if (hasLeader) return answers$;
      return count === 0 ? EMPTY : lost$;
    }),
  );
}
