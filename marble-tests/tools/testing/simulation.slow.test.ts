/**
 * The simulator finds no violation in a correct cluster, repeats runs exactly, and finds, shortens
 * and draws violations. Which bugs it finds is tested by marble-tests/mutants.
 */
import { List, OrderedMap } from 'immutable';
import { concatMap, filter, finalize, map, merge, Subject, tap } from 'rxjs';
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { runCampaign, type Totals } from '../../../adapters/tools/testing/campaign/campaign.js';
import { faultKinds, Random } from '../../../adapters/tools/testing/simulation/faults.js';
import type { Core } from '../../../adapters/tools/testing/simulation/node.js';
import { RareFaults } from '../../../adapters/tools/testing/simulation/rare-faults.js';
import type { SimulationOptions } from '../../../adapters/tools/testing/simulation/simulate.js';
import { simulate } from '../../../adapters/tools/testing/simulation/simulate.js';
import { Violation } from '../../../adapters/tools/testing/simulation/violation.js';
import type { SimulatedInput } from '../../../adapters/tools/testing/invariants/checker.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import { positionedEntries } from '../../../lib/entries.js';
import type { LogEntries } from '../../../lib/index.js';
import { raft } from '../../../lib/index.js';
import { scriptedRun } from '../../trace/simulation.js';

/** A core that, from some write on, assumes that writes are durable at once. */
function hastyFrom(sequence: number): Core {
  return (config, turn) => (input$) => {
    const early$ = new Subject<SimulatedInput>();
    const late$ = input$.pipe(
      filter((input) => input.type !== 'persisted' || input.sequence < sequence),
      finalize(() => early$.complete()),
    );
    return merge(late$, early$).pipe(
      raft(config, turn),
      tap((action) => {
        if (action.type !== 'persist' || action.sequence < sequence) return;
        early$.next({ type: 'persisted', sequence: action.sequence });
      }),
    );
  };
}

const hasty = hastyFrom(4);

async function violationOf<S, C, R>(options: SimulationOptions<S, C, R>): Promise<Violation> {
  try {
    await simulate(options);
  } catch (error) {
    if (error instanceof Violation) return error;
    throw error;
  }
  throw new Error(`seed ${options.seed} breaks no invariant`);
}

/** For bugs that some seeds do not reveal. */
async function firstViolation<S, C, R>(
  options: Omit<SimulationOptions<S, C, R>, 'seed'>,
): Promise<Violation> {
  for (let seed = 1; seed <= 100; seed += 1) {
    try {
      await simulate({ ...options, seed, shrinkRuns: 0 });
    } catch (error) {
      if (error instanceof Violation) return error;
      throw error;
    }
  }
  throw new Error('no seed breaks an invariant');
}

describe('a campaign', () => {
  let totals: Totals;
  beforeAll(async () => {
    const everything = { firstSeed: 1, seeds: 300, steps: null, nodes: [3, 5, 7] };
    totals = await runCampaign({ ...everything, faults: faultKinds });
  });

  it('breaks no invariant, and recovers when the faults end', () => {
    expect(totals).toMatchObject({ seeds: 300, violation: null });
  });

  it('injects every fault, and commits commands', () => {
    for (const kind of faultKinds) expect(totals.faults[kind], kind).toBeGreaterThan(15);
    expect(totals.elections).toBeGreaterThan(300);
    expect(totals.commands).toBeGreaterThan(1500);
    expect(totals.reads).toBeGreaterThan(600);
  });
});

