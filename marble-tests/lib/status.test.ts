/** `selectStatus`, on nodes in virtual time. A message takes one frame, a heartbeat four. */
import type { Observable } from 'rxjs';
import {
  BehaviorSubject,
  catchError,
  distinctUntilChanged,
  filter,
  map,
  mergeMap,
  NEVER,
  of,
  pipe,
  share,
  switchMap,
  take,
  tap,
} from 'rxjs';
import { expect, it } from 'vitest';
import { clock } from '../../adapters/clock/clock.js';
import { latency, memoryNetwork, partition } from '../../adapters/network/memory-network.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { MemoryDisk, memoryStore } from '../../adapters/storage/memory-store.js';
import type { Action, RaftConfig, RaftStatus } from '../../lib/index.js';
import {
  clusterOf,
  loop,
  Node,
  ofType,
  raft,
  selectLeader,
  selectRole,
  selectStatus,
  shareNode,
  toJointConsensus,
} from '../../lib/index.js';
import { marbles } from '../marbles.js';
import { memoryInUse } from '../memory.js';
import { timer } from './alphabet.js';

const voters = ['a', 'b', 'c'];
const digits = { 0: 0, 1: 1, 2: 2, 3: 3, 4: 4 };
const flags = { t: true, f: false };

/** Node a leads from frame 16 on. Node d is no member. */
function cluster(delayMs = 1, sharing: typeof shareNode = shareNode) {
  const cut$ = new BehaviorSubject<string>('');
  const network = memoryNetwork<readonly number[], number>({
    link: (from, to) =>
      pipe(
        partition(cut$.pipe(map((cut) => cut.includes(from) || cut.includes(to)))),
        latency({ minimumMs: delayMs }),
      ),
  });
  const start = (id: string, random: number) => {
    const reducer = (sum: number, by: number) => ({ state: sum + by, result: null });
    const machine = stateMachine({ reducer, initialState: 0 });
    const disk = new MemoryDisk<readonly number[], number>();
    const { recovered, storage } = memoryStore(disk);
    const times = { electionTimeoutMs: { minimum: 12, jitter: 12 }, heartbeatMs: 4 };
    const core = raft({ id, ...(id !== 'd' && { initialVoters: voters }), ...recovered });
    const action$ = loop(core, {
      clock: clock({ ...times, random: () => random }),
      storage,
      network: network.node(id),
      stateMachine: machine.adapter,
    }).pipe(sharing());
    action$.subscribe();
    return { machine, action$, disk };
  };
  return { a: start('a', 0), b: start('b', 0.5), c: start('c', 0.9), d: start('d', 0.5), cut$ };
}

const part = <T>({ action$ }: { action$: Observable<Action> }, pick: (status: RaftStatus) => T) =>
  action$.pipe(selectStatus(), map(pick), distinctUntilChanged());
const peer = ({ peers }: RaftStatus, id: string) => peers.find((each) => each.id === id);

it(
  'a late subscriber gets the status at once, and an idle cluster emits nothing more',
  marbles((m) => {
    const { a, b } = cluster();
    const config = clusterOf(voters);
    const common = { term: 1, leaderId: 'a', commitIndex: 2, lastIndex: 2, config };
    const peers = ['b', 'c'].map((id) => ({ id, matchIndex: 2, silentHeartbeats: 0 }));
    const statuses = {
      l: { role: 'leader', ...common, isMember: true, isReady: true, patience: 1, peers },
      f: { role: 'follower', ...common, isMember: true, isReady: true, patience: 1, peers: [] },
    } as const;
    m.expect(a.action$.pipe(selectStatus()), '41ms ^ 1s !').toBeObservable('41ms l', statuses);
    m.expect(b.action$.pipe(selectStatus()), '41ms ^ 1s !').toBeObservable('41ms f', statuses);
  }),
);

