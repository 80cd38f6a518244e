/** `applied$` of a state machine. */
import * as fc from 'fast-check';
import { concatMap, map, of, Subject, take } from 'rxjs';
import { expect, it } from 'vitest';
import { clock } from '../../adapters/clock/clock.js';
import { memoryNetwork } from '../../adapters/network/memory-network.js';
import type {
  AppliedEvent,
  StateMachine,
  StateMachineOptions,
} from '../../adapters/state-machine/state-machine.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { MemoryDisk, memoryStore } from '../../adapters/storage/memory-store.js';
import type { StateMachineAction } from '../../lib/index.js';
import { clusterOf, entriesOf, loop, origin, raft } from '../../lib/index.js';
import { marbles } from '../marbles.js';

type Event = AppliedEvent<string, string, number>;
type Action = StateMachineAction<readonly string[], string>;

/** Appends letters to a word. It refuses `!`, and forgets to return an outcome for `?`. */
const word = {
  initialState: '',
  reducer: (state: string, letter: string) => {
    if (letter === '!') throw new RangeError('no letter');
    if (letter === '?') return state as never;
    return { state: state + letter, result: state.length + 1 };
  },
};
const machineOf = (options: Partial<StateMachineOptions<string, string, number>> = {}) =>
  stateMachine({ ...word, ...options });

/** Each text is an entry after index `after`, and each of its letters is a command. */
const apply = (after: number, ...entries: string[]): Action => ({
  type: 'apply',
  entries: entriesOf(
    { term: after === 0 ? 0 : 1, index: after },
    entries.map((text) =>
      text === '' ? { type: 'term', term: 1 } : { type: 'command', command: Array.from(text) },
    ),
  ),
});
const restore = (index: number, data: string): Action => ({
  type: 'restore',
  snapshot: { position: { term: 1, index }, config: clusterOf(['a']), data },
});

/** A marker is its state in brackets, and a failed command is `x`. */
const textOf = (event: Event): string =>
  'isSnapshot' in event ? `[${event.state}]` : 'error' in event ? 'x' : event.command;
const cursorOf = ({ at }: Event): number => at.index * 4096 + at.offset;

function running(options: Parameters<typeof machineOf>[0] = {}) {
  const machine = machineOf(options);
  const action$ = new Subject<Action>();
  action$.pipe(machine.adapter).subscribe();
  const texts: string[] = [];
  const follow = () => machine.applied$.subscribe((event) => texts.push(textOf(event)));
  return { machine, action$, texts, follow };
}

function alone(disk?: MemoryDisk<readonly string[], string>) {
  const machine = machineOf({ snapshotEvery: { commands: 3 } });
  const { recovered, storage } = memoryStore(disk);
  const action$ = loop(raft({ id: 'a', initialVoters: ['a'], ...recovered }), {
    clock: clock({ electionTimeoutMs: { minimum: 3, jitter: 1 }, heartbeatMs: 1 }),
    storage,
    network: memoryNetwork<readonly string[], string>().node('a'),
    stateMachine: machine.adapter,
  });
  return { machine, action$ };
}

it(
  'emits each command where state$ skips states, and a marker wherever commands are missing',
  marbles((m) => {
    const { adapter, applied$, state$ } = machineOf();
    const actions = { 1: apply(0, '', 'a!', 'b'), 2: restore(7, 'abcd'), 3: apply(7, 'e') };
    const text$ = applied$.pipe(map(textOf));
    const texts = { 0: '[]', 2: '[ab]', 4: '[abcd]', a: 'a', b: 'b', e: 'e', x: 'x' };
    const states = { 0: '', 2: 'ab', 4: 'abcd', 5: 'abcde' };
    m.hot('                         -1-------2--3-|', actions).pipe(adapter).subscribe();
    m.expect(state$).toBeObservable('02-------4--5-|', states);
    m.expect(text$).toBeObservable('-(0axb)--4--e-|', texts);
    m.expect(text$, '               -------^-------').toBeObservable('-------2-4--e-|', texts);
    m.expect(text$, '20ms ^').toBeObservable('20ms |');
  }),
);

