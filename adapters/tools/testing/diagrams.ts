/** Tests with marble diagrams, whose errors show the expected and the actual diagram. */
import type { Observable, ObservableNotification, SchedulerLike, Subscription } from 'rxjs';
import { asyncScheduler, materialize } from 'rxjs';
import type { RunHelpers } from 'rxjs/testing';
import { TestScheduler } from 'rxjs/testing';
import { diagramWarnings } from '../../clock/internal.js';
import { isPromise, tagOf } from '../../codec/internal.js';
import { same, show } from './check.js';
import { asEmitted, Expectations } from './expectations.js';

/** What a stream emits in a frame, as the TestScheduler of RxJS records it. */
interface Frame {
  readonly frame: number;
  readonly notification: ObservableNotification<unknown>;
}

/**
 * Returns a function that runs the test in virtual time. It fails if the test is async or returns a
 * promise, and if an `expectObservable` or `expectSubscriptions` gets no `toBe`, or two. If a
 * stream is not as expected, the error shows both diagrams:
 *
 *     the stream differs from its diagram
 *     expected  --a|
 *     actual    -a|
 *
 * Rules of a diagram, which also hold in `marbles` of rxjs-marbles and in `TestScheduler.run`:
 *
 * - `clock()`, `turnScheduler`, the channels and `customReplica` use virtual time without any
 *   option. Start a `customReplica` within the diagram, because it keeps the kind of time in which
 *   it was started. Real sockets and disks don't answer, and their clients keep real time.
 * - No promise settles. If a task, the work of a recipe, or the option `store` gives a promise, a
 *   warning names it, and so does the error of a failed `diagram`. Promises within your own streams
 *   get no warning.
 * - Nodes run for 75 virtual seconds after the last event of the test. A stream that goes on
 *   longer, such as an `interval`, fails with a RangeError: end its subscription with `!`. Timers
 *   that still repeat after four virtual hours fail in the same way.
 * - A virtual hour takes several real seconds, so raise the timeout of your runner for one.
 * - rxraft recognises a diagram by the difference between `Date.now()` and the time of RxJS. If
 *   your test fakes `Date` with a time near 0, pass `scheduler: asyncScheduler`.
 *
 * `diagram` compares values by their content, and plain data as it was when it was emitted. It
 * compares Maps and Sets in their order, and instances by their class, fields and getters. An error
 * needs the name, the message and each field of the expected one, such as `outcome` or `code`.
 * Functions, promises and instances that show nothing of their content must be identical.
 *
 * @example
 * ```ts
 * import { delay } from 'rxjs';
 * import { diagram } from 'rxraft/testing';
 * import { it } from 'vitest';
 *
 * it('waits', diagram(({ cold, expectObservable }) => {
 *   expectObservable(cold('a|').pipe(delay(1))).toBe('-(a|)');
 * }));
 * ```
 */
export function diagram<Returned>(
  test: (
    helpers: RunHelpers,
  ) => Returned & (Returned extends PromiseLike<unknown> ? never : unknown),
): () => void {
  const run = (): void => {
    if (/Async|Generator/.test(tagOf(test))) throw new TypeError(notSynchronous);
    const expectations = new Expectations();
    try {
      new TestScheduler(compareDiagrams).run((helpers) => {
        const returned: unknown = test(expectations.watch(helpers));
        if (!isPromise(returned)) return;
        returned.then(undefined, () => undefined);
        throw new TypeError(notSynchronous);
      });
    } finally {
      expectations.end();
    }
    expectations.requireAsserted();
  };
  // A test runner awaits what a test returns, so `it(title, () => diagram(…))` fails.
  const then = (): never => {
    throw new TypeError(
      'the diagram has not run: write it(title, diagram(…)), or call diagram(…)()',
    );
  };
  return Object.defineProperty(run, 'then', { value: then });
}

const notSynchronous =
  'the test of a diagram must be synchronous and return no promise, because the diagram ends at ' +
  'the first await. Use dispatch$ or "void node.dispatch(…)", or use record with fake timers';

/**
 * Throws an Error with both diagrams if the streams differ. For a TestScheduler of your own, and
 * for the option `assertDeepEqual` of rxjs-marbles.
 */
export function compareDiagrams(actual: unknown, expected: unknown): void {
  if (same(actual, expected)) return;
  if (!isDiagram(actual) || !isDiagram(expected)) {
    throw new Error(`expected ${show(expected)}\nactual   ${show(actual)}`);
  }
  const legend = new Legend([...expected, ...actual]);
  const [first = '', second = ''] = draw([expected, actual], legend);
  const lines = [`expected  ${first}`, `actual    ${second}`, ...legend.lines];
  lines.push(...(diagramWarnings() ?? []));
  throw new Error(`the stream differs from its diagram\n${lines.join('\n')}`);
}