describe('a run', () => {
  it.each([
    ['a patient leader is cut off during a read', 766383796, 5],
    ['a copy has a snapshot beyond the entries in flight', 766412097, 3],
  ])('recovers if %s', async (_, seed, nodes) => {
    await expect(simulate({ seed, nodes, shrinkRuns: 0 })).resolves.toMatchObject({ seed });
  });

  it('is equal for the same seed, and differs for another seed', async () => {
    const run = (seed: number) => simulate({ seed, nodes: 5 });
    const first = await run(11);
    expect(await run(11)).toEqual(first);
    expect((await run(12)).digest).not.toBe(first.digest);
    expect(first.digest).toMatch(/^[0-9a-f]{16}$/);
  });

  it('does not depend on runs at the same time', async () => {
    const alone = await simulate({ seed: 3 });
    const together = await Promise.all([1, 2, 3, 4].map((seed) => simulate({ seed })));
    expect(together[2]).toEqual(alone);
  });

  it('injects only the given faults', async () => {
    for (let seed = 1; seed <= 10; seed += 1) {
      const { faults } = await simulate({ seed, faults: ['crash', 'drop'] });
      const seen = faultKinds.filter((kind) => faults[kind] > 0);
      expect(['crash', 'drop']).toEqual(expect.arrayContaining(seen));
    }
    const { faults, commands } = await simulate({ seed: 1, faults: [] });
    expect(Object.values(faults).every((count) => count === 0)).toBe(true);
    expect(commands).toBeGreaterThan(0);
  });

  it.each([1, 2, 4, 6])('breaks no invariant with %i voters', async (nodes) => {
    for (let seed = 1; seed <= 10; seed += 1) {
      expect((await simulate({ seed, nodes })).commits).toBeGreaterThan(0);
    }
  });

  it('rejects invalid options', async () => {
    await expect(simulate({ seed: 1.5 })).rejects.toThrow('seed');
    await expect(simulate({ seed: 1, nodes: 8 })).rejects.toThrow('nodes');
    const half = { seed: 1, initialState: {} };
    await expect(simulate(half)).rejects.toThrow('together');
  });
});

it('a run is the same if the core unloads each command that it has applied', async () => {
  let loads = 0;
  const core: Core = (config, turn) => {
    /** The entries that were given to the store, by index and term. */
    const stored = new Map<string, Uint8Array>();
    const store = (entries: LogEntries<Uint8Array> | null = null): void => {
      for (const { position, entry } of entries === null ? [] : positionedEntries(entries)) {
        if (entry.type === 'command') stored.set(JSON.stringify(position), entry.command);
      }
    };
    const load = (entries: LogEntries<Uint8Array>): LogEntries<Uint8Array> => {
      const commands = [...positionedEntries(entries)].map(({ position, entry }) => {
        if (entry.type !== 'command') return undefined;
        if (entry.command.some(Boolean)) return entry.command;
        loads += 1;
        return stored.get(JSON.stringify(position));
      });
      return { ...entries, commands: entries.commands && commands };
    };
    store(config.entries);
    const unload = { keepBytes: 0, placeholderOf: (each: Uint8Array) => each.map(() => 0) };
    return (input$) =>
      raft(
        { ...config, unload },
        turn,
      )(input$).pipe(
        map((action) => {
          if (action.type === 'persist') store(action.entries);
          if (action.type !== 'sendMessage' && action.type !== 'broadcastMessage') return action;
          const { message } = action;
          if (message.type !== 'appendEntriesCall') return action;
          return { ...action, message: { ...message, entries: load(message.entries) } };
        }),
      );
  };
  for (let seed = 1; seed <= 80; seed += 1) {
    const { digest } = await simulate({ seed, core: raft });
    expect(await simulate({ seed, core, shrinkRuns: 0 })).toMatchObject({ digest });
  }
  expect(loads).toBeGreaterThan(100);
});