it('an event has the position, and the result or what the reducer threw', () => {
  const { machine, action$ } = running();
  const events: Event[] = [];
  action$.next(apply(0, ''));
  machine.applied$.subscribe((event) => events.push(event));
  action$.next(apply(1, 'a!?'));
  const at = (index: number, offset: number) => ({ term: 1, index, offset });
  expect(events).toStrictEqual([
    { at: at(1, 4095), isSnapshot: true, state: '' },
    { at: at(2, 0), command: 'a', result: 1 },
    { at: at(2, 1), command: '!', error: new RangeError('no letter') },
    { at: at(2, 2), command: '?', error: new TypeError('a reducer must return { state, result }') },
  ]);
  expect(machine.state).toBe('a');
});

it(
  'a command follows the state$ that has it, and precedes the result of dispatch$',
  marbles((m) => {
    const { machine, action$ } = alone();
    const order: string[] = [];
    action$.subscribe();
    m.scheduler.schedule(() => {
      machine.applied$.subscribe((event) => order.push(`applied ${textOf(event)}`));
      machine.state$.subscribe((state) => order.push(`state ${state}`));
      machine.dispatch$('a').subscribe((result) => order.push(`result ${result}`));
    }, 10);
    m.expect(machine.state$, '^ 20ms !').toBeObservable('0 9ms a', { 0: '', a: 'a' });
    m.flush();
    expect(order).toEqual(['applied []', 'state ', 'state a', 'applied a', 'result 1']);
  }),
);

it(
  'a restart begins with the stored snapshot, and not with the initial state',
  marbles((m) => {
    const disk = new MemoryDisk<readonly string[], string>();
    const first = alone(disk);
    const run = first.action$.subscribe();
    const texts: string[] = [];
    m.cold<string>('10ms abcd').pipe(concatMap(first.machine.dispatch$)).subscribe();
    m.scheduler.schedule(() => {
      run.unsubscribe();
      const second = alone(disk);
      second.machine.applied$.subscribe((event) => texts.push(textOf(event)));
      second.action$.pipe(take(20)).subscribe();
    }, 20);
    m.flush();
    expect(texts).toEqual(['[abc]', 'd']);
  }),
);

it(
  'a subscriber that dispatches at its marker gets that command',
  marbles((m) => {
    const { machine, action$ } = alone();
    const texts: string[] = [];
    action$.subscribe();
    m.scheduler.schedule(() => {
      machine.applied$.subscribe((event) => {
        texts.push(textOf(event));
        if (texts.length < 3) void machine.dispatch('a');
      });
    }, 10);
    m.expect(machine.state$.pipe(map(() => 's')), '15ms ^!').toBeObservable('15ms s');
    m.flush();
    expect(texts).toEqual(['[]', 'a', 'a']);
  }),
);

it.each(['state$', 'applied$', 'appliedIndex$'] as const)(
  'a subscription from within %s gets no command that its marker has',
  (stream) => {
    const { machine, action$, texts, follow } = running();
    action$.next(apply(0, ''));
    const source$ = machine[stream] as StateMachine<unknown, never, never>['state$'];
    const watching = source$.subscribe(() => {
      if (machine.state === '') return;
      watching.unsubscribe();
      follow();
    });
    action$.next(apply(1, 'ab', 'c'));
    action$.next(apply(3, 'd'));
    expect(texts).toEqual(['[abc]', 'd']);
  },
);

it('a subscriber waits for a snapshot that is being loaded', async () => {
  const { action$, texts, follow } = running({
    save: String,
    load: (data) => Promise.resolve(data),
  });
  action$.next(apply(0, '', 'a'));
  action$.next(restore(5, 'abc'));
  action$.next(apply(5, 'd'));
  follow();
  await Promise.resolve();
  expect(texts).toEqual(['[abc]', 'd']);
});

it('the first marker precedes the changes of a reducer that works in place', () => {
  const { adapter, applied$ } = stateMachine({
    initialState: [] as string[],
    reducer: (letters: string[], letter: string) => ({
      state: letters,
      result: letters.push(letter),
    }),
    save: (letters) => letters.join(''),
    load: (text) => Array.from(text),
  });
  const seen: unknown[] = [];
  applied$.subscribe((event) =>
    seen.push('isSnapshot' in event ? [...event.state] : event.command),
  );
  const action$ = new Subject<Action>();
  action$.pipe(adapter).subscribe();
  action$.next(apply(0, '', 'ab'));
  expect(seen).toEqual([[], 'a', 'b']);
});

