/**
 * Marble diagrams of apps, in which one character stands for `frameMs`. Each line begins with its
 * marbles, so that the events of one time share a column. Node `a` leads from 400 ms on.
 *
 *     cut('-a---.', cluster);          cuts node a off, and heals the network
 *     ask('--x---', command.note);     calls the command with 'x', and passes its outcome on
 *     see('-----x', outcome$);         expects the value 'x' within the sixth frame
 *
 * In the diagrams of a failure, `20ms` stands for 20 frames.
 */
import type { Observable, ObservableInput } from 'rxjs';
import { catchError, from, ignoreElements, mergeMap, of, Subject, throwError } from 'rxjs';
import type { RunHelpers } from 'rxjs/testing';
import { TestScheduler } from 'rxjs/testing';
import { expect } from 'vitest';
import type { App, AppError } from '../../../adapters/data/app/index.js';
import type { AppCluster } from '../../../adapters/tools/index.js';
import { compareDiagrams } from '../../../adapters/tools/testing/diagrams.js';

type Cluster = Pick<AppCluster<App>, 'cut$' | 'ids'> & {
  readonly node: (id: string) => { readonly stop: () => Promise<void> };
  readonly start: (id: string, app?: App) => unknown;
};

interface Lines {
  /** Calls the function with each marble. If it returns a command, that must not fail. */
  readonly act: (marbles: string, action: (marble: string) => unknown) => void;
  /** Like `act`, but `outcome$` gets the values, or the code and outcome of the error. */
  readonly ask: (marbles: string, request: (marble: string) => ObservableInput<unknown>) => void;
  readonly outcome$: Observable<unknown>;
  /** A letter cuts that node off, and `.` heals the network. */
  readonly cut: (marbles: string, cluster: Cluster) => void;
  /** `!` stops these nodes, and `^` starts them, with another version of the app if given. */
  readonly run: (marbles: string, cluster: Cluster, ids?: string, app?: App) => void;
  /**
   * Expects these values and no others. A marble without an entry in `values` stands for itself,
   * and `.` for the empty text. The entry `#` is the code of the error. `^` and `!` give the
   * subscription, which otherwise lasts from the start to the end of the diagram.
   */
  readonly see: (marbles: string, source$: Observable<unknown>, values?: object) => void;
}

/** A diagram goes on this long after its last marble, so that it notices a repetition. */
const afterLastMs = 10_000;

export function timeline(frameMs: number, test: (lines: Lines) => void): () => void {
  type Events = readonly { readonly frame: number }[];
  const inFrames = (events: Events): Events =>
    events.map((event) => ({ ...event, frame: Math.floor(event.frame / frameMs) }));
  const compare = (actual: Events, expected: Events): void => {
    compareDiagrams(inFrames(actual), inFrames(expected));
    // Vitest fails a test in which it has counted no assertion.
    expect(actual).toHaveLength(expected.length);
  };
  return () => {
    const scheduler = new TestScheduler(compare);
    const lastUntil = (marbles: string): void => {
      const events = TestScheduler.parseMarbles(
        marbles.replace(/[!^]/g, 'x'),
        {},
        null,
        false,
        true,
      );
      scheduler.maxFrames = Math.max(
        scheduler.maxFrames,
        (events.at(-1)?.frame ?? 0) + afterLastMs,
      );
    };
    scheduler.run((helpers) => {
      // `run` restores both at its end.
      TestScheduler.frameTimeFactor = frameMs;
      scheduler.maxFrames = 0;
      test(linesOf(helpers, lastUntil));
    });
  };
}

function linesOf(
  { cold, expectObservable }: RunHelpers,
  lastUntil: (marbles: string) => void,
): Lines {
  const outcome$ = new Subject<unknown>();
  const act: Lines['act'] = (marbles, action) => {
    lastUntil(marbles);
    const done$ = cold(marbles).pipe(
      mergeMap((marble) => {
        const result = action(marble);
        return result instanceof Promise ? result : [];
      }),
    );
    expectObservable(done$.pipe(ignoreElements())).toBe('');
  };
  return {
    act,
    outcome$,
    ask: (marbles, request) =>
      act(marbles, (marble) =>
        from(request(marble))
          .pipe(catchError((error: unknown) => of(failureOf(error as AppError))))
          .subscribe((value) => outcome$.next(value)),
      ),
    cut: (marbles, { cut$ }) => act(marbles, (id) => cut$.next(id === '.' ? [] : [id])),
    run: (marbles, cluster, ids, app) =>
      act(marbles.replaceAll('^', '+').replaceAll('!', 'x'), (marble) => {
        for (const id of ids ?? cluster.ids) {
          if (marble === '+') cluster.start(id, app);
          else void cluster.node(id).stop();
        }
      }),
    see: (marbles, source$, values) => {
      lastUntil(marbles);
      const own = Object.fromEntries(Array.from(marbles, (marble) => [marble, marble]));
      const legend: Record<string, unknown> = { ...own, '.': '', ...values };
      // It keeps times, groups, `^` and `!`.
      const subscription = marbles.replace(
        /(\b\d+m?s )|[^ ()^!]/g,
        (_, time?: string) => time ?? '-',
      );
      const coded$ = source$.pipe(
        catchError((error: unknown) => throwError(() => new Error((error as AppError).code))),
      );
      expectObservable(coded$, subscription).toBe(
        marbles.replace(/[!^]/g, '-'),
        legend,
        new Error(String(legend['#'])),
      );
    },
  };
}

function failureOf({ code, outcome }: AppError): string {
  return `${code}: ${outcome}`;
}
