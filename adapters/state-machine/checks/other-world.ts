/**
 * Replaces the clocks and `Math.random` for one synchronous call of a reducer, and then puts them
 * back.
 */

/** Over a year, and no whole number of days, hours or seconds. */
const shiftMs = 34_567_891_234;

/** A loop may draw until it gets a new number, so only the first draws are fixed. */
const fixedDraws = 16;

let calls = 0;
let real = { now: Date.now, random: Math.random };
const countedNow = (): number => ((calls += 1), real.now.call(Date));
const countedRandom = (): number => ((calls += 1), real.random.call(Math));

/** Whether the last `counting` or `inOtherWorld` has seen a call. */
export function hasSeenCalls(): boolean {
  return calls > 0;
}

/** Notices `Date.now` and `Math.random`. It is cheap enough for each command. */
export function counting<A, B, T>(step: (a: A, b: B) => T, a: A, b: B): T {
  const { now } = Date;
  const { random } = Math;
  calls = 0;
  if (now === countedNow || random === countedRandom) return step(a, b);
  if (now !== real.now || random !== real.random) real = { now, random };
  // `Reflect.set` does not throw where the built-in objects are frozen.
  Reflect.set(Date, 'now', countedNow);
  Reflect.set(Math, 'random', countedRandom);
  try {
    return step(a, b);
  } finally {
    Reflect.set(Date, 'now', now);
    Reflect.set(Math, 'random', random);
  }
}

/** Within `step`, `counting` need not replace anything. */
export function whileCounting<T>(step: () => T): T {
  return counting(step, null, null);
}

/** `direction` 1: a later time, and the highest random numbers. -1: the opposite. */
export function inOtherWorld<T>(direction: 1 | -1, step: () => T): T {
  const [realDate, random] = [Date, Math.random.bind(Math)];
  const [dateNow, performanceNow] = [Date.now.bind(Date), performance.now.bind(performance)];
  calls = 0;
  let draws = 0;
  // Each call adds a millisecond, so that a measured time differs too.
  const shifted = (clock: () => number) => (): number =>
    clock() + direction * shiftMs + (calls += 1);
  const now = shifted(dateNow);
  const date: DateConstructor = new Proxy(realDate, {
    construct: (target, given, own) =>
      Reflect.construct(
        target,
        given.length > 0 ? given : [now()],
        own === date ? target : own,
      ) as Date,
    apply: () => String(new realDate(now())),
  });
  const undo = [
    replace(realDate, 'now', now),
    replace(globalThis, 'Date', date),
    replace(performance, 'now', shifted(performanceNow)),
    replace(Math, 'random', () => {
      calls += 1;
      draws += 1;
      return draws > fixedDraws ? random() : direction === 1 ? 1 - 2 ** -53 : 0;
    }),
  ];
  try {
    return step();
  } finally {
    for (const each of undo) each();
  }
}

/** Returns a function that undoes it. */
function replace(owner: object, name: string, value: unknown): () => void {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  // `performance.now` is inherited: an own property hides it.
  Reflect.defineProperty(owner, name, { value, configurable: true, writable: true });
  return () => {
    if (before === undefined) Reflect.deleteProperty(owner, name);
    else Reflect.defineProperty(owner, name, before);
  };
}