it('a command is emitted as it was logged, although the reducer changes it later', () => {
  type Item = { count: number };
  const { adapter, applied$ } = stateMachine({
    initialState: [] as Item[],
    reducer: (items: Item[], item: Item) => {
      for (const each of items) each.count += 1;
      return { state: items, result: items.push(item) };
    },
    save: (items) => JSON.stringify(items),
    load: (text) => JSON.parse(text) as Item[],
  });
  const commands: Item[] = [];
  applied$.subscribe((event) => 'command' in event && commands.push(event.command));
  const command = [{ count: 0 }, { count: 0 }];
  const entries = entriesOf(origin, [{ type: 'command', command }]);
  of({ type: 'apply', entries } as const)
    .pipe(adapter)
    .subscribe();
  expect(commands).toEqual([{ count: 0 }, { count: 0 }]);
});

it.each([
  ['with a subscriber, a long list of entries is applied in batches', [0, 1200, 2400, 3000]],
  ['without one, it is a single batch', [0, 3000]],
])('%s', (title, expected) => {
  const { machine, action$, texts, follow } = running();
  const lengths: number[] = [];
  if (title.startsWith('with ')) follow();
  machine.state$.subscribe(({ length }) => lengths.push(length));
  action$.next(apply(0, '', ...new Array<string>(5).fill('a'.repeat(600))));
  expect(lengths).toEqual(expected);
  expect(texts).toHaveLength(title.startsWith('with ') ? 3001 : 0);
});

it('the commands of an entry that ends the node are not emitted', () => {
  const unpack = (batch: readonly string[]) => {
    if (batch.includes('z')) throw new Error('unreadable');
    return batch;
  };
  const machine = machineOf({ pack: (commands) => commands, unpack });
  const action$ = new Subject<Action>();
  const seen: string[] = [];
  action$.pipe(machine.adapter).subscribe({ error: () => seen.push('error') });
  action$.next(apply(0, ''));
  machine.applied$.subscribe({ next: (e) => seen.push(textOf(e)), complete: () => seen.push('|') });
  action$.next(apply(1, 'a', 'z'));
  expect(seen).toEqual(['[]', 'error', '|']);
});

it('each subscriber can rebuild the state, and its cursors only grow', async () => {
  const step = fc.oneof(
    fc.array(fc.stringMatching(/^[ab!]{1,3}$/), { minLength: 1, maxLength: 3 }),
    fc.constantFrom('restore', 'subscribe', 'unsubscribe'),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), (steps) => {
      const { machine, action$ } = running();
      const followers: { state?: string; cursor: number; stop?: () => void }[] = [];
      const faults: string[] = [];
      action$.next(apply(0, ''));
      for (const each of steps) {
        const { appliedIndex: index, state } = machine;
        if (each === 'restore') action$.next(restore(index + 2, `${state}s`));
        else if (each === 'unsubscribe') followers.shift()?.stop?.();
        else if (each !== 'subscribe') action$.next(apply(index, ...each));
        else {
          const follower: (typeof followers)[number] = { cursor: -1 };
          const following = machine.applied$.subscribe((event) => {
            if (cursorOf(event) <= follower.cursor) faults.push(textOf(event));
            follower.cursor = cursorOf(event);
            if ('isSnapshot' in event) follower.state = event.state;
            else if ('result' in event) follower.state = `${follower.state}${event.command}`;
          });
          follower.stop = () => following.unsubscribe();
          followers.push(follower);
        }
        for (const follower of followers) expect(follower.state).toBe(machine.state);
      }
      expect(faults).toEqual([]);
    }),
  );
});

it('a node that is stopped between two batches applies no further entry', () => {
  const machine = machineOf();
  const action$ = new Subject<Action>();
  const run = action$.pipe(machine.adapter).subscribe();
  machine.applied$.subscribe((event) => 'command' in event && run.unsubscribe());
  action$.next(apply(0, '', 'a'.repeat(1024), 'b'));
  expect(machine.appliedIndex).toBe(2);
});
