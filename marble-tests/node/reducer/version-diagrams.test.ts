/** The version with which a log begins, and its activation in virtual time. */
import type { Observable } from 'rxjs';
import {
  delay,
  distinctUntilChanged,
  first,
  map,
  mergeMap,
  noop,
  Subject,
  switchMap,
  timer,
} from 'rxjs';
import { describe, expect, it } from 'vitest';
import { subjectChannel } from '../../../adapters/network/channel/channel-network.js';
import { jobs, removeJob } from '../../../adapters/node/recipes/jobs.js';
import type { Replica } from '../../../adapters/node/reducer/options.js';
import { room } from '../../../adapters/node/room/room.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import { diagram, ReplicaCluster } from '../../../adapters/tools/index.js';

/** Each version answers with its number, and with all commands so far. */
const rules = (version: number) => ({
  version,
  initialState: '',
  reducer: (all: string, letter: string) => {
    const state = `${all}${letter}${version}`;
    return { state, result: state };
  },
  previous: undefined as never,
});
const v1 = rules(1);
const v2 = { ...rules(2), previous: v1 };
const v3 = { ...rules(3), previous: v2 };
const withoutFirst = { ...rules(3), previous: rules(2) };

type Program = typeof v1 | typeof v2 | typeof v3;
type Node = Pick<Replica<string, string, string>, 'dispatch$'>;
type Cluster = ReplicaCluster<string, string, string>;

const answers = (command$: Observable<string>, node: () => Node): Observable<string> =>
  command$.pipe(mergeMap((letter) => node().dispatch$(letter)));

const version$ = ({ node }: Cluster, id: string): Observable<number> =>
  node(id).status$.pipe(
    map(({ version }) => version),
    distinctUntilChanged(),
  );

const warnings: string[] = [];
const onWarning = (text: string): void => void warnings.push(text);

/** A diagram in which exactly these warnings occur. */
function story(tell: Parameters<typeof diagram>[0], ...expected: readonly string[]) {
  return (): void => {
    warnings.length = 0;
    diagram(tell)();
    expect(warnings).toEqual(expected.map((each): unknown => expect.stringMatching(each)));
  };
}

function clusterOf(program: Program, options: Parameters<Cluster['start']>[1] = {}) {
  const cluster: Cluster = new ReplicaCluster({ ...program, onWarning, ...options });
  const restart = (id: string, next: Parameters<Cluster['start']>[1], downMs = 1): void => {
    void cluster.node(id).stop();
    timer(downMs).subscribe(() => cluster.start(id, next));
  };
  return { cluster, restart };
}

function transfer({ node }: Cluster, to: string, leader = 'a'): void {
  void node(leader).requests.answer({ type: 'transfer', to }, false);
}

/** The first election needs all voters. */
function cutOffAtElection({ node, cut$ }: Cluster, id: string): void {
  node('a')
    .isLeader$.pipe(first(Boolean))
    .subscribe(() => cut$.next([id]));
}

/** With this option, no question to another member gets an answer. */
const connect = () => new Promise<never>(() => undefined);

