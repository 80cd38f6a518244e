/** The locks of the first release. Its logs need this reducer: today's has another state. */
import { withPurpose } from '../../../replica/requests/purpose.js';
import type { Observable } from 'rxjs';
import {
  catchError,
  concat,
  defer,
  EMPTY,
  exhaustMap,
  filter,
  finalize,
  ignoreElements,
  interval,
  map,
  merge,
  of,
  switchMap,
  take,
  takeWhile,
  tap,
} from 'rxjs';
import { stackSafe } from '../../../clock/stack-safe.js';
import { requireStorableName } from '../../../recipes/slices.js';
import type { Part } from '../../recipes/part.js';
import type { Slice } from '../../../recipes/slices.js';
import { wishesOf } from '../../recipes/wishes.js';

export interface Held {
  readonly owner: string;
  readonly token: number;
  readonly until: number;
}

export type Locks = Readonly<Record<string, Held>>;

export type LockCommand =
  | {
      readonly type: 'acquire';
      readonly name: string;
      readonly owner: string;
      readonly now: number;
      readonly forMs: number;
    }
  | { readonly type: 'release'; readonly name: string; readonly token: number };

export type LockResult = number | null;

const commandsPerEntry = 4096;

export const locks: Slice<Locks, LockCommand, LockResult> = {
  initialState: {},
  reducer(state, command, { index, offset }) {
    const held = Object.hasOwn(state, command.name) ? state[command.name] : undefined;
    if (command.type === 'release') {
      if (held?.token !== command.token) return { state, result: null };
      const rest = Object.entries(state).filter(([name]) => name !== command.name);
      return { state: Object.fromEntries(rest), result: command.token };
    }
    const { name, owner, now, forMs } = command;
    requireStorableName(name);
    const isFree = held === undefined || held.until <= now;
    if (!isFree && held.owner !== owner) return { state, result: null };
    const token = isFree ? index * commandsPerEntry + offset : held.token;
    // Renewals can be applied out of order, so never shorten the lease.
    const until = isFree ? now + forMs : Math.max(held.until, now + forMs);
    return { state: { ...state, [name]: { owner, token, until } }, result: token };
  },
};

export interface LockOptions {
  readonly owner?: string;
  readonly forMs?: number;
  readonly now?: () => number;
}

/** @deprecated For new data, use `lock` of `rxraft/recipes`. */
export function lock(
  r: Part<Locks, LockCommand, LockResult>,
  name: string,
  options: LockOptions = {},
): Observable<number> {
  const { owner = r.id, forMs = 10_000, now = Date.now } = options;
  return defer(() => {
    let token: number | null = null;
    let until = 0;
    let isOver = false;
    const wishes = wishesOf(r.status$, JSON.stringify([owner, name]));
    wishes.enter();
    const leaveBehind = (given: number): void =>
      wishes.leaveBehind(given, () =>
        r.dispatch({ type: 'release', name, token: given }, withPurpose('release')),
      );
    const onLate = (given: LockResult): void => {
      if (isOver && given !== null && given !== token) leaveBehind(given);
    };
    const acquire = (asked: number): Promise<LockResult> =>
      wishes.ask(
        r.dispatch(
          { type: 'acquire', name, owner, now: asked, forMs },
          withPurpose(token === null ? undefined : 'renewal'),
        ),
        onLate,
      );
    const acquire$ = defer(() => {
      let asked = 0;
      return wishes.returned$.pipe(
        switchMap(() => acquire((asked = now()))),
        tap((given) => {
          // With a newer token, another owner may have held the lock meanwhile.
          const isKept = given !== null && (token === null || given === token);
          until = isKept ? asked + forMs : 0;
          token = given ?? token;
        }),
        catchError(() => EMPTY),
      );
    });
    const tick$ = interval(Math.ceil(forMs / 3));
    const holder$ = r.select((state) => state[name]?.token);
    const won$ = merge(holder$, tick$).pipe(
      exhaustMap(() => acquire$),
      filter((given) => given !== null),
      take(1),
    );
    const keep$ = merge(tick$, tick$.pipe(exhaustMap(() => acquire$))).pipe(
      map(() => now() < until),
      takeWhile((isHeld) => isHeld),
      ignoreElements(),
    );
    const leave = (): void => {
      isOver = true;
      if (token !== null) leaveBehind(token);
      wishes.leave();
    };
    return won$.pipe(
      switchMap((given) => concat(of(given), keep$)),
      finalize(leave),
    );
  }).pipe(stackSafe());
}
