/**
 * The lock as marble diagrams. A grant lasts nine frames, a renewal is due every three, and an
 * answer takes one.
 *
 *     t the token, # the lock was lost
 */
import type { Observable } from 'rxjs';
import {
  asyncScheduler,
  concat,
  firstValueFrom,
  ignoreElements,
  map,
  merge,
  mergeMap,
  NEVER,
  of,
  Subject,
  takeUntil,
  throwError,
  timer,
} from 'rxjs';
import type { Context } from 'rxjs-marbles';
import { describe, expect, it } from 'vitest';
import { ConfigError } from '../../../lib/config.js';
import type {
  HeldLock,
  LockCommand,
  LockResult,
  Locks,
} from '../../../adapters/node/recipes/locks.js';
import { lock, LockLost, locks, whileLocked } from '../../../adapters/node/recipes/locks.js';
import type { ReplicaPart } from '../../../adapters/node/recipes/slices.js';
import { selectFrom } from '../../../adapters/node/reducer/select.js';
import { marbles } from '../../marbles.js';

const later = (result$: Observable<LockResult>, frames = 1): Observable<LockResult> =>
  concat(timer(frames).pipe(ignoreElements()), result$);

/** An answer to `acquire`: a token, null when another owner has the lock, a failure or a delay. */
type Answer = LockResult | 'refused' | 'silent' | { readonly late: number };

/** Another owner has the lock, for nine frames after each renewal. */
const held: HeldLock = { owner: 'b', token: 7, renewed: 7, forMs: 9 };
const holders = { x: held, z: { ...held, renewed: 8 }, y: undefined };

/** A replica that gives these answers in order, and the last one from then on. */
function replicaThatAnswers(
  answers: readonly Answer[],
  holder$: Observable<HeldLock | undefined>,
  { releaseFrames = 0, now = () => asyncScheduler.now() } = {},
) {
  const rest = [...answers];
  const sent: string[] = [];
  const answerTo = (command: LockCommand): Observable<LockResult> => {
    if (command.type === 'release') {
      const token$ = of(command.token);
      return releaseFrames === 0 ? token$ : later(token$, releaseFrames);
    }
    const answer = rest.length > 1 ? rest.shift() : rest[0];
    if (answer === 'silent') return NEVER;
    if (answer === 'refused') return later(throwError(() => new Error('no leader')));
    if (typeof answer === 'object' && answer !== null) return later(of(answer.late), 4);
    return later(of(answer ?? null));
  };
  const schedule: typeof asyncScheduler.schedule = (work, delay, state) =>
    asyncScheduler.schedule(work, delay, state);
  const r = {
    id: 'a',
    status$: new Subject(),
    scheduler: { now, schedule },
    state: {},
    select: selectFrom(holder$.pipe(map((printer) => (printer ? { printer } : {})))),
    dispatch: (command: LockCommand) => {
      if (command.name.startsWith('rxraft:waiting:')) return NEVER;
      const expired = command.type === 'acquire' ? command.expired || '' : '';
      sent.push(`${asyncScheduler.now()} ${command.type} ${expired}`.trim());
      return answerTo(command);
    },
  } as unknown as ReplicaPart<Locks, LockCommand, LockResult>;
  return { r, sent };
}

/** Checks the diagram of a lock, and returns the commands it has sent, with their frames. */
function draw(
  answers: readonly Answer[],
  diagram: {
    readonly holder: string;
    readonly until: string;
    readonly lock: string;
    /** The process is suspended at this frame: from then on its clock is 1,000 frames later. */
    readonly suspendedAt?: number;
  },
): readonly string[] {
  let sent: readonly string[] = [];
  marbles((m: Context) => {
    const { suspendedAt = Infinity } = diagram;
    const now = (): number => {
      const at = asyncScheduler.now();
      return at < suspendedAt ? at : at + 1000;
    };
    const replica = replicaThatAnswers(answers, m.cold(diagram.holder, holders), { now });
    ({ sent } = replica);
    const held$ = lock(replica.r, 'printer', { leaseMs: 9 });
    const lost = new LockLost('printer');
    m.expect(held$, diagram.until).toBeObservable(diagram.lock, { t: 12 }, lost);
  })();
  return sent;
}

/** Subscribes twice as the same owner: until frame `end`, and from frame `begin` on. */
function drawTwo(
  answers: readonly Answer[],
  diagram: { end: number; begin: number; until: string; lock: string; releaseFrames?: number },
): readonly string[] {
  const { end, begin, until, releaseFrames = 0 } = diagram;
  const { r, sent } = replicaThatAnswers(answers, of(undefined), { releaseFrames });
  marbles((m: Context) => {
    const held$ = lock(r, 'printer', { owner: 'a', leaseMs: 9 });
    const first$ = held$.pipe(takeUntil(timer(end)));
    const both$ = merge(first$, timer(begin).pipe(mergeMap(() => held$)));
    m.expect(both$, until).toBeObservable(diagram.lock, { t: 12, u: 15 });
  })();
  return sent;
}

