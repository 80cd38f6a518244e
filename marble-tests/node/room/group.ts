/** Members of a room in a diagram whose frame is a second. Each has a letter as its `about`. */
import type { Observable } from 'rxjs';
import {
  BehaviorSubject,
  catchError,
  defer,
  distinctUntilChanged,
  EMPTY,
  filter,
  map,
  mergeMap,
  of,
  sample,
  Subject,
  switchMap,
  throwError,
  timer,
  timestamp,
} from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { expect } from 'vitest';
import { clock } from '../../../adapters/clock/clock.js';
import { subjectChannel } from '../../../adapters/network/channel/channel-network.js';
import { electionTimes } from '../../../adapters/node/room/limits.js';
import type { Member, Room, RoomOptions } from '../../../adapters/node/room/room.js';
import { room } from '../../../adapters/node/room/room.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';

export const sums = {
  name: 'sums',
  reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
  initialState: 0,
};

type Sums = Room<number, number, number, string>;
type Flag = 'isReady' | 'hasRival' | 'isConnected' | 'canContinueAlone' | 'shouldReload';
type Options = Partial<RoomOptions<number, number, number, string>>;

/** A voter is a capital, and an offline member has a question mark. */
const spell = (members: readonly Member<string>[]) =>
  members
    .map(
      (each) =>
        (each.isVoter ? each.about.toUpperCase() : each.about) + '?'.repeat(+!each.isOnline),
    )
    .join('');

const nameOfError = catchError<unknown, Observable<string>>((error: unknown) =>
  of((error as Error).name),
);

class Group {
  readonly relay$ = new Subject<unknown>();
  readonly warnings: string[] = [];
  readonly checks: (() => void)[] = [];
  readonly end$ = new Subject<void>();
  seconds = 0;
  private count = 0;
  private draws = 0;

