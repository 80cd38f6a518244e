/** `applied$` and `action$` of a replica. */
import type { Observable } from 'rxjs';
import { distinctUntilChanged, map, mergeMap, onErrorResumeNext, timer } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { valueCodec } from '../../../adapters/codec/values.js';
import type { AppliedEvent } from '../../../adapters/node/reducer/custom-replica.js';
import { ReplicaCluster } from '../../../adapters/tools/index.js';
import { selectLeader, selectStatus } from '../../../lib/index.js';
import { marbles } from '../../marbles.js';
import { outcomeOf } from '../../stepped-time.js';

type Event = AppliedEvent<string, string, number>;
type Cluster = ReplicaCluster<string, string, number>;

/** Appends letters to a word, and refuses `!`. */
const word = {
  initialState: '',
  reducer: (state: string, letter: string) => {
    if (letter === '!') throw new RangeError('no letter');
    return { state: state + letter, result: state.length + 1 };
  },
};
const upperCase = {
  ...word,
  version: 2,
  previous: word,
  migrate: (old: string) => old.toUpperCase(),
};

/** A marker is its state in brackets, and a failed command is `x`. */
const textOf = (event: Event): string =>
  'isSnapshot' in event ? `[${event.state}]` : 'error' in event ? 'x' : event.command;

describe('in a diagram', () => {
  it(
    'each node emits each command, and a repeated requestId once',
    marbles((m) => {
      const { node } = new ReplicaCluster(word);
      const texts = { 0: '[]', 1: '[a]', a: 'a', b: 'b', x: 'x' };
      const text$ = (id: string) => node(id).applied$.pipe(map(textOf));
      const send = (letter: string) =>
        onErrorResumeNext(node('a').dispatch$(letter, { requestId: letter }));
      const letter$ = m.cold('1s a 99ms a 99ms x 99ms x 99ms b', { a: 'a', b: 'b', x: '!' });
      letter$.pipe(mergeMap(send)).subscribe();
      m.expect(text$('a'), '^ 2s !').toBeObservable('400ms 0 599ms a 199ms x 199ms b', texts);
      m.expect(text$('c'), '1150ms ^ 1s !').toBeObservable('1150ms 1 54ms x 199ms b', texts);
    }),
  );

  it(
    'action$ begins with the current role, and its subscribers do not stop the node',
    marbles((m) => {
      const { action$ } = new ReplicaCluster(word).node('b');
      const leaders = { 0: null, a: 'a' };
      m.expect(action$.pipe(selectLeader()), '^ 500ms !').toBeObservable('0 399ms a', leaders);
      m.expect(action$.pipe(selectLeader()), '1s ^ 1s !').toBeObservable('1s a', leaders);
    }),
  );

  it(
    'selectStatus shows a follower that is cut off',
    marbles((m) => {
      const { node, cut$ } = new ReplicaCluster(word);
      timer(1010).subscribe(() => cut$.next(['c']));
      const silent$ = node('a').action$.pipe(
        selectStatus(),
        map(({ peers }) => peers.flatMap((peer) => (peer.silentHeartbeats > 2 ? [peer.id] : []))),
        map((ids) => ids.join()),
        distinctUntilChanged(),
      );
      m.expect(silent$, '^ 2s !').toBeObservable('0 1299ms c', { 0: '', c: 'c' });
    }),
  );
});

