/** Nodes run as long as their diagram needs them, or the diagram fails and names a limit. */
import {
  asyncScheduler,
  delay,
  ignoreElements,
  interval,
  last,
  mergeMap,
  mergeWith,
  NEVER,
  noop,
  of,
  startWith,
  take,
  timer,
} from 'rxjs';
import { configure } from 'rxjs-marbles';
import type { RunHelpers } from 'rxjs/testing';
import { TestScheduler } from 'rxjs/testing';
import { describe, expect, it } from 'vitest';
import { stopAfterDiagram } from '../../../adapters/clock/diagram-end.js';
import type { Packet } from '../../../adapters/network/memory-network.js';
import { locks, whileLeader, whileLocked } from '../../../adapters/node/recipes/index.js';
import { compareDiagrams, diagram } from '../../../adapters/tools/testing/diagrams.js';
import { ReplicaCluster } from '../../../adapters/tools/testing/replica-cluster.js';

type Test = (helpers: RunHelpers) => void;

const echo = {
  reducer: (_: string, text: string) => ({ state: text, result: text }),
  initialState: '',
};
const truth = { f: false, t: true };

it('a command is applied after an hour', () => {
  const test = diagram(({ expectObservable }) => {
    const { node } = new ReplicaCluster(echo);
    const result$ = timer(3_600_000).pipe(mergeMap(() => node('a').dispatch$('x')));
    expectObservable(result$).toBe('60m (x|)');
  });
  expect(test).not.toThrow();
});

it.each<[string, Test]>([
  [
    'a late marble',
    ({ cold, expectObservable }) => {
      const { node, cut$ } = new ReplicaCluster(echo);
      cold('3m a', { a: ['a'] }).subscribe(cut$);
      expectObservable(node('b').isLeader$).toBe('f', truth);
    },
  ],
  [
    'a timer that another one sets',
    ({ expectObservable }) => {
      const { node, cut$ } = new ReplicaCluster(echo);
      timer(60_000)
        .pipe(delay(200_000))
        .subscribe(() => cut$.next(['a']));
      expectObservable(node('b').isLeader$).toBe('f', truth);
    },
  ],
  [
    'the end of a lease',
    ({ cold, expectObservable }) => {
      const { node, cut$ } = new ReplicaCluster(locks);
      const work = (id: string) =>
        whileLocked(node(id), 'door', () => NEVER.pipe(startWith(id)), { leaseMs: 180_000 });
      cold('1s a', { a: ['a'] }).subscribe(cut$);
      expectObservable(work('a'), '^ 2s !').toBe('400ms a');
      expectObservable(work('b').pipe(take(1))).toBe('');
    },
  ],
])('a diagram fails if it leaves out the effect of %s', (_, test) => {
  expect(diagram(test)).toThrow('the stream differs');
});

describe.each([0, 30])('with links of %i ms, short timers near the end', (linkMs) => {
  it.each([75, 76, 80])('fail a false diagram after %i s', (seconds) => {
    const test = diagram(({ expectObservable }) => {
      let isCut = false;
      const link = (from: string) =>
        mergeMap((packet: Packet<Uint8Array, Uint8Array>) =>
          isCut && from === 'a' ? [] : linkMs ? of(packet).pipe(delay(linkMs)) : [packet],
        );
      const { node } = new ReplicaCluster({ ...echo, link });
      interval(1000)
        .pipe(take(seconds), last())
        .subscribe(() => (isCut = true));
      expectObservable(node('b').isLeader$).toBe('f', truth);
    });
    expect(test).toThrow(/the stream differs|limit is 1000 heartbeats/);
  });
});