describe('a new cluster', () => {
  describe.each([
    ['version 2', v2, 2],
    ['version 3 with both earlier ones', v3, 3],
    ['version 2 alone', rules(2), 2],
    ['version 3 without version 1', withoutFirst, 3],
  ])('of %s', (_, program, n) => {
    it.each(['a', 'b'])('begins with it, and keeps the order of the commands of %s', (id) =>
      story(({ cold, expectObservable }) => {
        const { cluster } = clusterOf(program);
        const values = { x: `x${n}`, y: `x${n}y${n}`, z: `x${n}y${n}z${n}` };
        const answer$ = answers(cold('xy 398ms z'), () => cluster.node(id));
        expectObservable(answer$).toBe('400ms (xyz)', values);
      })(),
    );
  });

  it.each([
    [1, v1],
    [2, v2],
  ])('begins with version %i if a member has no newer one, and keeps that member', (n, program) =>
    story(({ cold, expectObservable }) => {
      const { cluster, restart } = clusterOf(v3);
      restart('c', program);
      const values = { x: `x${n}`, y: `x${n}y${n}` };
      expectObservable(answers(cold('--x'), () => cluster.node('a'))).toBe('400ms x', values);
      expectObservable(answers(cold('3s y'), () => cluster.node('c'))).toBe('3s y', values);
    }, `begins with version ${n} .* Version 3 .* c lacks it`)(),
  );

  it(
    'begins with the oldest version while a member does not answer',
    story(({ cold, expectObservable }) => {
      const { cluster } = clusterOf(v2);
      cutOffAtElection(cluster, 'c');
      cold('2s h', { h: [] }).subscribe(cluster.cut$);
      const answer$ = answers(cold('x 999ms y 1999ms z'), () => cluster.node('a'));
      const values = { x: 'x1', y: 'x1y1', z: 'x1y1z2' };
      expectObservable(answer$).toBe('400ms x 599ms y 1999ms z', values);
      expectObservable(version$(cluster, 'a')).toBe('a 2399ms b', { a: 1, b: 2 });
    }, 'begins with version 1 .* c does not answer'),
  );

  it(
    'takes commands while a member does not answer, if the program lacks version 1',
    story(
      ({ cold, expectObservable }) => {
        const { cluster } = clusterOf(withoutFirst);
        cutOffAtElection(cluster, 'c');
        const answer$ = answers(cold('xy'), () => cluster.node('a'));
        expectObservable(answer$).toBe('400ms (xy)', { x: 'x2', y: 'x2y2' });
      },
      'begins with version 2 .* c does not answer',
      'c waits for b',
    ),
  );

  it(
    'waits two seconds for answers, and keeps the order of the commands',
    story(({ cold, expectObservable }) => {
      const { cluster } = clusterOf(v2, { connect });
      const answer$ = answers(cold('x 999ms y 1999ms z'), () => cluster.node('a'));
      expectObservable(answer$).toBe('2400ms (xy) 596ms z', { x: 'x1', y: 'x1y1', z: 'x1y1z1' });
    }, 'not all have answered within 2000 ms'),
  );

  it(
    'passes the commands that wait on to the next leader, which asks again',
    story(({ cold, expectObservable }) => {
      const { cluster, restart } = clusterOf(v2);
      restart('a', { connect });
      cold('1s t').subscribe(() => transfer(cluster, 'b'));
      const answer$ = answers(cold('500ms xy'), () => cluster.node('b'));
      expectObservable(answer$).toBe('1020ms (xy)', { x: 'x2', y: 'x2y2' });
    }),
  );

  it(
    'holds the commands until the log has taken the activation',
    story(
      ({ cold, expectObservable }) => {
        const { cluster } = clusterOf(withoutFirst);
        cutOffAtElection(cluster, 'c');
        // The log takes nothing until this transfer has failed.
        cold('500ms t').subscribe(() => transfer(cluster, 'c'));
        const answer$ = answers(cold('501ms xy'), () => cluster.node('a'));
        expectObservable(answer$).toBe('1501ms (xy)', { x: 'x2', y: 'x2y2' });
      },
      'begins with version 2',
      'c waits for b',
    ),
  );

  it(
    'asks again in a later leadership, if the first commands were lost',
    story(
      ({ cold, expectObservable }) => {
        const { cluster, restart } = clusterOf(v1);
        restart('a', { ...v2, connect });
        cold('2399ms a 9999ms h', { a: ['a'], h: [] }).subscribe(cluster.cut$);
        answers(cold('--x'), () => cluster.node('a')).subscribe({ error: noop });
        cold('14s t').subscribe(() => transfer(cluster, 'a', 'b'));
        expectObservable(answers(cold('15s y'), () => cluster.node('a'))).toBe('17s y', {
          y: 'y1',
        });
      },
      'begins with version 1',
      'begins with version 1',
    ),
  );
});