describe('with fake timers', () => {
  let cluster: Cluster;
  beforeEach(() => void vi.useFakeTimers());
  afterEach(async () => {
    await outcomeOf(cluster.stop());
    vi.useRealTimers();
  });

  const quiet = { onWarning: () => undefined };
  const settle = () => vi.advanceTimersByTimeAsync(3000);
  const write = async (letters: string) => {
    for (const letter of letters) await outcomeOf(cluster.node('a').dispatch(letter));
  };
  const restart = async (id: string, changed: Parameters<Cluster['start']>[1] = {}) => {
    await outcomeOf(cluster.node(id).stop());
    return cluster.start(id, changed);
  };
  function textsOf<T>(source$: Observable<T>, text: (value: T) => string): string[] {
    const texts: string[] = [];
    source$.subscribe({
      next: (value) => texts.push(text(value)),
      error: (error: unknown) => texts.push((error as Error).name),
      complete: () => texts.push('|'),
    });
    return texts;
  }
  const follow = (id: string) => textsOf(cluster.node(id).applied$, textOf);

  it('all nodes emit the same events, after the state$ that has them', async () => {
    cluster = new ReplicaCluster(word);
    await settle();
    const texts = cluster.ids.map((id) => {
      const node = cluster.node(id);
      let state = '';
      const events = textsOf(cluster.node(id).applied$, (event) => JSON.stringify([event, state]));
      node.state$.subscribe((next) => (state = next));
      return events;
    });
    await write('a');
    await settle();
    await write('!');
    await settle();
    const at = (index: number, offset: number) => ({ term: 1, index, offset });
    const { index } = (JSON.parse(texts[0]?.[0] ?? '') as [Event])[0].at;
    const expected = [
      [{ at: at(index, 4095), isSnapshot: true, state: '' }, ''],
      [{ at: at(index + 1, 0), command: 'a', result: 1 }, 'a'],
      [{ at: at(index + 2, 0), command: '!', error: {} }, 'a'],
    ].map((each) => JSON.stringify(each));
    expect(texts).toEqual([expected, expected, expected]);
  });

  it('a restart begins with a marker that has the stored log', async () => {
    cluster = new ReplicaCluster(word);
    await write('ab');
    await settle();
    const before = follow('c');
    await restart('c');
    const after = follow('c');
    await settle();
    await write('c');
    await settle();
    expect([before, after]).toEqual([
      ['[ab]', '|'],
      ['[ab]', 'c'],
    ]);
  });

  it('a replay that differs emits nothing but its error', async () => {
    cluster = new ReplicaCluster({ ...word, ...quiet, ids: ['a'] });
    await write('ab');
    await outcomeOf(cluster.node('a').requests.answer({ type: 'snapshot' }, false));
    await write('cd');
    const edited = (state: string, letter: string) => word.reducer(state, letter + letter);
    await restart('a', { reducer: edited });
    const { action$ } = cluster.node('a');
    const [texts, actions] = [follow('a'), textsOf(action$, ({ type }) => type)];
    await settle();
    expect([texts, follow('a')]).toEqual([['ReplayDiffers'], ['ReplayDiffers']]);
    expect(actions.at(-1)).toBe('ReplayDiffers');
    expect(textsOf(action$, ({ type }) => type)).toEqual(['ReplayDiffers']);
  });

  it("a leader's snapshot is a marker", async () => {
    cluster = new ReplicaCluster(word);
    await write('a');
    await settle();
    const texts = follow('c');
    cluster.cut$.next(['c']);
    // The leader keeps 8,192 entries before its snapshot.
    const { dispatch } = cluster.node('a');
    for (let count = 0; count < 8300; count += 1) await outcomeOf(dispatch(''));
    await write('b');
    await outcomeOf(cluster.node('a').requests.answer({ type: 'snapshot' }, false));
    await write('c');
    cluster.cut$.next([]);
    await settle();
    expect(texts).toEqual(['[a]', '[ab]', 'c']);
  });

  it('a new version is a marker', async () => {
    cluster = new ReplicaCluster(word);
    await write('a');
    await restart('c', upperCase);
    await settle();
    const texts = follow('c');
    await write('b');
    await restart('b', upperCase);
    await restart('a', upperCase);
    await settle();
    await settle();
    await write('c');
    await settle();
    expect(texts).toEqual(['[A]', 'b', '[AB]', 'c']);
  });

  it('a migrate that throws ends the subscriber, as with state$, and not the node', async () => {
    cluster = new ReplicaCluster({ ...word, ...quiet });
    await write('a');
    const migrate = (old: string) => (old === '' ? old : (JSON.parse(old) as string));
    await restart('c', { ...upperCase, migrate });
    const texts = follow('c');
    await write('b');
    await settle();
    expect(texts).toEqual(['ReducerVersionError']);
    expect(textsOf(cluster.node('c').leader$, String)).toEqual(['a']);
  });

  it("a command that this node's codec can't decode ends the node", async () => {
    const plain = valueCodec<string>();
    const decode = (bytes: Uint8Array) => {
      if (plain.decode(bytes) === 'z') throw new Error('unknown command');
      return plain.decode(bytes);
    };
    cluster = new ReplicaCluster({ ...word, ...quiet });
    await restart('c', { codecs: { commands: { ...plain, decode } } });
    await settle();
    const texts = follow('c');
    await outcomeOf(
      Promise.all(['a', 'z', 'b'].map((letter) => cluster.node('a').dispatch(letter))),
    );
    await settle();
    expect(texts).toEqual(['[]', 'StateDiffers']);
  });

  it('without a subscriber, no command is decoded twice', async () => {
    const plain = valueCodec<string>();
    const decode = vi.fn((bytes: Uint8Array) => plain.decode(bytes));
    const codecs = { commands: { ...plain, decode } };
    cluster = new ReplicaCluster({ ...word, ...quiet });
    await restart('c', { codecs });
    const following = cluster.node('c').applied$.subscribe();
    await write('a');
    await settle();
    following.unsubscribe();
    decode.mockClear();
    await write('bc');
    await settle();
    expect(decode).toHaveBeenCalledTimes(2);
  });
});
