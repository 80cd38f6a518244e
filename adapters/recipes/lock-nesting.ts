/**
 * Limits the wait of a call that begins while its own node holds the lock. The holder may be
 * waiting for that call, and then neither would end.
 *
 *     holder           -h----------------------
 *     call             ---^--- 10s w --- 10m #      w: a warning
 */
import type { MonoTypeOperatorFunction, Observable } from 'rxjs';
import { defer, EMPTY, ignoreElements, merge, Subject, takeUntil, tap, timer } from 'rxjs';
import { upkeepOf } from '../clock/node-time.js';
import { NotApplied } from '../errors.js';
import { warningHandlers } from '../replica/warnings.js';
import type { ReplicaPart } from './slices.js';
import { pathOf } from './slices.js';

const warnAfterMs = 10_000;

/** It is long, because an independent call behind slow work has the same limit. */
const failAfterMs = 600_000;

const advice =
  'If the holder waits for this call, give both the same `owner`. Otherwise give this call its ' +
  'own `owner`, with which it waits without a limit';

type Node = Pick<ReplicaPart<unknown, never, unknown>, 'state$' | 'status$' | 'scheduler'>;

interface Call {
  readonly name: string;
  readonly hasOwner: boolean;
  /** True for `whileLocked`, and false for `lock`. */
  readonly hasWork: boolean;
}

interface Holder extends Call {
  readonly ended$: Subject<void>;
  hasWarned: boolean;
}

/** Keyed by the `status$` of a replica, and then by slice and lock. */
const allHolders = new WeakMap<object, Map<string, Holder>>();

/** An operator for the stream that emits the token of `call`, and holds the lock until it ends. */
export function limitNestedWait(node: Node, call: Call): MonoTypeOperatorFunction<number> {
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

/** Warns once for each holder. Fails only behind `whileLocked` without an owner. */
function waitFor(node: Node, holder: Holder): Observable<never> {
  const after = (ms: number, report: (text: string) => void): Observable<unknown> => {
    const text = `a call of the lock ${holder.name} has waited ${ms / 1000} s for one holder`;
    return timer(ms, upkeepOf(node)).pipe(tap(() => report(`${text} on its own node. ${advice}`)));
  };
  const warning$ = after(warnAfterMs, (text) => {
    const warn = warningHandlers.get(node.status$) ?? console.warn;
    if (!holder.hasWarned) warn(text);
    holder.hasWarned = true;
  });
  const failure$ = after(failAfterMs, (text) => {
    throw new NotApplied(text);
  });
  return merge(warning$, holder.hasWork && !holder.hasOwner ? failure$ : EMPTY).pipe(
    ignoreElements(),
    takeUntil(holder.ended$),
  );
}
