/** The typed methods of the store, over a connection or on a node of this process. */
import type { Observable, SchedulerLike } from 'rxjs';
import { catchError, defer, EMPTY, expand, last, map, takeUntil } from 'rxjs';
import {
  converting,
  maxDelayMs,
  observablePromise,
  promiseOf,
  stackSafe,
} from '../../clock/internal.js';
import type { Receiver } from '../../clock/internal.js';
import { isolated } from '../../codec/internal.js';
import { textCodec } from '../../codec/index.js';
import { errorMessage, LeaseEnded, NotApplied, OutcomeUnknown } from '../../errors.js';
import { atTheCall, oncePerOutcome } from '../../state-machine/internal.js';
import type {
  Condition,
  KeyChange,
  Operation,
  OperationResult,
  TransactionAnswer,
} from '../store/internal.js';
import { isReadOnly } from '../store/internal.js';
import type { GetOptions, KeyValueStore, Pair, WatchEvent } from './client-types.js';
import type { Warn } from './input.js';
import { bytesOf, isStale, optionsOf, refuse, ttlOf, warnOnce } from './input.js';
import { holdLease } from './lease.js';
import type { NamedAnswer, Request, StoreAnswer, WatchRequest } from './protocol.js';
import { changeRequest } from './protocol.js';
import type { KeyValueCodecs, PutOptions } from './typed-transactions.js';
import { expiryIn, TypedTransactions } from './typed-transactions.js';
import type { Lost } from './watch-client.js';
import { rangeFilter, watchRequest } from './watch-request.js';

export interface Transport {
  /** That of the last answer. */
  readonly history?: () => string | null;
  readonly scheduler: SchedulerLike;
  /** For the renewals of a lease. Default `scheduler`. */
  readonly upkeep?: (ttlMs: number) => SchedulerLike;
  /** Rejects with a RequestError. */
  ask(request: Request, receiver: Receiver<StoreAnswer>): void;
  watch$(request: WatchRequest): Observable<NamedAnswer | Lost>;
  readonly closed$: Observable<unknown>;
  readonly close: () => unknown;
}

/** A request that is not built yet. */
interface Write<T> {
  readonly send: () => Promise<T>;
  /** Builds it now, and sends it once for each outcome of the Observable. */
  readonly keep: (name: string) => Observable<T>;
}

type Prepared<Method extends (...given: never[]) => unknown> = (
  ...given: Parameters<Method>
) => Write<Awaited<ReturnType<Method>>>;

