/**
 * Scheduled jobs on replicas in virtual time. Node a leads from frame 4 on. The diagrams show the
 * numbers of the firings, and when their work runs.
 */
import type { Observable } from 'rxjs';
import { concat, EMPTY, from, map, merge, NEVER, of, startWith, throwError, timer } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { ConfigError } from '../../../lib/config.js';
import { observablePromise } from '../../../adapters/clock/virtual-time.js';
import type { JobOptions } from '../../../adapters/node/recipes/jobs.js';
import { jobs, runOnce } from '../../../adapters/node/recipes/jobs.js';
import { ReplicaCluster } from '../../../adapters/tools/testing/replica-cluster.js';
import { marbles } from '../../marbles.js';

const start = (ids: readonly string[]) =>
  new ReplicaCluster({
    ...jobs,
    ids,
    electionTimeoutMs: { minimum: 4, jitter: 8 },
    heartbeatMs: 2,
  });

const show = (firing: number): Observable<string> => of(`${firing}`);

describe('a job', () => {
  it(
    'runs once in the cluster for each firing',
    marbles((m) => {
      const { ids, node } = start(['a', 'b', 'c']);
      const firing$ = m.hot('     -----1--2--2--3--').pipe(map(Number));
      const run$ = merge(...ids.map((id) => runOnce(node(id), 'report', firing$, show)));
      m.expect(run$, '            ^---------------!').toBeObservable('-----1--2-----3--');
    }),
  );

  it('continues after runs that fail, and reports them', () => {
    const failures: unknown[] = [];
    const onError = (error: unknown, firing: number): void => void failures.push([error, firing]);
    const work = (firing: number): Observable<string> => {
      if (firing === 2) throw new Error('away');
      return firing === 3 ? throwError(() => new Error('broken')) : show(firing);
    };
    marbles((m) => {
      const firing$ = m.hot('     -----1--2--3--4--').pipe(map(Number));
      const run$ = runOnce(start(['a']).node('a'), 'report', firing$, work, { onError });
      m.expect(run$, '            ^---------------!').toBeObservable('-----1--------4--');
    })();
    expect(failures).toEqual([
      [new Error('away'), 2],
      [new Error('broken'), 3],
    ]);
  });

  it(
    'goes on after a claim that failed, and repeats the claim',
    marbles((m) => {
      const node = new ReplicaCluster({ ...jobs, ids: ['a'] }).node('a');
      let isFirst = true;
      const dispatch: typeof node.dispatch = (claim) => {
        const wasFirst = isFirst;
        isFirst = false;
        if (!wasFirst) return node.dispatch(claim);
        return observablePromise(throwError(() => new Error('no leader')));
      };
      const replica = Object.assign(Object.create(node) as typeof node, { dispatch });
      const firing$ = m.hot('500ms 1 99ms 2').pipe(map(Number));
      const run$ = runOnce(replica, 'report', firing$, show);
      m.expect(run$, '       ^ 1999ms !').toBeObservable('600ms 2 899ms 1');
    }),
  );

  it('repeats a failed run after 1, 2, 4 … seconds if it must run at least once', () => {
    const runs: number[] = [];
    marbles((m) => {
      const work = (): Observable<string> => {
        runs.push(m.scheduler.now());
        return runs.length < 4 ? throwError(() => new Error('away')) : of('done');
      };
      const firing$ = m.hot('500ms x', { x: 1 });
      const options: JobOptions = { atLeastOnce: true, onError: () => undefined };
      const { node } = new ReplicaCluster({ ...jobs, ids: ['a'] });
      const run$ = runOnce(node('a'), 'report', firing$, work, options);
      m.expect(run$, '^ 8999ms !').toBeObservable('7500ms d', { d: 'done' });
    })();
    expect(runs).toEqual([500, 1500, 3500, 7500]);
  });

  it.each([
    ['again if it must run at least once', true, '-----1--------------(12)'],
    ['no more otherwise', false, '                -----1--------------2---'],
  ])('that the lost leader has not ended runs %s', (_, atLeastOnce, diagram) =>
    marbles((m) => {
      const { node, cut$ } = start(['a', 'b', 'c']);
      m.cold('                    ------c', { c: ['a'] }).subscribe(cut$);
      const first$ = m.hot('      -----1------------------').pipe(map(Number));
      const second$ = m.hot('     --------------------2---').pipe(map(Number));
      const endless = (firing: number): Observable<string> => NEVER.pipe(startWith(`${firing}`));
      const run$ = merge(
        runOnce(node('a'), 'report', first$, endless, { atLeastOnce }),
        runOnce(node('b'), 'report', second$, show, { atLeastOnce }),
      );
      m.expect(run$, '            ^----------------------!').toBeObservable(diagram);
    })(),
  );

  it.each([
    [undefined, '-----1--(23456)--'],
    [2, '        -----1--(456)----'],
    [0, '        -----1--6--------'],
  ])('runs missed firings with the next one, up to the limit %s', (catchUp, diagram) =>
    marbles((m) => {
      const firing$ = m.hot('     -----1--6--------').pipe(map(Number));
      const options = catchUp === undefined ? {} : { catchUp };
      const run$ = runOnce(start(['a']).node('a'), 'report', firing$, show, options);
      m.expect(run$, '            ^---------------!').toBeObservable(diagram);
    })(),
  );

  it('runs after the clock that numbers the firings was an hour ahead', () => {
    const [now, ahead] = [29_000_000, 29_000_060];
    const due = Array.from({ length: 59 }, (_, at) => now + at);
    const ran: number[] = [];
    marbles((m) => {
      const firing$ = concat(timer(5).pipe(map(() => ahead)), from(due));
      const work = (firing: number): Observable<never> => {
        ran.push(firing);
        return EMPTY;
      };
      const run$ = runOnce(start(['a']).node('a'), 'report', firing$, work);
      m.expect(run$).toBeObservable('---------|');
    })();
    expect(ran).toEqual([ahead, ...due]);
  });

  it.each([-1, 101, NaN])('is refused for an invalid limit: %s', (catchUp) => {
    const r = {} as Parameters<typeof runOnce>[0];
    expect(() => runOnce(r, 'report', EMPTY, show, { catchUp })).toThrow(ConfigError);
  });
});