describe('an existing log', () => {
  it(
    'keeps version 1 for its commands, and gets version 2 when all members have it',
    story(({ cold, expectObservable }) => {
      const { cluster, restart } = clusterOf(v1);
      cold('1s a 1999ms b 1999ms c').subscribe((id) => restart(id, v2));
      const answer$ = answers(cold('500ms x 3499ms y 3999ms z'), () => cluster.node('a'));
      const values = { x: 'x1', y: 'x1y1', z: 'x1y1z2' };
      expectObservable(answer$).toBe('500ms x 3499ms y 3999ms z', values);
    }),
  );

  it(
    'does not hold commands for the answers of members',
    story(({ cold, expectObservable }) => {
      const { cluster, restart } = clusterOf(v1, { ids: ['a', 'b'] });
      cold('1s ba').subscribe((id) => restart(id, { ...v2, connect }, 3000));
      const answer$ = answers(cold('500ms x 3599ms y'), () => cluster.node('a'));
      expectObservable(answer$).toBe('500ms x 3900ms y', { x: 'x1', y: 'x1y1' });
    }),
  );

  it(
    'is not taken for a new one by a leader that has yet to apply its first command',
    story(({ cold, expectObservable }) => {
      const { cluster, restart } = clusterOf(v2, { link: () => delay(10) });
      restart('a', v1);
      answers(cold('1s x'), () => cluster.node('a')).subscribe({ error: noop });
      cold('1015ms a', { a: ['a'] }).subscribe(cluster.cut$);
      const answer$ = answers(cold('1100ms y'), () => cluster.node('b')).pipe(
        switchMap((all) => timer(new Date(3000)).pipe(map(() => all))),
      );
      expectObservable(answer$).toBe('3s y', { y: 'x1y1' });
    }),
  );

  it(
    'of the only member takes commands with the old version if migrate throws',
    story(({ cold, expectObservable }) => {
      const migrate = (all: string): string => (all === '' ? all : expect.fail('too much'));
      const { cluster, restart } = clusterOf(v1, { ids: ['a'] });
      cold('1s a').subscribe((id) => restart(id, { ...v2, migrate }));
      const answer$ = answers(cold('500ms x 599ms y'), () => cluster.node('a'));
      expectObservable(answer$).toBe('500ms x 900ms y', { x: 'x1', y: 'x1y1' });
    }),
  );

  // The leader logs the activation at 1740 ms, when the second command is not committed yet.
  it.each([
    ['keeps version 1 if migrate throws after a command that is under way', 'x', 1],
    ['gets version 2 after a command that is under way', 'y', 2],
  ])('%s', (_, letter, n) =>
    story(({ cold, expectObservable }) => {
      const migrate = (all: string): string => (all.includes('x') ? expect.fail('a bug') : all);
      const next = { ...v2, migrate };
      const { cluster, restart } = clusterOf(next, { link: () => delay(10) });
      restart('c', v1);
      cold('1s c').subscribe((id) => restart(id, next));
      const answer$ = answers(cold(`700ms w 1034ms ${letter} 1264ms z`), () => cluster.node('a'));
      const values = { w: 'w1', r: `w1${letter}1`, z: `w1${letter}1z${n}` };
      expectObservable(answer$).toBe('740ms w 1014ms r 1264ms z', values);
      const versions = n === 1 ? 'a' : 'a 1759ms b';
      expectObservable(version$(cluster, 'a'), '^ 3s !').toBe(versions, { a: 1, b: 2 });
    }, 'begins with version 1')(),
  );
});

describe('a room', () => {
  const enter = (program: Program, options: object, relay$ = new Subject<unknown>()) =>
    room({
      ...program,
      name: 'game',
      channels: subjectChannel(relay$),
      store: () => memoryStore(),
      onWarning,
      ...options,
    });

  it.each([
    ['version 2', v2, 2],
    ['version 3 with both earlier ones', v3, 3],
    ['version 3 without version 1', withoutFirst, 3],
  ])('that is founded with %s begins with it', (_, program, n) =>
    story(({ cold, expectObservable }) => {
      const answer$ = enter(program, { create: true }).pipe(
        switchMap((host) => answers(cold('(xy)'), () => host)),
      );
      expectObservable(answer$, '^ 1s !').toBe('(xy)', { x: `x${n}`, y: `x${n}y${n}` });
    })(),
  );

  it(
    'uses the new version for the first command of a host who reloads alone',
    story(({ cold, expectObservable }) => {
      const disk = new MemoryDisk<Uint8Array, Uint8Array>();
      const answer$ = cold<Program>('a 999ms b', { a: v1, b: v2 }).pipe(
        switchMap((program) => enter(program, { create: true, store: () => memoryStore(disk) })),
        switchMap((host) => host.dispatch$('x')),
      );
      expectObservable(answer$, '^ 2s !').toBe('a 999ms b', { a: 'x1', b: 'x1x2' });
    }),
  );

  it(
    'gets the new version when all members have loaded it',
    story(({ cold, expectObservable }) => {
      const relay$ = new Subject<unknown>();
      const page = (loads: string, commands: string, create: boolean) => {
        const disk = new MemoryDisk<Uint8Array, Uint8Array>();
        const options = { create, store: () => memoryStore(disk) };
        const command$ = new Subject<string>();
        cold(commands).subscribe(command$);
        return cold<Program>(loads, { a: v1, b: v2 }).pipe(
          switchMap((program) => enter(program, options, relay$)),
          switchMap((member) => answers(command$, () => member)),
        );
      };
      const host$ = page('a 4999ms b', '3s x 11999ms y 14999ms z', true);
      expectObservable(page('a 19999ms b', '', false), '^ 31s !').toBe('');
      const values = { x: 'x1', y: 'x1y1', z: 'x1y1z2' };
      expectObservable(host$, '^ 31s !').toBe('3s x 11999ms y 14999ms z', values);
    }),
  );
});

it(
  'a recipe gets the format of the log that it needs for a removal',
  story(({ cold, expectObservable }) => {
    const { node } = new ReplicaCluster(jobs);
    const removal$ = cold('1s r').pipe(switchMap(() => removeJob(node('a'), 'report')));
    expectObservable(removal$).toBe('1250ms f', { f: false });
  }),
);