/** No method is an async function, so that all of them work in marble diagrams. */
export function storeMethods<Key, Value>(
  transport: Transport,
  { keys, values, onWarning }: Partial<KeyValueCodecs<Key, Value> & { readonly onWarning: Warn }>,
): KeyValueStore<Key, Value> {
  type Store = KeyValueStore<Key, Value>;
  const codecs = {
    keys: keys ? isolated(keys) : textCodec,
    values: values ? isolated(values) : textCodec,
  } as KeyValueCodecs<Key, Value>;
  const { scheduler, closed$, close } = transport;
  const warn = warnOnce(onWarning);
  const typed = new TypedTransactions(codecs);
  const key = (of: Key): Uint8Array => bytesOf(codecs.keys, of, 'key');
  const value = (of: Value): Uint8Array => bytesOf(codecs.values, of, 'value');

  const expiryOf = (
    options: PutOptions | undefined,
    method: string,
  ): ReturnType<typeof expiryIn> => {
    if (typeof options === 'number') refuse('give { ttlMs } or { lease }');
    return expiryIn(optionsOf(options, method, { known: ['ttlMs', 'lease'], warn }));
  };
  /** Checks for options after the only argument. `forEach` of a Set passes that twice. */
  const alone = <T>(method: string, argument: T, extra: object | undefined): T => {
    if (extra !== argument) optionsOf(extra, method, { warn });
    return argument;
  };
  // The store can neither read an earlier revision nor continue a given lease.
  const ofGet = { known: ['consistency'], isHarmless: (name: string) => name !== 'revision', warn };
  const ofLease = { known: ['ttlMs'], isHarmless: (name: string) => name !== 'id', warn };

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
  const untilClosed = <T>(source$: Observable<T>): Observable<T> =>
    source$.pipe(takeUntil(closed$)).pipe(stackSafe());
  const kept = atTheCall(warn);
  const prepare = <Asked extends Request, T>(
    build: () => Asked,
    convert: (answer: StoreAnswer, request: Asked) => T,
  ): Write<T> => ({
    send: () => ask(build, convert),
    keep: (name) => {
      const built = kept(name, build);
      let isRead = false;
      const inspected = (): Asked => {
        const request = built();
        isRead = request.type === 'transaction' && isReadOnly(request.transaction);
        return request;
      };
      const write$ = oncePerOutcome(() => ask(inspected, convert));
      // The answer to an earlier read would be stale.
      return defer(() => (isRead ? ask(built, convert) : write$));
    },
  });
  const run = <T>(
    build: () => Operation,
    convert: (result: OperationResult, revision: number) => T,
    how?: () => GetOptions,
  ): Promise<T> =>
    ask(
      () => {
        const transaction = { checks: [], operations: [build()] };
        return { type: 'transaction', transaction, stale: isStale(how?.() ?? {}) };
      },
      (answer) => {
        const { results, revision } = committed(answer);
        return convert(results[0] ?? unexpected(), revision);
      },
    );
  const deletion = (of: Key, condition: Condition): Request =>
    changeRequest({ type: 'delete', key: key(of), condition });

  const put: Prepared<Store['put']> = (of, next, options) =>
    prepare(
      () =>
        changeRequest(
          { type: 'put', key: key(of), value: value(next), condition: null },
          expiryOf(options, 'put'),
        ),
      (answer) => (answer.type === 'done' ? undefined : void committed(answer)),
    );
  const get: Store['get'] = (of, how) =>
    ask(
      () => ({ type: 'get', key: key(of), stale: isStale(optionsOf(how, 'get', ofGet)) }),
      (answer) => {
        if (answer.type === 'value') return codecs.values.decode(answer.value);
        return answer.type === 'missing' ? undefined : unexpected();
      },
    );
  const remove: Prepared<Store['delete']> = (of, extra?: object) =>
    prepare(
      () => deletion(alone('delete', of, extra), null),
      ({ type }) => (type === 'done' || type === 'missing' ? type : unexpected()),
    );
  const compareAndSet: Prepared<Store['compareAndSet']> = (of, expected, next, options) =>
    prepare(
      () => {
        const condition = expected === undefined ? 'absent' : value(expected);
        const expiry = expiryOf(options, 'compareAndSet');
        if (next !== undefined)
          return changeRequest(
            { type: 'put', key: key(of), value: value(next), condition },
            expiry,
          );
        if (expiry.ttlMs + expiry.lease > 0)
          refuse('a deletion takes no ttlMs or lease: give a value');
        return deletion(of, condition);
      },
      (answer) => {
        if (answer.type === 'conflict' || answer.type === 'checkFailed') return 'conflict';
        // `missing`: the key was absent and `next` is undefined.
        if (answer.type !== 'done' && answer.type !== 'missing') committed(answer);
        return 'done';
      },
    );
  const getEntry: Store['getEntry'] = (of, how) =>
    run(
      () => typed.operation({ get: of }),
      (result) => typed.page(result).entries[0],
      () => optionsOf(how, 'getEntry', ofGet),
    );
  const list: Store['list'] = (options = {}, extra?: object) =>
    run(
      () => typed.operation({ list: alone('list', options, extra) }),
      (result, revision) => {
        const history = transport.history?.();
        return { ...typed.page(result), revision, ...(history && { history }) };
      },
      () => options,
    );
  const count: Store['count'] = (range = {}, extra?: object) =>
    run(
      () => typed.operation({ count: alone('count', range, extra) }),
      (result) => result.count,
      () => range,
    );
  const deleteRange$: Store['deleteRange$'] = (range, extra?: object) => {
    const step = kept<Operation>('deleteRange$', () => ({
      type: 'deleteSome',
      range: typed.rangeToDelete(alone('deleteRange', range, extra)),
    }));
    return defer(() => {
      const operation = step();
      return inSteps(() =>
        run(
          () => operation,
          (result) => result,
        ),
      );
    }).pipe(stackSafe());
  };
  const transaction: Prepared<Store['transaction']> = (request, extra?: object) =>
    prepare(
      () => typed.request(alone('transaction', request, extra)),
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
    get,
    getEntry,
    list,
    count,
    close,
    put: (...given) => put(...given).send(),
    delete: (...given) => remove(...given).send(),
    compareAndSet: (...given) => compareAndSet(...given).send(),
    transaction: (...given) => transaction(...given).send() as Promise<never>,
    deleteRange: (...given) => observablePromise(deleteRange$(...given), scheduler),
    deleteRange$,
    put$: (...given) => put(...given).keep('put$'),
    get$: (...given) => defer(() => get(...given)),
    delete$: (...given) => remove(...given).keep('delete$'),
    compareAndSet$: (...given) => compareAndSet(...given).keep('compareAndSet$'),
    getEntry$: (...given) => defer(() => getEntry(...given)),
    list$: (...given) => defer(() => list(...given)),
    count$: (...given) => defer(() => count(...given)),
    transaction$: (...given) => transaction(...given).keep('transaction$') as Observable<never>,
    lease$: (options) =>
      defer(() => {
        const ttlMs = ttlOf(optionsOf(options, 'lease$', ofLease).ttlMs);
        if (ttlMs > maxDelayMs)
          throw new NotApplied(`the ttlMs of a lease is at most ${maxDelayMs}`);
        const upkeep = transport.upkeep?.(ttlMs) ?? scheduler;
        return holdLease(ttlMs, (step) => run(() => step, nothing), upkeep);
      }).pipe(untilClosed),
    watch$: (watched, options) =>
      defer(() => {
        const request = watchRequest(watched, options, key, warn);
        const within = rangeFilter(watched, key);
        return transport
          .watch$(request)
          .pipe(
            map((answer) => (answer.type === 'lost' ? answer : eventOf(within(answer), codecs))),
          );
      }).pipe(untilClosed),
  };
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

function eventOf<Key, Value>(
  answer: NamedAnswer,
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