  /**
   * Runs a script with an action for each second. `^` subscribes, `C` does so with `create`, and
   * `!` unsubscribes. A digit is dispatched, `r` reads, `L` leaves, `A` continues alone, and `J`
   * rejoins. `w` wipes the store, `x` silently cuts the link, `X` also closes its connections, and
   * `o` mends it. `F` is a `C` whose first frames come late, so that it founds a rival. `later`:
   * the options of each subscription after the first.
   */
  readonly member = (about: string, script: string, options: Options = {}, later = options) => {
    const place = (this.count += 1);
    let disk = new MemoryDisk<Uint8Array, Uint8Array>();
    let isLinked = true;
    let isLate = false;
    let unsubscribe = () => {};
    const isRefused$ = new BehaviorSubject(false);
    const link$ = Object.assign(
      isRefused$.pipe(
        distinctUntilChanged(),
        switchMap((isRefused) => (isRefused ? throwError(() => new Error('down')) : this.relay$)),
        filter(() => isLinked),
      ),
      {
        next: (text: string) => {
          if (isLate) timer(1).subscribe(() => this.relay$.next(text));
          else if (isLinked) this.relay$.next(text);
        },
      },
    );
    const link = (state: 'x' | 'X' | 'o') => () => {
      isLinked = state === 'o';
      isRefused$.next(state === 'X');
    };
    const room$ = new BehaviorSubject<Sums | null>(null);
    const end$ = new Subject<string>();
    const call$ = new Subject<Promise<unknown>>();
    const open = (create: boolean) => {
      const subscription = room({
        ...sums,
        about,
        create,
        channels: subjectChannel(link$, { random: () => 0.5 + place / 100 + (this.draws += 1e-9) }),
        store: () => memoryStore(disk),
        clock: clock({ ...electionTimes, random: () => place / 100 }),
        onWarning: (text) => this.warnings.push(`${about}: ${text}`),
        ...(room$.value === null ? options : later),
      }).subscribe({
        next: (each) => room$.next(each),
        error: (error: unknown) => end$.next((error as Error).name),
        complete: () => end$.next('|'),
      });
      unsubscribe = () => subscription.unsubscribe();
    };
    const current = () => room$.value as Sums;
    const actions: Record<string, () => unknown> = {
      '^': () => open(false),
      C: () => open(true),
      F: () => {
        isLate = true;
        timer(1).subscribe(() => (isLate = false));
        open(true);
      },
      '!': () => unsubscribe(),
      r: () => call$.next(current().read((sum) => sum)),
      L: () => call$.next(current().leave()),
      A: () => call$.next(current().continueAlone()),
      w: () => (disk = new MemoryDisk()),
      J: () => call$.next(current().rejoin()),
      x: link('x'),
      X: link('X'),
      o: link('o'),
    };
    for (const [second, letter] of Array.from(script.trim()).entries()) {
      const act = actions[letter] ?? (() => call$.next(current().dispatch(Number(letter))));
      if (letter !== '-') timer(1000 * second + place).subscribe(act);
    }
    this.end$.subscribe(() => unsubscribe());
    const part = <T>(select: (room: Sums) => Observable<T>) =>
      room$.pipe(switchMap((each) => (each ? select(each) : EMPTY)));
    const status$ = part((each) => each.status$);
    const changes = <T>(source$: Observable<T>) =>
      source$.pipe(sample(timer(998, 1000)), distinctUntilChanged());
    const flag = (name: Flag) => changes(status$.pipe(map((status) => String(status[name])[0])));
    return {
      current,
      part,
      disk: () => disk,
      close: () => unsubscribe(),
      end$,
      id$: changes(part(({ id }) => of(id))),
      state$: part(({ state$ }) => state$),
      members$: changes(part(({ members$ }) => members$).pipe(map(spell))),
      phase$: changes(status$.pipe(map(({ phase }) => phase[0]))),
      role$: changes(status$.pipe(map(({ role }) => role[0]))),
      waitingFor$: changes(status$.pipe(map(({ waitingFor }) => spell(waitingFor)))),
      isReady$: flag('isReady'),
      hasRival$: flag('hasRival'),
      isConnected$: flag('isConnected'),
      canContinueAlone$: flag('canContinueAlone'),
      shouldReload$: flag('shouldReload'),
      /** The outcome of each call: a sum, `d` for done, or the name of an error. */
      answer$: call$.pipe(
        mergeMap((call) =>
          defer(() => call).pipe(
            map((result) => result ?? 'd'),
            nameOfError,
          ),
        ),
      ),
    };
  };

  /** A member for each letter, all with one script. */
  readonly members = (letters: Iterable<string>, script: string) =>
    [...letters].map((each) => this.member(each, script));

  /** Expects the last value of each second. */
  readonly shows = (
    source$: Observable<unknown>,
    marbles: string,
    values: Record<string, string> = {},
  ) => {
    const drawn = Array.from(marbles.trim(), () => '-');
    const letters = new Map(Object.entries(values).map(([letter, value]) => [value, letter]));
    const recording = source$.pipe(map(String), timestamp()).subscribe(({ value, timestamp }) => {
      const letter = letters.get(value) ?? (value.length === 1 ? value : `(${value})`);
      drawn[Math.floor(timestamp / 1000)] = letter;
    });
    this.end$.subscribe(() => recording.unsubscribe());
    this.seconds = Math.max(this.seconds, drawn.length);
    this.checks.push(() => expect.soft(drawn.join('')).toBe(marbles.trim()));
  };
}

/** The diagram lasts as long as its longest line. Only the given warnings may occur. */
export function story(tell: (group: Group) => void, warnings: readonly RegExp[] = []) {
  return () => {
    const group = new Group();
    new TestScheduler(() => undefined).run(() => {
      tell(group);
      timer(1000 * group.seconds - 1).subscribe(() => group.end$.next());
    });
    for (const check of group.checks) check();
    expect(group.warnings.sort()).toEqual(
      warnings.map((each): unknown => expect.stringMatching(each)),
    );
    expect(group.relay$.observed).toBe(false);
  };
}