export interface Recording extends Pick<Subscription, 'unsubscribe'> {
  /**
   * Throws an Error with both diagrams unless the stream has emitted this, a frame per millisecond.
   * The notation is that of `TestScheduler.run`, with times such as `400ms`.
   */
  toBe(marbles: string, values?: Readonly<Record<string, unknown>>, error?: unknown): void;
}

/**
 * Subscribes, and records what the stream emits. For fake timers, where promises settle as well:
 *
 *     vi.useFakeTimers();
 *     const { node } = new ReplicaCluster({ reducer, initialState: 0 });
 *     const leads = record(node('a').isLeader$);
 *     await vi.advanceTimersByTimeAsync(1000);
 *     leads.toBe('f 399ms t', { f: false, t: true });
 */
export function record(
  stream$: Observable<unknown>,
  scheduler: SchedulerLike = asyncScheduler,
): Recording {
  const begin = scheduler.now();
  const frames: Frame[] = [];
  const recording = asEmitted(stream$)
    .pipe(materialize())
    .subscribe((notification) => {
      frames.push({ frame: scheduler.now() - begin, notification });
    });
  return {
    unsubscribe: () => recording.unsubscribe(),
    toBe: (marbles, values, error) => {
      // Only within `run` a frame is a millisecond.
      new TestScheduler(compareDiagrams).run(() => {
        const expected = TestScheduler.parseMarbles(marbles, values, error, false, true);
        compareDiagrams(frames.map(withAllFields), expected.map(withAllFields));
      });
    },
  };
}

/** Notifications of `materialize` lack the fields that those of a diagram have as undefined. */
function withAllFields({ frame, notification }: Frame): Frame {
  const { kind } = notification;
  const { value, error } = notification as { readonly value?: unknown; readonly error?: unknown };
  return { frame, notification: { kind, value, error } };
}

function isDiagram(value: unknown): value is readonly Frame[] {
  const isFrame = (each: unknown): boolean =>
    typeof each === 'object' && each !== null && 'notification' in each;
  return Array.isArray(value) && value.every(isFrame);
}

const isLetter = (value: unknown): value is string =>
  typeof value === 'string' && /^[a-z]$/i.test(value);

/** The letters of values in diagrams. Texts of one letter stand for themselves. */
class Legend {
  private readonly marbles: { readonly letter: string; readonly value: unknown }[] = [];
  private readonly free: string[];

  constructor(frames: readonly Frame[]) {
    const texts = frames.map(({ notification }) => contentOf(notification)).filter(isLetter);
    this.free = Array.from('abcdefghijklmnopqrstuvwxyz').filter(
      (letter) => !texts.includes(letter),
    );
  }

  letterOf(notification: Frame['notification']): string {
    const { kind } = notification;
    const value = contentOf(notification);
    if (kind === 'C') return '|';
    if (kind === 'N' && isLetter(value)) return value;
    const known = this.marbles.find(
      (each) =>
        (each.letter === '#') === (kind === 'E') &&
        same(each.value, value) &&
        same(value, each.value),
    );
    if (known !== undefined) return known.letter;
    const letter = kind === 'E' ? '#' : (this.free.shift() ?? '?');
    this.marbles.push({ letter, value });
    return letter;
  }

  get lines(): readonly string[] {
    return this.marbles.map(({ letter, value }) => `${letter}: ${show(value)}`);
  }
}

/** The value or the error. */
function contentOf(notification: Frame['notification']): unknown {
  if (notification.kind === 'C') return undefined;
  return notification.kind === 'E' ? notification.error : notification.value;
}

/** More frames without marbles are shown as one time. */
const longestGap = 12;

/** Each diagram as text. Marbles of the same frame are in the same column. */
function draw(diagrams: readonly (readonly Frame[])[], legend: Legend): readonly string[] {
  const times = new Set(diagrams.flat().map(({ frame }) => frame));
  let lines = diagrams.map(() => '');
  let [column, end] = [0, 0];
  for (const time of [...times].sort((a, b) => a - b)) {
    // As in the notation, a group takes a frame for each character.
    const width = Math.max(column, ...lines.map(({ length }) => length));
    const gap = time - end - (width - column);
    if (gap > longestGap) lines = lines.map((line) => `${line.padEnd(width, '-')} ${gap}ms `);
    column = gap > longestGap ? (lines[0]?.length ?? 0) : column + time - end;
    end = time;
    lines = lines.map((line, at) => {
      const now = (diagrams[at] ?? []).filter(({ frame }) => frame === time);
      const text = now.map(({ notification }) => legend.letterOf(notification)).join('');
      if (text === '') return line;
      return line.padEnd(column, '-') + (text.length > 1 ? `(${text})` : text);
    });
  }
  return lines;
}
