/** When a login runs again, and what its page may do meanwhile. Each run takes 2 ms. */
import { asyncScheduler, map, tap } from 'rxjs';
import { expect, it } from 'vitest';
import { liveLogin, runPacer } from '../../../adapters/data/app/live/live-login.js';
import type { LoginRun } from '../../../adapters/data/app/live/login-run.js';
import { serverFor } from '../../../adapters/data/app/model/users.js';
import { marbles } from '../../marbles.js';

interface Story {
  changes?: string;
  uses?: string;
  /** The user of each run. A dash is a refusal. */
  users: string;
  /** A user, or Held, Passed, Disconnected, Try again, Unauthenticated. */
  events: string;
  run?: Partial<LoginRun>;
  isImplicit?: true;
}

const ends: Record<number, string> = { 4000: 'D', 1013: 'T', 4401: 'U' };
const renewable = { until: 100_000, isRenewing: true };

const stories: Record<string, Story> = {
  'holds the page at a change, and lets it go on with an equal user': {
    changes: '-----c',
    events: ' --a--H-a',
    users: 'aa',
  },
  'reconnects the page for another user': {
    changes: '-----c',
    events: ' --a--H-(D|)',
    users: 'ab',
  },
  'leaves a refusal to the next connection, which may have another cookie': {
    changes: '-----c',
    events: ' --a--H-(D|)',
    users: 'a-',
  },
  'refuses a new connection': { events: '--(U|)', users: '-' },
  'lets a replaced session try again': { events: '--(T|)', users: '-', run: { isReplaced: true } },
  'never serves a result that changed during its run': {
    changes: '-c',
    events: ' ----b',
    users: 'ab',
  },
  'keeps holding through a second change': {
    changes: '-----cc',
    events: ' --a--H-P 19ms H-(D|)',
    users: 'aab',
  },
  'lets earlier frames pass while the records keep changing': {
    changes: '-c-c 21ms c',
    events: ' ----P 19ms H-P 19ms H-a',
    users: 'aaaa',
  },
  'follows an implicit read': {
    changes: '-----c',
    events: ' --a--H-a',
    users: 'aa',
    isImplicit: true,
  },
  'follows an implicit read of a run that writes': {
    changes: '-----c',
    events: ' --a--H-a',
    users: 'aa',
    isImplicit: true,
    run: { commands: [Promise.resolve()] },
  },
  'lets a run with forLogin change its other reads': {
    changes: '-c---c',
    events: ' --a',
    users: 'a',
    isImplicit: true,
    run: { commands: [Promise.resolve()], hasNamedReads: true },
  },
  'ends an unused page at the expiry': {
    events: '--a 3599997ms H-(D|)',
    users: 'a-',
    run: { until: 3_600_000 },
  },
  'reconnects for a renewal after the first use beyond a fifth of the time': {
    uses: '  10s u 19999ms u',
    events: '--a 30997ms H-(D|)',
    users: 'aa',
    run: renewable,
  },
  'keeps a due renewal through a change': {
    uses: '   30s u',
    changes: '30s ---c',
    events: ' --a 30s H-(D|)',
    users: 'aa',
    run: renewable,
  },
  'stays connected if the session can not be renewed': {
    uses: '  30s u 2s u',
    events: '--a 30997ms H-a 68997ms H-(D|)',
    users: 'aa-',
    run: { until: 100_000 },
  },
};

it.each(Object.entries(stories))('%s', (_, story) => {
  const runs: LoginRun[] = [];
  marbles((m) => {
    const changes$ = m.hot<undefined>(story.changes ?? '-');
    const events$ = liveLogin({
      authenticate: (run) => {
        const user = story.users[runs.push(Object.assign(run, story.run)) - 1];
        run.follow(changes$, !story.isImplicit);
        const caller$ = m.cold('--(u|)', { u: user === '-' ? null : serverFor(user) });
        return caller$.pipe(tap(() => (run.isRunning = false)));
      },
      used$: m.hot(story.uses ?? '-'),
      mayRun$: runPacer(asyncScheduler),
      warnOnce: (_subject, text) => expect.unreachable(text),
      scheduler: asyncScheduler,
      now: () => asyncScheduler.now(),
    });
    const letters$ = events$.pipe(
      map((event) => {
        if (event.type === 'ended') return ends[event.code];
        if (event.type === 'passed') return 'P';
        return event.type === 'held' ? 'H' : event.caller.user;
      }),
    );
    m.expect(letters$, '100m !').toBeObservable(story.events);
  })();
  expect(runs.map(({ watching }) => watching.closed)).toEqual(Array(story.users.length).fill(true));
});

it(
  'starts the runs of many logins in groups of eight',
  marbles((m) => {
    const mayRun$ = runPacer(asyncScheduler);
    const starts = [...Array<string>(8).fill('r'), ...Array<string>(8).fill('-r'), '--r'];
    for (const start of starts) m.expect(mayRun$).toBeObservable(start, { r: undefined });
  }),
);