describe('a lock', () => {
  it('is acquired, renewed and released', () => {
    const sent = draw([12], {
      holder: 'y--------',
      until: ' ^--------!',
      lock: '  -t--------',
    });
    expect(sent).toEqual(['0 acquire', '4 acquire', '7 acquire', '9 release']);
  });

  it('is requested when its holder releases it', () => {
    const sent = draw([12], {
      holder: 'x----y---',
      until: ' ^-------!',
      lock: '  ------t--',
    });
    expect(sent).toEqual(['5 acquire', '8 release']);
  });

  it('is taken from a holder that has not renewed it for its time, by the clock of this node', () => {
    const sent = draw([12], {
      holder: 'x--z------------',
      until: ' ^--------------!',
      lock: '  -------------t--',
    });
    expect(sent).toEqual(['12 acquire 8', '15 release']);
  });

  it.each(['refused', 'silent'] as const)(
    'is lost when renewals are not answered in time: %s',
    (answer) => {
      const sent = draw([12, answer], {
        holder: 'y-----------',
        until: ' ^-----------!',
        lock: '  -t-------#',
      });
      expect(sent[0]).toBe('0 acquire');
      expect(sent.at(-1)).toBe('9 release');
    },
  );

  it.each([
    ['another owner has it', null],
    ['a renewal returns a new token', 15],
  ])('is lost at once when %s', (_, answer) => {
    const sent = draw([12, answer], {
      holder: 'y--------',
      until: ' ^--------!',
      lock: '  -t---#',
    });
    expect(sent).toEqual(['0 acquire', '4 acquire', '5 release']);
  });

  it('is not renewed after it expired while its holder was suspended', () => {
    const sent = draw([12], {
      holder: 'y--------',
      until: ' ^--------!',
      lock: '  -t--#',
      suspendedAt: 2,
    });
    expect(sent).toEqual(['0 acquire', '4 release']);
  });

  it.each([12, 11])('is requested again if the token %i arrives after its lease', (late) => {
    const sent = draw([late, 12], {
      holder: 'y--------',
      until: ' ^-----!',
      lock: '  ----t--',
      suspendedAt: 1,
    });
    expect(sent).toEqual(['0 acquire', '3 acquire', '6 release']);
  });

  it('is requested again after an error', () => {
    const sent = draw(['refused', 12], {
      holder: 'y--------',
      until: ' ^-----!',
      lock: '  ----t--',
    });
    expect(sent).toEqual(['0 acquire', '3 acquire', '6 release']);
  });

  it('is released when it is granted after the subscription has ended', () => {
    const sent = draw([{ late: 12 }], {
      holder: 'y--------',
      until: ' ^--!',
      lock: '  --------',
    });
    expect(sent).toEqual(['0 acquire', '4 release']);
  });

  it('is released when it is granted anew after the subscription has ended', () => {
    const sent = draw([12, { late: 15 }], {
      holder: 'y--------',
      until: ' ^-----!',
      lock: '  -t-----',
    });
    expect(sent).toEqual(['0 acquire', '4 acquire', '6 release', '8 release']);
  });

  it('is not released by an earlier subscription of the same owner', () => {
    const diagram = { end: 1, begin: 2, until: '^-----!', lock: '---t---' };
    expect(drawTwo([{ late: 12 }, 12], diagram)).toEqual(['0 acquire', '2 acquire', '6 release']);
  });

  it('is acquired again only after the release under way has ended', () => {
    const diagram = { end: 2, begin: 3, until: '^-------!', lock: '-t-----u-', releaseFrames: 4 };
    const sent = ['0 acquire', '2 release', '6 acquire', '8 release'];
    expect(drawTwo([12, 15], diagram)).toEqual(sent);
  });

  it('is released by the last subscription of the same owner', () => {
    const diagram = { end: 3, begin: 1, until: '^---!', lock: '-tt--' };
    expect(drawTwo([12], diagram)).toEqual(['0 acquire', '1 acquire', '4 release']);
  });

  it('is refused for an invalid time', () => {
    const { r } = replicaThatAnswers([12], NEVER);
    for (const leaseMs of [0, 2 ** 31, NaN]) {
      expect(() => lock(r, 'printer', { leaseMs })).toThrow(ConfigError);
    }
  });
});