describe('a violation', () => {
  it('is found: a message is sent before the state it depends on is durable', async () => {
    const { rule } = await violationOf({ seed: 1, core: hasty, shrinkRuns: 0 });
    expect(rule).toMatch(/^\(8\) n\d .*not durable/);
  });

  it('is shortened, and can be reproduced', async () => {
    const long = await violationOf({ seed: 1, core: hasty, shrinkRuns: 0 });
    const short = await violationOf({ seed: 1, core: hasty });
    expect(short.rule.slice(0, 3)).toBe(long.rule.slice(0, 3));
    expect(short.reproduction.steps).toBeLessThanOrEqual(long.reproduction.steps);
    expect(short.decisions.length).toBeLessThan(long.decisions.length / 2);
    expect(short.history.length).toBeLessThan(long.history.length);
    const again = await violationOf({ ...short.reproduction, core: hasty, shrinkRuns: 0 });
    expect(again.digest).toBe(short.digest);
    expect(again.history).toEqual(short.history);
  });

  it('is shortened with at most `shrinkRuns` runs', async () => {
    let runs = 0;
    const counting: Core = (config, turn) => {
      if (config.id === 'n1' && config.generation === 1) runs += 1;
      return hastyFrom(12)(config, turn);
    };
    await violationOf({ seed: 1, core: counting, shrinkRuns: 7 });
    // One to find it, one to record its history.
    expect(runs).toBe(2 + 7);
  });

  it('is reproduced with empty disks, also with a store of the user', async () => {
    type Bytes = Uint8Array;
    const disks = new Map<string, MemoryDisk<Bytes, Bytes>>();
    const openStore: SimulationOptions['openStore'] = ({ id, isNew, scheduler }) => {
      const disk = (isNew ? null : disks.get(id)) ?? new MemoryDisk<Bytes, Bytes>();
      disks.set(id, disk);
      return memoryStore(disk, { scheduler, writeMs: () => 1 });
    };
    const { rule, history } = await violationOf({ seed: 1, core: hasty, openStore });
    expect(rule).toMatch(/^\(8\) n\d .*not durable/);
    expect(history.at(-1)?.text).toBe(rule);
  });

  it('is reported even if a second run does not reproduce it', async () => {
    let runs = 0;
    const core: Core = (config, turn) => {
      if (config.id === 'n1' && config.generation === 1) runs += 1;
      return (runs === 1 ? hasty : raft)(config, turn);
    };
    const { rule } = await violationOf({ seed: 1, core });
    expect(rule).toMatch(/^\(8\) .*not in a second run/);
  });

  it('has a diagram with a line for each node', async () => {
    const { diagram, rule, history } = await violationOf({ seed: 1, core: hasty });
    expect(diagram).toMatch(/^n1 +[A-Za-z/=#~+!-]+$/m);
    expect(diagram).toMatch(/^cluster +[-+]*!$/m);
    expect(diagram).toContain('! violation');
    expect(diagram.trimEnd().endsWith(rule)).toBe(true);
    expect(history.at(-1)).toMatchObject({ mark: '!', text: rule });
    expect(
      Math.max(
        ...diagram
          .split('\n')
          .slice(0, 5)
          .map((line) => line.length),
      ),
    ).toBeLessThan(80);
  });

  it('is not reported for a store or a core that uses promises', async () => {
    const openStore: SimulationOptions['openStore'] = ({ id, isNew, scheduler }) => {
      const disk = (isNew ? null : disks.get(id)) ?? new MemoryDisk<Uint8Array, Uint8Array>();
      disks.set(id, disk);
      const store = memoryStore(disk, { scheduler, writeMs: () => 1 });
      const storage: typeof store.storage = (action$) =>
        action$.pipe(
          store.storage,
          concatMap((input) => Promise.resolve(input)),
        );
      return { ...store, storage };
    };
    const disks = new Map<string, MemoryDisk<Uint8Array, Uint8Array>>();
    const core: Core = (config, turn) => (input$) =>
      input$.pipe(
        concatMap((input) => Promise.resolve(input)),
        raft(config, turn),
      );
    for (const own of [{ openStore }, { core }]) {
      expect((await simulate({ seed: 2, ...own })).commits).toBeGreaterThan(0);
    }
  });

  it('is found: a store that loses acknowledged writes', async () => {
    const openStore: SimulationOptions['openStore'] = () => memoryStore(new MemoryDisk());
    expect((await firstViolation({ openStore })).rule).toMatch(/^\(S\) the store of n\d/);
  });

  it('is found: a store that throws when its node ends, also at the end of the run', async () => {
    const openStore: SimulationOptions['openStore'] = ({ scheduler }) => {
      const store = memoryStore(new MemoryDisk<Uint8Array, Uint8Array>(), { scheduler });
      const fail = (): never => {
        throw new RangeError('no such place');
      };
      return { ...store, storage: (action$) => store.storage(action$).pipe(finalize(fail)) };
    };
    const { rule, history } = await violationOf({ seed: 1, openStore, faults: [], steps: 0 });
    expect(rule).toMatch(/^\(T\) n\d ends with .*no such place/s);
    expect(history.at(-1)?.text).toBe(rule);
  });

  it('is found: a node that ends with an error', async () => {
    const core: Core = (config, turn) => (input$) =>
      input$.pipe(
        raft(config, turn),
        tap((action) => {
          if (action.type === 'roleChanged' && action.role === 'leader') throw new Error('no!');
        }),
      );
    expect((await firstViolation({ core })).rule).toMatch(/^n\d died: Error: no!/);
  });

  it("is found: a state that can't be saved", async () => {
    const state: unknown = Symbol('state');
    const reducer = () => ({ state, result: null });
    const application = { reducer, initialState: null, command: () => 1, faults: [] };
    expect((await firstViolation(application)).rule).toMatch(/^n\d died: TypeError: a value can't/);
  });

  it('is found: a cluster that elects no leader', async () => {
    const core: Core = (config, turn) => (input$) =>
      input$.pipe(
        filter((input) => input.type !== 'timedOut'),
        raft(config, turn),
      );
    expect((await violationOf({ seed: 1, core, shrinkRuns: 3 })).rule).toMatch(/^\(L\) no leader/);
  });
});

describe('a reducer of the user', () => {
  const counter = {
    reducer: (sum: number, add: number) => ({ state: sum + add, result: sum + add }),
    initialState: 0,
    command: () => 1,
  };

  it('is replicated', async () => {
    const report = await simulate({ seed: 1, ...counter, invariant: (sum) => sum >= 0 });
    expect(report.commands).toBeGreaterThan(0);
  });

  const keyOf = (count: number) => `k${(count * 7) % 40}`;
  it.each<[string, unknown, (all: never, count: number) => unknown]>([
    ['a Map', new Map(), (map: Map<string, number>, n) => new Map(map).set(keyOf(n), n)],
    ['a Set', new Set(), (set: Set<string>, n) => new Set(set).add(keyOf(n))],
    [
      'an OrderedMap',
      OrderedMap(),
      (map: OrderedMap<string, number>, n) => map.delete(keyOf(n + 3)).set(keyOf(n), n),
    ],
    ['a List', List([0, 0]), (list: List<number>, n) => list.push(n).shift()],
  ])('may keep %s in its state, and must be pure with it', async (_, all, next) => {
    const application = (skew: () => number) => ({
      initialState: { all, count: 0 },
      reducer: (state: { all: unknown; count: number }) => ({
        state: { all: next(state.all as never, state.count + skew()), count: state.count + 1 },
        result: null,
      }),
      command: () => 1,
    });
    for (const seed of [1, 2, 3]) {
      expect((await simulate({ seed, ...application(() => 0) })).commands).toBeGreaterThan(0);
    }
    let calls = 0;
    const { rule } = await firstViolation(application(() => (calls += 1)));
    expect(rule).toContain('the states of two nodes differ');
  });

  it('may throw, if it does so on every node', async () => {
    const reducer = (sum: number): never => {
      throw new Error(`enough: ${sum}`);
    };
    expect((await simulate({ seed: 1, ...counter, reducer })).commands).toBeGreaterThan(0);
  });

  it('E15: must be pure: results', async () => {
    let calls = 0;
    const reducer = (sum: number) => ({ state: sum + 1, result: (calls += 1) });
    const { rule } = await firstViolation({ ...counter, reducer });
    expect(rule).toMatch(/^\(4\) n\d has another result for command \d+: is the reducer pure\?/);
  });

  it('must be pure: states', async () => {
    let calls = 0;
    const reducer = () => ({ state: (calls += 1), result: 0 });
    const { rule } = await firstViolation({ ...counter, reducer });
    expect(rule).toContain('the states of two nodes differ');
  });

  it('must keep its invariant', async () => {
    const invariant = (sum: number): void => {
      if (sum > 2) throw new Error(`${sum} is too much`);
    };
    const { rule } = await firstViolation({ ...counter, invariant });
    expect(rule).toMatch(/^\(I\) the state of n\d breaks its invariant: Error: 3 is too much/);
  });
});

it('no false violation if the healthy majority is too small for a pending membership change', () => {
  const cluster = scriptedRun({ profile: { batchesTurns: true }, keepsHistory: true });
  const leader = cluster.leader();
  cluster.advance(1000);
  const config = { voters: ['a', 'b', 'c'], newVoters: ['a', 'b'], nonVoters: [] };
  cluster.clients.changeConfig(leader, config);
  expect(cluster.world.checker.view(leader).log.latestConfig?.newVoters).toEqual([]);
  // The recovery repairs as few nodes as it can: without the change, b and c.
  const chance = vi
    .spyOn(Random.prototype, 'chance')
    .mockReturnValueOnce(false)
    .mockReturnValue(true);
  onTestFinished(() => chance.mockRestore());
  (Reflect.get(cluster, 'recovery') as { start(): void }).start();
  expect(cluster.world.history.lines.map(({ text }) => text)).toContain('faults end for a,b');
});

it('a candidate that lost its disk returns, although no other node has its term', () => {
  const cluster = scriptedRun();
  const { checker } = cluster.world;
  const leader = cluster.leader();
  cluster.advance(1000);
  const { term } = checker.view(leader);
  const candidate = cluster.member(leader === 'a' ? 'b' : 'a');
  cluster.isolate(candidate.id);
  candidate.inject({ type: 'received', message: { type: 'timeoutNow', from: leader, term } });
  cluster.advance(10);
  expect(checker.view(candidate.id)).toMatchObject({ role: 'candidate', term: term + 1 });

  const faults: unknown = new RareFaults(cluster.world, new Map(), () => undefined);
  (faults as { loseDisk(member: unknown): void }).loseDisk(candidate);
  expect(candidate.isDiskLost).toBe(true);
  cluster.network.cut.clear();
  cluster.propose(leader);
  cluster.advance(2000);
  expect(candidate.isDiskLost).toBe(false);
  expect(checker.view(leader).term).toBe(term);
  expect(cluster.violation).toBeNull();
});

it('a node that lost its disk returns, although a crash has erased the highest term', () => {
  const cluster = scriptedRun();
  const { checker, time } = cluster.world;
  const leader = cluster.leader();
  cluster.advance(1000);
  const { term } = checker.view(leader);
  const [candidate, lost] = ['a', 'b', 'c']
    .filter((id) => id !== leader)
    .map((id) => cluster.member(id));
  if (!candidate || !lost) throw new Error('expected two followers');
  candidate.stalledUntilMs = time.now + 100;
  candidate.inject({ type: 'received', message: { type: 'timeoutNow', from: leader, term } });
  cluster.advance(10);
  expect(checker.view(candidate.id).term).toBe(term + 1);

  const faults: unknown = new RareFaults(cluster.world, new Map(), () => undefined);
  (faults as { loseDisk(member: unknown): void }).loseDisk(lost);
  // No part of the pending write survives.
  const below = vi.spyOn(Random.prototype, 'below').mockReturnValue(0);
  candidate.crash();
  below.mockRestore();
  candidate.start();
  expect(checker.view(candidate.id).term).toBe(term);
  cluster.advance(500);
  cluster.propose(leader);
  cluster.advance(2000);
  expect([lost.isDiskLost, checker.view(leader).term, cluster.violation]).toEqual([
    false,
    term,
    null,
  ]);
});