it(
  'the leader counts the silence and the lag of a follower, also for a late subscriber',
  marbles((m) => {
    const { a, cut$ } = cluster();
    const silence$ = part(a, (status) => peer(status, 'c')?.silentHeartbeats);
    const lag$ = part(a, (status) => status.lastIndex - (peer(status, 'c')?.matchIndex ?? 0));
    const other$ = part(a, (status) => peer(status, 'b')?.silentHeartbeats);
    const during = '                  39ms ^ 40ms !';
    m.cold('                          39ms c-------------h', { c: 'c', h: '' }).subscribe(cut$);
    m.cold('                          39ms ---p').subscribe(() => void a.machine.dispatch(1));
    m.expect(silence$, during).toBeObservable('39ms 0----1---2---3---4-0', digits);
    m.expect(lag$, during).toBeObservable('    39ms 0--1-----------------0', digits);
    m.expect(other$, during).toBeObservable('  39ms 0', digits);
    m.expect(silence$, '49ms ^!').toBeObservable('49ms 2', digits);
  }),
);

it(
  'a learner shows no leader while that is silent, although selectLeader keeps it',
  marbles((m) => {
    const { a, d, cut$ } = cluster();
    const learning = { ...clusterOf(voters), nonVoters: ['d'] };
    m.cold('30ms l').subscribe(() => void a.machine.changeConfig(learning));
    m.cold('50ms c 39ms h', { c: 'd', h: '' }).subscribe(cut$);
    const leader$ = part(d, ({ leaderId }) => leaderId);
    const leaders = { 0: null, a: 'a' };
    m.expect(leader$, '^ 120ms !').toBeObservable('0 32ms a 33ms 0 25ms a', leaders);
    m.expect(d.action$.pipe(selectLeader()), '^ 120ms !').toBeObservable('0 32ms a', leaders);
  }),
);

it(
  'isMember becomes true when a node is added, and false when it learns of its removal',
  marbles((m) => {
    const { a, c, d } = cluster();
    const learning = { ...clusterOf(voters), nonVoters: ['d'] };
    const changes = { l: learning, r: toJointConsensus(learning, ['d'], ['c']) };
    m.cold('30ms l 19ms r', changes).subscribe((config) => void a.machine.changeConfig(config));
    const isMember = ({ isMember }: RaftStatus) => isMember;
    m.expect(part(d, isMember), '^ 150ms !').toBeObservable('f 36ms t', flags);
    m.expect(part(c, isMember), '^ 150ms !').toBeObservable('t 73ms f', flags);
  }),
);

it(
  'patience grows on slow links',
  marbles((m) => {
    const { a } = cluster(12);
    const patience$ = part(a, ({ patience }) => patience);
    m.expect(patience$, '^ 100ms !').toBeObservable('1 71ms 2 23ms 4', digits);
  }),
);

it(
  'a node is ready while it is a member with a leader',
  marbles((m) => {
    const { a, c, d, cut$ } = cluster();
    m.cold('60ms c 39ms h', { c: 'c', h: '' }).subscribe(cut$);
    const isReady = (node: typeof a) => part(node, (status) => status.isReady);
    m.expect(isReady(a), '^ 120ms !').toBeObservable('f 15ms t', flags);
    m.expect(isReady(c), '^ 120ms !').toBeObservable('f 16ms t 62ms f 20ms t', flags);
    m.expect(isReady(d), '^ 120ms !').toBeObservable('f', flags);
  }),
);

it(
  'a follower is not ready while its disk hangs, and keeps its leader',
  marbles((m) => {
    const { a, c } = cluster();
    m.cold('40ms x').subscribe(() => c.disk.hold());
    m.cold('40ms x')
      .pipe(mergeMap(() => a.machine.dispatch$(1)))
      .subscribe();
    m.cold('200ms x').subscribe(() => c.disk.release());
    const isReady$ = part(c, ({ isReady }) => isReady);
    m.expect(isReady$, '^ 300ms !').toBeObservable('f 16ms t 115ms f 66ms t', flags);
    const leader$ = part(c, ({ leaderId }) => leaderId);
    m.expect(leader$, '^ 300ms !').toBeObservable('n 16ms a', { n: null, a: 'a' });
  }),
);

const failureOf = (action$: Observable<Action>) =>
  action$.pipe(
    selectStatus(),
    map(() => 'status'),
    distinctUntilChanged(),
    catchError((error: unknown) => of(/^TypeError: .*?(shareNode)/.exec(String(error))?.[1])),
  );
