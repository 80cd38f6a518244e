/** Both ends of the feed. A digit is the command at that log index, and a letter is a marker. */
import { concat, defer, map, of, type Observable } from 'rxjs';
import { TestScheduler, type RunHelpers } from 'rxjs/testing';
import type { AppliedEvent } from 'rxraft/state-machine';
import { expect, it } from 'vitest';
import { followFeed, serveFeed, type Bookmark, type Frame } from './feed.js';
import { initialState, reducerOf, type Command, type State } from './model.js';

const diagram = (draw: (helpers: RunHelpers) => void): void =>
  new TestScheduler((actual, expected) => expect(actual).toEqual(expected)).run(draw);

type Applied = AppliedEvent<State, Command, unknown>;

/** The marker A has no command, B has the command 1, C has 1 and 2, and so on. */
const markers = 'ABCDEFGHIJ';

function eventOf(marble: string): Applied {
  const index = markers.indexOf(marble);
  if (index >= 0) {
    return { at: { term: 1, index, offset: 4095 }, isSnapshot: true, state: initialState };
  }
  const at = { term: 1, index: Number(marble), offset: 0 };
  return { at, command: { type: 'post', text: marble }, result: null };
}

/** As that of a state machine, it begins with a marker of what has been applied. */
function appliedOf(marble$: Observable<string>): Observable<Applied> {
  let marker: string | undefined;
  marble$.subscribe((marble) => (marker = markers[eventOf(marble).at.index]));
  return defer(() => (marker ? concat(of(marker), marble$) : marble$)).pipe(map(eventOf));
}

function marbleOf(frame: Frame): string | undefined {
  if (!('cursor' in frame)) return 'h';
  const index = Math.floor(frame.cursor / 4096);
  return 'state' in frame ? markers[index] : String(index);
}

const after = (index: number, cluster = 'new'): Bookmark => ({ cluster, cursor: index * 4096 });

it.each([
  // The node keeps two commands, and the client connects at the ^.
  ['a new client', null, 'A-1-2-3-^----4-', '--------D----4-'],
  ['a client that lacks kept commands', after(1), 'A-1-2-3-^----4-', '--------(23)-4-'],
  ['a client that lacks nothing', after(3), 'A-1-2-3-^----4-', '-------------4-'],
  ['a client whose cursor is too old', after(1), 'A-1-2-3-4-^--5-', '----------E--5-'],
  ['a client that is ahead of the node', after(3), 'A-1-^-2-3-4-5-', '----------4-5-'],
  ['a client of a node that still starts', after(2), '^-B-2-3-', '------3-'],
  ['a client that a snapshot has passed', after(1), 'A-1-E-5-^--6-', '--------F--6-'],
  ['a client that a snapshot passes', after(1), 'A-1-^-2-F-6-', '------2-F-6-'],
  ['a client that is ahead of a snapshot', after(5), 'A-1-^-E-5-6-', '----------6-'],
  ['a client of the cluster before a restore', after(3, 'old'), 'A-1-2-^-3-4-', '------C-3-4-'],
  ['a client whose cursor is no number', after(NaN), 'A-1-^-2-', '----B-2-'],
])('%s gets each command once, or a marker', (_, bookmark, applied, expected) =>
  diagram(({ hot, expectObservable }) => {
    const feedAfter = serveFeed('new', appliedOf(hot(applied.replace('^', '-'))), 2);
    const connection = applied.replace(/[^^]/g, '-');
    expectObservable(feedAfter(bookmark).pipe(map(marbleOf)), connection).toBe(expected);
  }),
);

/** The frames of a connection. h: a heartbeat, which names the nodes a and b. */
const frames: Record<string, Frame> = {
  h: { node: 'a', url: 'a', members: ['a', 'b'] },
  A: { cluster: 'new', cursor: 4095, state: initialState },
  1: { ...after(1), command: { type: 'post', text: '1' } },
  2: { ...after(2), command: { type: 'post', text: '2' } },
};

it.each([
  ['fails', '#', '250ms'],
  ['closes the connection', '|', '250ms'],
  ['falls silent', '-', '3249ms'],
])('a client whose node %s resumes on another, which is behind', (_, end, pause) =>
  diagram(({ hot, cold, expectObservable }) => {
    const a = `       Ah12${end}`;
    const b = `       A--- ${pause} -1-2-3-4`;
    const expected = `Ah12 ${pause} -----3-4`;
    const life = `    ^--- ${pause} --------!`;

    const feedOfB = serveFeed('new', appliedOf(hot(b)));
    const frame$ = followFeed(['a'], (url, bookmark) =>
      url === 'a' ? cold(a, frames) : feedOfB(bookmark),
    );
    expectObservable(frame$.pipe(map(marbleOf)), life).toBe(expected);
  }),
);

it('release 1 throws at the command that release 2 adds', () => {
  const { state } = reducerOf(1)(initialState, { type: 'post', text: 'Hello' });
  expect(reducerOf(2)(state, { type: 'clear' }).state).toEqual({ count: 1, latest: [] });
  expect(() => reducerOf(1)(state, { type: 'clear' })).toThrow('does not know the command clear');
});