describe('the waiters of one node', () => {
  const ticket = (owner: string): string => `rxraft:waiting:printer\n"${owner}"`;

  /** Each waits from its frame on. No request gets an answer. Returns all but those for tickets. */
  function wait(state: Locks, starts: Readonly<Record<string, number>>): readonly string[] {
    const sent: string[] = [];
    const dispatch = (command: LockCommand): Observable<never> => {
      const subject = command.type === 'release' ? command.name.at(-2) : command.owner;
      if (command.type === 'release' || command.name === 'printer') {
        sent.push(`${asyncScheduler.now()} ${command.type} ${subject}`);
      }
      return NEVER;
    };
    const select = selectFrom(concat(of(state), NEVER));
    const r = { ...replicaThatAnswers([], NEVER).r, select, dispatch } as never;
    marbles((m: Context) => {
      const all = Object.entries(starts).map(([owner, frame]) =>
        timer(frame).pipe(mergeMap(() => lock(r, 'printer', { owner, leaseMs: 9 }))),
      );
      m.expect(merge(...all), '^ 30ms !').toBeObservable('-');
    })();
    return sent;
  }

  it('remove an unused ticket with one command', () => {
    expect(wait({ [ticket('z')]: held }, { c: 0, d: 0, e: 2 })).toEqual(['9 release z']);
  });

  it('remove the ticket of one of them only if another waits behind it', () => {
    const state = { [ticket('c')]: held };
    expect(wait(state, { c: 0 })).toEqual(['0 acquire c']);
    expect(wait(state, { c: 0, d: 0 })).toEqual(['0 acquire c', '9 release c']);
  });

  it('measure a lease from when the first of them saw it', () => {
    expect(wait({ printer: held }, { c: 1, d: 5 })).toEqual(['10 acquire c', '10 acquire d']);
  });
});

describe('the reducer', () => {
  const acquire = { type: 'acquire', name: 'printer', owner: 'a', forMs: 9 } as const;
  const at = (index: number) => ({ term: 1, index, offset: 0 });
  const taken = locks.reducer({}, acquire, at(1)).state;

  it('keeps its lease when an older renewal is applied later', () => {
    const later = locks.reducer(taken, acquire, at(2));
    expect(later.state['printer']).toEqual({ owner: 'a', token: 4096, renewed: 8192, forMs: 9 });
  });

  it('keeps the order of the names, in a plain object', () => {
    const at = { term: 1, index: 1, offset: 0 };
    const before: Locks = { b: held, 7: held, a: held, printer: { ...held, owner: 'a' }, c: held };
    const renewed = locks.reducer(before, acquire, at).state;
    const { state } = locks.reducer(renewed, { type: 'release', name: 'a', token: 7 }, at);
    expect(Object.keys(state)).toEqual(['7', 'b', 'printer', 'c']);
    expect([renewed, state].map(Object.getPrototypeOf)).toEqual([
      Object.prototype,
      Object.prototype,
    ]);
  });

  it('gives a lock to another owner only when its last renewal has expired', () => {
    const renewed = locks.reducer(taken, acquire, at(2)).state;
    const take = (expired: number) =>
      locks.reducer(renewed, { ...acquire, owner: 'b', expired }, at(3)).result;
    expect([0, 4096, 8192].map(take)).toEqual([null, null, 3 * 4096]);
  });
});

describe('work under a lock', () => {
  /** The lock has the tokens 12 and 15, and is lost at frame 5 in between. */
  const answers = [12, null, 15];

  it('is cancelled when the lock is lost, and starts again when this node has it again', () => {
    const signals: AbortSignal[] = [];
    marbles((m) => {
      const { r } = replicaThatAnswers(answers, of(undefined));
      const locked$ = whileLocked(
        r,
        'printer',
        ({ token, signal }) => {
          signals.push(signal);
          return token === 12 ? m.cold('w-w---w') : m.cold('--v|');
        },
        { leaseMs: 9 },
      );
      m.expect(locked$).toBeObservable('-w-w----v|');
    })();
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
  });

  it('releases the lock when it fails or ends', () => {
    const { r, sent } = replicaThatAnswers([12], of(undefined));
    marbles((m) => {
      const locked$ = whileLocked(r, 'printer', () => m.cold('--#'), { leaseMs: 9 });
      m.expect(locked$).toBeObservable('---#');
      const other$ = whileLocked(r, 'copier', () => m.cold('-x|'), { leaseMs: 9 });
      m.expect(other$).toBeObservable('--x|');
    })();
    expect(sent).toEqual(['0 acquire', '0 acquire', '3 release', '3 release']);
  });

  it('can be an async function, and receives the token', async () => {
    const { r } = replicaThatAnswers([12], of(undefined));
    const token$ = whileLocked(r, 'printer', async ({ token }) => token);
    expect(await firstValueFrom(token$)).toBe(12);
  });
});
