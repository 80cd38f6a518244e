/** Live configuration: values, defaults and versions. */
import { asyncScheduler, map, NEVER, of, timer } from 'rxjs';
import type { Observable } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { OutcomeUnknown } from '../../../adapters/state-machine/state-machine.js';
import type {
  SettingChange,
  SettingResult,
  Settings,
} from '../../../adapters/node/recipes/settings.js';
import { liveSettings, SettingChanged, settings } from '../../../adapters/node/recipes/settings.js';
import type { ReplicaPart } from '../../../adapters/node/recipes/slices.js';
import { selectFrom } from '../../../adapters/node/reducer/select.js';
import { marbles } from '../../marbles.js';
import { ReplicaCluster } from '../replica/replica-cluster.js';
import { outcomeOf } from '../../stepped-time.js';

interface Limits {
  readonly limit: number;
  readonly color: string;
  readonly toString: string;
}
const defaults: Limits = { limit: 10, color: 'blue', toString: 'inherited by all objects' };

const validate = (name: keyof Limits, value: unknown): string | null => {
  if (name !== 'limit') return null;
  return Number.isInteger(value) && (value as number) > 0 ? null : 'a whole number from 1 on';
};

const at = { term: 1, index: 1, offset: 0 };

describe('the reducer', () => {
  const set = (state: Settings, change: Partial<SettingChange>) =>
    settings.reducer(state, { name: 'limit', value: 1, version: null, ...change }, at);

  it('counts versions, and refuses a change of another version', () => {
    const first = set({}, { value: 11, version: 0 });
    expect(first).toEqual({
      state: { limit: { value: 11, version: 1 } },
      result: { isDone: true, version: 1 },
    });
    const late = set(first.state, { value: 12, version: 0 });
    expect(late).toEqual({ state: first.state, result: { isDone: false, version: 1 } });
    expect(late.state).toBe(first.state);
    expect(set(first.state, { value: 13 }).state).toEqual({ limit: { value: 13, version: 2 } });
  });

  it('treats names of inherited properties as any other name', () => {
    for (const name of ['toString', 'constructor']) {
      const { state, result } = set({}, { name, version: 0 });
      expect(result).toEqual({ isDone: true, version: 1 });
      expect(Object.entries(state)).toEqual([[name, { value: 1, version: 1 }]]);
    }
  });
});

describe('a setting as a stream', () => {
  const states = {
    a: {},
    b: { color: { value: 'red', version: 1 } },
    c: { limit: { value: 11, version: 1 } },
    // Restored from a snapshot: a new object with the same value.
    d: { limit: { value: 11, version: 1 }, color: { value: 'red', version: 1 } },
    // Invalid here, set by another version of the program: the default applies.
    e: { limit: { value: 'many', version: 2 } },
    f: { limit: { value: 12, version: 3 } },
  };

  it(
    'emits the default, then each new value, and nothing when other settings change',
    marbles((m) => {
      const state$ = m.cold<Settings>('a-b-c-d-e-f-|', states);
      const live = liveSettings(watching(state$, of(true)), defaults, validate);
      const limits = { a: 10, c: 11, e: 10, f: 12 };
      m.expect(live.value$('limit')).toBeObservable('a---c---e-f-|', limits);
      const inherited = defaults.toString;
      m.expect(live.value$('toString')).toBeObservable('a-----------|', { a: inherited });
    }),
  );

  it(
    'emits a default only when the state has caught up, and a value that is set at once',
    marbles((m) => {
      const state$ = m.cold<Settings>('a-c-----|', states);
      const caughtUp$ = timer(4).pipe(map(() => true));
      const live = liveSettings(watching(state$, caughtUp$), defaults, validate);
      m.expect(live.value$('limit')).toBeObservable('--c-----|', { c: 11 });
      m.expect(live.value$('color')).toBeObservable('----b---|', { b: 'blue' });
    }),
  );

  it(
    'waits for a leader before it emits a default',
    marbles((m) => {
      const read$ = m.cold('-#');
      const live = liveSettings(watching(m.cold('a', states), read$), defaults, validate);
      m.expect(live.value$('limit'), '^ 999ms !').toBeObservable('-');
      expect(live.value('limit')).toBe(10);
    }),
  );

  /** A replica that goes through these states. `read$`: a linearizable read. */
  function watching(
    state$: Observable<Settings>,
    read$: Observable<unknown>,
  ): ReplicaPart<Settings, SettingChange, SettingResult> {
    const part = { select: selectFrom(state$), read: () => read$, state: {}, status$: NEVER };
    return { ...part, scheduler: asyncScheduler } as unknown as ReturnType<typeof watching>;
  }
});

describe('on three nodes', () => {
  let cluster: ReplicaCluster<Settings, SettingChange, SettingResult>;
  const liveAt = (id: string) => liveSettings(cluster.node(id), defaults, validate);

  beforeEach(() => {
    vi.useFakeTimers();
    cluster = new ReplicaCluster({ ...settings });
  });
  afterEach(async () => {
    await cluster.stop();
    vi.useRealTimers();
  });

  it('a value reaches all nodes, and a version protects it from lost updates', async () => {
    await cluster.leader();
    const [one, two] = [liveAt('a'), liveAt('b')];
    const seen: number[] = [];
    liveAt('c')
      .value$('limit')
      .subscribe((limit) => seen.push(limit));
    const [mine, yours] = [await outcomeOf(one.read('limit')), await outcomeOf(two.read('limit'))];
    expect([mine, yours]).toEqual(Array(2).fill({ value: 10, version: 0 }));
    expect(await outcomeOf(one.set('limit', 11, 0))).toBe(1);
    const refused = await outcomeOf(two.set('limit', 12, 0));
    expect(refused).toBeInstanceOf(SettingChanged);
    expect(refused).toMatchObject({ setting: 'limit', version: 1 });
    expect(await outcomeOf(two.read('limit'))).toEqual({ value: 11, version: 1 });
    expect(await outcomeOf(two.set('limit', 12, 1))).toBe(2);
    expect(await outcomeOf(two.set('limit', 13))).toBe(3);
    await vi.advanceTimersByTimeAsync(500);
    expect([one.value('limit'), seen.at(-1)]).toEqual([13, 13]);
  });

  it('a restarted node shows what was set, also without the other nodes', async () => {
    await cluster.leader();
    await outcomeOf(liveAt('a').set('limit', 42));
    await vi.advanceTimersByTimeAsync(500);
    await outcomeOf(cluster.node('c').stop());
    cluster.start('c');
    const seen: number[] = [];
    liveAt('c')
      .value$('limit')
      .subscribe((limit) => seen.push(limit));
    await vi.advanceTimersByTimeAsync(500);
    expect(seen).toEqual([42]);
    await cluster.stop();
    cluster.start('c');
    expect(liveAt('c').value('limit')).toBe(42);
  });

  it('an invalid value is refused with the reason', async () => {
    await cluster.leader();
    const refused = await outcomeOf(liveAt('a').set('limit', 0));
    expect(refused).toBeInstanceOf(RangeError);
    expect((refused as Error).message).toBe('limit: a whole number from 1 on');
    expect(await outcomeOf(liveAt('a').read('limit'))).toEqual({ value: 10, version: 0 });
  });

  it('set rejects with OutcomeUnknown as dispatch does', async () => {
    const leader = await cluster.leader();
    cluster.cut$.next([leader.id]);
    const outcome = outcomeOf(liveAt(leader.id).set('limit', 11));
    await vi.advanceTimersByTimeAsync(20_000);
    expect(await outcome).toBeInstanceOf(OutcomeUnknown);
  });
});
