/**
 * Warns of a call that begins while its own node holds the lock, and waits long. The holder may be
 * waiting for that call, and then neither would end.
 *
 *     holder           -h----------------
 *     call             ---^--- 10s w ----      w: a warning
 */
import type { MonoTypeOperatorFunction, Observable } from 'rxjs';
import { defer, ignoreElements, merge, Subject, takeUntil, tap, timer } from 'rxjs';
import { upkeepOf } from '../../clock/internal.js';
import { warningHandlers } from '../replica/warnings.js';
import { shared } from '../../shared.js';
import type { ReplicaPart } from './slices.js';
import { pathOf } from './slices.js';

const warnAfterMs = 10_000;

const advice =
  'If the holder waits for this call, neither ends: give both the same `owner`. Otherwise give ' +
  'this call its own `owner`, with which it waits in silence';

type Node = Pick<ReplicaPart<unknown, never, unknown>, 'state$' | 'status$' | 'scheduler'>;

interface Call {
  readonly name: string;
  readonly hasOwner: boolean;
}

interface Holder extends Call {
  readonly ended$: Subject<void>;
  hasWarned: boolean;
}

/** Keyed by the `status$` of a replica, and then by slice and lock. */
const allHolders = /* @__PURE__ */ shared(
  'nestedLocks',
  new WeakMap<object, Map<string, Holder>>(),
);

/** An operator for the stream that emits the token of `call`, and holds the lock until it ends. */
export function warnOfNestedWait(node: Node, call: Call): MonoTypeOperatorFunction<number> {
  const holders = allHolders.get(node.status$) ?? new Map<string, Holder>();
  allHolders.set(node.status$, holders);
  const key = JSON.stringify([...pathOf(node), call.name]);
  return (token$) =>
    defer(() => {
      const holder = holders.get(key);
      const own: Holder = { ...call, ended$: new Subject(), hasWarned: false };
      const held$ = token$.pipe(
        tap({
          next: () => holders.set(key, own),
          finalize: () => {
            if (holders.get(key) === own) holders.delete(key);
            own.ended$.next();
          },
        }),
      );
      return holder === undefined || call.hasOwner ? held$ : merge(waitFor(node, holder), held$);
    });
}

/** Warns once for each holder. */
function waitFor(node: Node, holder: Holder): Observable<never> {
  const warnOnce = (): void => {
    const warn = warningHandlers.get(node.status$) ?? console.warn;
    const text = `a call of the lock ${holder.name} has waited ${warnAfterMs / 1000} s`;
    if (!holder.hasWarned) warn(`${text} for one holder on its own node. ${advice}`);
    holder.hasWarned = true;
  };
  return timer(warnAfterMs, upkeepOf(node)).pipe(
    tap(warnOnce),
    ignoreElements(),
    takeUntil(holder.ended$),
  );
}