const outcomes = { s: 'status', n: 'shareNode' };

it(
  'it fails with the remedy if an action is missing, and works behind other operators',
  marbles((m) => {
    const { a } = cluster();
    const late = '41ms ^ 20ms !';
    const copy$ = a.action$.pipe(map((action) => ({ ...action })));
    const rest$ = a.action$.pipe(filter(({ type }) => type !== 'roleChanged'));
    const silent$ = a.action$.pipe(filter(({ type }) => type !== 'statusChanged'));
    const shared$ = cluster(1, share).a.action$;
    m.expect(failureOf(a.action$.pipe(tap())), late).toBeObservable('41ms s', outcomes);
    m.expect(failureOf(copy$), late).toBeObservable('41ms s', outcomes);
    m.expect(failureOf(silent$), late).toBeObservable('48ms (n|)', outcomes);
    m.expect(failureOf(rest$), late).toBeObservable('41ms s--(n|)', outcomes);
    m.expect(failureOf(shared$), late).toBeObservable('44ms (n|)', outcomes);
  }),
);

it(
  'it fails behind a filter that also leaves out the timers',
  marbles((m) => {
    const roles$ = cluster().a.action$.pipe(ofType('roleChanged', 'committed'));
    m.expect(failureOf(roles$), '^ 40ms !').toBeObservable('14ms (n|)', outcomes);
  }),
);

it(
  'a subscriber that comes with a new role first gets a status with that role',
  marbles((m) => {
    const { action$ } = cluster().a;
    const first$ = action$.pipe(selectStatus(), take(1));
    const role$ = action$.pipe(
      selectRole(),
      switchMap(() => first$),
      map(({ role }) => role[0]),
    );
    m.expect(role$, '^ 40ms !').toBeObservable('f 13ms c-l');
  }),
);

it(
  'roleChanged stays plain data',
  marbles((m) => {
    const { action$ } = cluster().a;
    const plain = { type: 'roleChanged', role: 'follower', currentTerm: 0, leaderId: null };
    const clone$ = action$.pipe(
      filter(({ type }) => type === 'roleChanged'),
      map((action): unknown => [action, structuredClone(action)]),
    );
    m.expect(clone$, '^!').toBeObservable('r', { r: [plain, plain] });
  }),
);

it('a subscriber that leaves at the first status ends a node that is still starting', () => {
  const types: string[] = [];
  const action$ = NEVER.pipe(
    raft({ id: 'a', initialVoters: voters }),
    mergeMap((action) =>
      action.type === 'statusChanged' ? [action, timer('follower')] : [action],
    ),
    tap(({ type }) => types.push(type)),
  );
  action$.pipe(selectStatus(), take(1)).subscribe();
  expect(types.at(-1)).toBe('statusChanged');
  action$.subscribe().unsubscribe();
  expect(types.at(-1)).not.toBe('statusChanged');
});

it('a program may label roleChanged, and a subclass of Node may freeze it', () => {
  class Freezing extends Node {
    override take = () => super.take().map((action) => Object.freeze(action));
  }
  const config = { id: 'a', initialVoters: voters };
  const seen: unknown[] = [];
  const label = (action: Action) => Object.assign(action, { node: 'a' }).node;
  of()
    .pipe(raft(config), ofType('roleChanged'), map(label))
    .subscribe((node) => seen.push(node));
  of()
    .pipe(
      raft({ id: 'a' }, undefined, (valid) => new Freezing(valid)),
      selectRole(),
    )
    .subscribe((role) => seen.push(role));
  expect(seen).toEqual(['a', 'follower']);
});

it('a kept roleChanged does not keep a node that has ended', async () => {
  const kept: Action[] = [];
  let weak: WeakRef<Node> | undefined;
  const create = (config: RaftConfig) => {
    const node = new Node(config);
    weak = new WeakRef(node);
    return node;
  };
  NEVER.pipe(raft({ id: 'a' }, undefined, create), ofType('roleChanged'))
    .subscribe((action) => kept.push(action))
    .unsubscribe();
  await memoryInUse();
  expect([kept.length, weak?.deref()]).toEqual([1, undefined]);
});