describe('a true diagram without an end passes', () => {
  it.each([
    ['slow links', { link: () => delay<never>(100) }],
    ['slow links and disks', { link: () => delay<never>(30), writeMs: { a: 20, b: 20 } }],
    ['a fast clock', { heartbeatMs: 2 }],
    ['long election timeouts', { electionTimeoutMs: { minimum: 20_000, jitter: 20_000 } }],
  ])('with %s', (_, options: object) => {
    const test = diagram(({ expectObservable, flush }) => {
      const { node } = new ReplicaCluster({ ...echo, ...options });
      expectObservable(node('c').isLeader$).toBe('f', truth);
      flush();
    });
    expect(test).not.toThrow();
  });

  it('with a TestScheduler as the scheduler of nodes that have no leader', () => {
    const scheduler = new TestScheduler((actual, expected) => expect(actual).toEqual(expected));
    const { node, cut$ } = new ReplicaCluster({ ...echo, scheduler, ids: ['a', 'b'] });
    cut$.next(['a']);
    scheduler.run(({ expectObservable }) => expectObservable(node('a').isLeader$).toBe('f', truth));
  });

  it('with rxjs-marbles, two clusters and a node that is cut off', () => {
    const { marbles } = configure({ assertDeepEqual: compareDiagrams, frameworkMatcher: true });
    const test = marbles((m) => {
      for (const { node, cut$ } of [new ReplicaCluster(echo), new ReplicaCluster(echo)]) {
        m.cold('500ms c', { c: ['c'] }).subscribe(cut$);
        m.expect(node('a').isLeader$).toBeObservable('f 399ms t', truth);
      }
    });
    expect(test).not.toThrow();
  });
});

describe('the work of a recipe', () => {
  const silent = () => interval(1000).pipe(ignoreElements());

  it.each([[[]], [NEVER]])('fails an open expectation if its timers go on (%#)', (other$) => {
    const test = diagram(({ expectObservable }) => {
      const { node } = new ReplicaCluster(locks);
      expectObservable(whileLeader(node('a'), silent).pipe(mergeWith(other$))).toBe('-');
    });
    expect(test).toThrow('limit is 1000 heartbeats');
  });

  it('fails an open expectation if its timers go on under a lock', () => {
    const test = diagram(({ expectObservable }) => {
      const { node } = new ReplicaCluster(locks);
      expectObservable(whileLocked(node('a'), 'x', silent)).toBe('-');
    });
    expect(test).toThrow('limit is 1000 heartbeats');
  });

  it('passes a bounded expectation', () => {
    const test = diagram(({ expectObservable }) => {
      const { node } = new ReplicaCluster(locks);
      expectObservable(whileLocked(node('a'), 'x', silent), '^ 5s !').toBe('-');
    });
    expect(test).not.toThrow();
  });

  it.each([[[]], [['c']]])('needs no end without timers, with %j cut off', (cut) => {
    const test = diagram(({ expectObservable }) => {
      const { node, ids, cut$ } = new ReplicaCluster(locks);
      cut$.next(cut);
      for (const id of ids) expectObservable(whileLocked(node(id), 'x', () => NEVER)).toBe('-');
    });
    expect(test).not.toThrow();
  });
});

it('a cluster can be stopped after its diagram', async () => {
  const cluster = new TestScheduler(compareDiagrams).run(() => new ReplicaCluster(echo));
  await expect(cluster.stop()).resolves.toBeUndefined();
});

it.each<[string, Test, string]>([
  [
    'short timers outlast the nodes',
    () => {
      const { node } = new ReplicaCluster(echo);
      interval(1000)
        .pipe(mergeMap(() => node('a').state$.pipe(take(1))))
        .subscribe();
    },
    'limit is 1000 heartbeats',
  ],
  [
    'it goes on after flush()',
    ({ expectObservable, flush }) => {
      const { node, cut$ } = new ReplicaCluster(echo);
      flush();
      cut$.next(['a']);
      expectObservable(node('b').isLeader$.pipe(ignoreElements())).toBe('');
    },
    'limit is 1000 heartbeats',
  ],
  [
    'long timers never end',
    () => {
      interval(75).pipe(stopAfterDiagram(asyncScheduler, noop)).subscribe();
      interval(60_000).subscribe();
    },
    'limit of 200000 heartbeats',
  ],
])('a diagram fails, and names the limit, if %s', (_, test, limit) => {
  expect(diagram(test)).toThrow(limit);
});
