/** Work on the leader, in virtual time: three replicas, whose first one asks for votes first. */
import { map, NEVER, of, startWith } from 'rxjs';
import type { Observable } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { whileLeader } from '../../../adapters/node/recipes/while-leader.js';
import type { ReplicaStatus } from '../../../adapters/node/replica/status.js';
import { ReplicaCluster } from '../../../adapters/tools/testing/replica-cluster.js';
import { marbles } from '../../marbles.js';

const timing = { electionTimeoutMs: { minimum: 4, jitter: 8 }, heartbeatMs: 2 };
const add = (sum: number, by: number) => ({ state: sum + by, result: sum + by });

describe('whileLeader', () => {
  it(
    'runs the work during each leadership, with its term',
    marbles((m) => {
      const status = (role: string, term: number) => ({ role, term }) as ReplicaStatus;
      // A repeated status does not restart the work.
      const status$ = m.hot('f-l--l-f--m----', {
        f: status('follower', 1),
        l: status('leader', 2),
        m: status('leader', 7),
      });
      const work = ({ term }: { readonly term: number }) =>
        m.cold('a-b-c-d-e-f').pipe(map((each) => `${term}${each}`));
      const node = { status$, read: () => of(true), scheduler: m.scheduler };
      const led$ = whileLeader(node as unknown as Parameters<typeof whileLeader>[0], work);
      m.expect(led$, '^--------------!').toBeObservable('--a-b-c---g-h-i', {
        a: '2a',
        b: '2b',
        c: '2c',
        g: '7a',
        h: '7b',
        i: '7c',
      });
    }),
  );

  it(
    'starts when the new leader has all commands of the old one',
    marbles((m) => {
      const { node, cut$ } = new ReplicaCluster({ reducer: add, initialState: 0, ...timing });
      m.cold('----------s').subscribe(() => void node('a').dispatch(5));
      m.cold('-----------c', { c: ['a'] }).subscribe(cut$);
      const sum = (id: string): Observable<string> =>
        whileLeader(node(id), () => of(`${node(id).state}`));
      m.expect(sum('a'), '^-----------------------------!').toBeObservable('----0');
      m.expect(sum('b'), '^-----------------------------!').toBeObservable('------------------5');
    }),
  );

  it(
    'never runs on a node of priority 0, even if that has to lead',
    marbles((m) => {
      const { node } = new ReplicaCluster({
        reducer: add,
        initialState: 0,
        priority: 0,
        ...timing,
      });
      const roles: string[] = [];
      node('a').role$.subscribe((role) => roles.push(role));
      m.expect(
        whileLeader(node('a'), () => of('w')),
        '^ 60ms !',
      ).toBeObservable('');
      m.expect(node('a').isLeader$, '^ 60ms !').toBeObservable('f', { f: false });
      m.expect(m.cold('50ms x').pipe(map(() => roles.at(-1)))).toBeObservable('50ms l', {
        l: 'leader',
      });
    }),
  );

  it('aborts the signal of an async function when the leadership ends, not when it is done', () => {
    const aborted: boolean[] = [];
    marbles((m) => {
      const { node, cut$ } = new ReplicaCluster({ reducer: add, initialState: 0, ...timing });
      m.cold('--------c', { c: ['a'] }).subscribe(cut$);
      const signals: AbortSignal[] = [];
      const led$ = whileLeader(node('a'), ({ signal }) => {
        signals.push(signal);
        return NEVER.pipe(startWith('w'));
      });
      m.expect(led$, '^ 99ms !').toBeObservable('----w');
      m.scheduler.schedule(() => aborted.push(...signals.map((each) => each.aborted)), 90);
    })();
    expect(aborted).toEqual([true]);
  });
});
