/** The typed methods of the store, over a connection or on a node of this process. */
import type { Observable, SchedulerLike } from 'rxjs';
import { catchError, defer, EMPTY, expand, last, map, takeUntil } from 'rxjs';
import type { Receiver } from '../clock/virtual-time.js';
import { converting, observablePromise, promiseOf } from '../clock/virtual-time.js';
import { textCodec } from '../codec/values.js';
import { errorMessage, LeaseEnded, NotApplied, OutcomeUnknown } from '../errors.js';
import { encoded } from '../replica/cluster-client.js';
import { isCount } from '../replica/requests/command-log.js';
import type {
  GetOptions,
  KeyValueStore,
  Pair,
  Watched,
  WatchEvent,
  WatchOptions,
} from './client-types.js';
import type { Condition } from './commands.js';
import { holdLease } from './lease.js';
import type { KeyChange, Request, StoreAnswer, WatchAnswer, WatchRequest } from './protocol.js';
import { validateRequest } from './protocol.js';
import type { Operation, OperationResult, TransactionAnswer } from './transactions/transaction.js';
import { positionAfter } from './transactions/transaction.js';
import type { KeyValueCodecs } from './transactions/typed.js';
import { ttlOf, TypedTransactions } from './transactions/typed.js';
import type { Lost } from './watch-client.js';

export interface Transport {
  readonly scheduler: SchedulerLike;
  /** Rejects with a RequestError. */
  ask(request: Request, receiver: Receiver<StoreAnswer>): void;
  watch$(request: WatchRequest): Observable<WatchAnswer | Lost>;
  readonly closed$: Observable<unknown>;
  readonly close: () => void;
}

/** No method is an async function, so that all of them work in marble diagrams. */
export function storeMethods<Key, Value>(
  transport: Transport,
  { keys, values }: Partial<KeyValueCodecs<Key, Value>>,
): KeyValueStore<Key, Value> {
  type Store = KeyValueStore<Key, Value>;
  const codecs = { keys: keys ?? textCodec, values: values ?? textCodec } as KeyValueCodecs<
    Key,
    Value
  >;
  const { scheduler, closed$, close } = transport;
  const typed = new TypedTransactions(codecs);
  const key = (of: Key): Uint8Array => encoded(codecs.keys, of, 'key');
  const value = (of: Value): Uint8Array => encoded(codecs.values, of, 'value');

  /** An error of either function rejects. */
  const ask = <Asked extends Request, T>(
    build: () => Asked,
    convert: (answer: StoreAnswer, request: Asked) => T,
  ): Promise<T> =>
    promiseOf<T>((receiver) => {
      let request: Asked;
      try {
        request = build();
      } catch (error) {
        return receiver.reject(error);
      }
      transport.ask(
        request,
        converting(receiver, (answer) => convert(answer, request)),
      );
    }, scheduler);
  const run = <T>(
    build: () => Operation,
    convert: (result: OperationResult, revision: number) => T,
    how?: GetOptions,
  ): Promise<T> =>
    ask(
      () => {
        const transaction = { checks: [], operations: [build()] };
        return { type: 'transaction', transaction, stale: how?.consistency === 'stale' };
      },
      (answer) => {
        const { results, revision } = committed(answer);
        return convert(results[0] ?? unexpected(), revision);
      },
    );
  const change = (of: Key, next: Value | undefined, condition: Condition): Request => ({
    type: 'command',
    command:
      next === undefined
        ? { type: 'delete', key: key(of), condition }
        : { type: 'put', key: key(of), value: value(next), condition },
  });

  const put: Store['put'] = (of, next, options) =>
    hasOptions(options)
      ? run(() => {
          if (typeof options !== 'object') throw new NotApplied('give { ttlMs } or { lease }');
          return typed.operation({ ...options, put: of, value: next });
        }, nothing)
      : ask(
          () => change(of, next, null),
          ({ type }) => (type === 'done' ? undefined : unexpected()),
        );
  const get: Store['get'] = (of, how) =>
    ask(
      () => ({ type: 'get', key: key(of), stale: how?.consistency === 'stale' }),
      (answer) => {
        if (answer.type === 'value') return codecs.values.decode(answer.value);
        return answer.type === 'missing' ? undefined : unexpected();
      },
    );
  const remove: Store['delete'] = (of) =>
    ask(
      () => change(of, undefined, null),
      ({ type }) => (type === 'done' || type === 'missing' ? type : unexpected()),
    );
  const compareAndSet: Store['compareAndSet'] = (of, expected, next) =>
    ask(
      () => change(of, next, expected === undefined ? 'absent' : value(expected)),
      ({ type }) => {
        // `missing`: the key was absent and `next` is undefined.
        if (type === 'done' || type === 'missing') return 'done';
        return type === 'conflict' ? type : unexpected();
      },
    );
  const getEntry: Store['getEntry'] = (of, how) =>
    run(
      () => typed.operation({ get: of }),
      (result) => typed.page(result).entries[0],
      how,
    );
  const list: Store['list'] = (options = {}) =>
    run(
      () => typed.operation({ list: options }),
      (result, revision) => ({ ...typed.page(result), revision }),
      options,
    );
  const count: Store['count'] = (range = {}) =>
    run(
      () => typed.operation({ count: range }),
      (result) => result.count,
      range,
    );
  const deleteRange$: Store['deleteRange$'] = (range) =>
    inSteps(() =>
      run(
        () => ({ type: 'deleteSome', range: typed.rangeToDelete(range) }),
        (result) => result,
      ),
    );
  const transaction: Store['transaction'] = (request) =>
    ask(
      () => ({ type: 'transaction', transaction: typed.transaction(request) }),
      (answer, { transaction: { operations } }) => {
        if (answer.type === 'checkFailed')
          return { outcome: 'conflict', failedCheck: answer.check };
        const { revision, results } = committed(answer);
        const decoded = operations.map((step, at) =>
          typed.result(step, results[at] ?? unexpected()),
        );
        return { outcome: 'done', revision, results: decoded as never };
      },
    );

  return {
    ...{ put, get, delete: remove, compareAndSet, getEntry, list, count, transaction, close },
    deleteRange: (range) => observablePromise(deleteRange$(range), scheduler),
    deleteRange$,
    put$: (of, next, options) => defer(() => put(of, next, options)),
    get$: (of, how) => defer(() => get(of, how)),
    delete$: (of) => defer(() => remove(of)),
    compareAndSet$: (of, expected, next) => defer(() => compareAndSet(of, expected, next)),
    getEntry$: (of, how) => defer(() => getEntry(of, how)),
    list$: (options) => defer(() => list(options)),
    count$: (range) => defer(() => count(range)),
    transaction$: (request) => defer(() => transaction(request)),
    lease$: (options) =>
      defer(() =>
        holdLease(ttlOf(options?.ttlMs), (step) => run(() => step, nothing), scheduler),
      ).pipe(takeUntil(closed$)),
    watch$: (watched, options = {}) =>
      defer(() => transport.watch$(watchRequest(watched, options, key))).pipe(
        map((answer) => eventOf(answer, codecs)),
        takeUntil(closed$),
      ),
  };
}

/** As a callback of `map`, `put` gets an array. */
function hasOptions(options: unknown): boolean {
  if (typeof options === 'number') return true;
  return !Array.isArray(options) && Object.values(options ?? {}).some((each) => each !== undefined);
}

function committed(answer: StoreAnswer): Extract<TransactionAnswer, { type: 'committed' }> {
  if (answer.type === 'overLimit') throw new NotApplied(answer.text);
  if (answer.type === 'leaseEnded') throw new LeaseEnded('the lease has ended: take a new one');
  return answer.type === 'committed' ? answer : unexpected();
}

/** Repeats a deletion while keys are left, and emits their number. */
function inSteps(step: () => Promise<OperationResult>): Observable<number> {
  const after$ = (done: number): Observable<OperationResult> =>
    defer(step).pipe(
      map((result) => ({ ...result, count: done + result.count })),
      catchError((cause: unknown) => {
        const text = `at least ${done} keys are deleted, but not all: ${errorMessage(cause)}`;
        throw new OutcomeUnknown(text, { cause });
      }),
    );
  return defer(step).pipe(
    expand(({ hasMore, count }) => (hasMore ? after$(count) : EMPTY)),
    last(),
    map(({ count }) => count),
  );
}

/** Throws a NotApplied. */
export function watchRequest<Key>(
  watched: Watched<Key>,
  { from, after }: WatchOptions,
  encode: (key: Key) => Uint8Array,
): WatchRequest {
  if (after !== undefined && (from !== undefined || !isCount(after))) {
    throw new NotApplied('give either after, which is a revision or 0, or from');
  }
  if (!isCount(from ?? 0)) throw new NotApplied('from must be a log index');
  if (Object(watched) !== watched) throw new NotApplied('watch either { key } or { prefix }');
  const isPrefix = 'prefix' in watched;
  const key = encode(isPrefix ? watched.prefix : watched.key);
  const start = after === undefined ? { from: from ?? null } : positionAfter(after);
  const request = { type: 'watch', key, isPrefix, ...start } as const;
  const fault = validateRequest(request);
  if (fault !== null) throw new NotApplied(fault);
  return request;
}

function eventOf<Key, Value>(
  answer: WatchAnswer | Lost,
  { keys, values }: KeyValueCodecs<Key, Value>,
): WatchEvent<Key, Value> {
  const pairs = (list: readonly KeyChange[]): Pair<Key, Value>[] =>
    list.map(({ key, value }) => ({
      key: keys.decode(key),
      value: value === null ? undefined : values.decode(value),
    }));
  if (answer.type === 'changes') return { ...answer, changes: pairs(answer.changes) };
  return answer.type === 'current' ? { ...answer, values: pairs(answer.values) } : answer;
}

function nothing(): undefined {
  return undefined;
}

function unexpected(): never {
  throw new OutcomeUnknown('the node sent an unexpected answer');
}
