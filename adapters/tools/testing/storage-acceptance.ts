/**
 * The contract of a store, wherever it keeps its data. To test a store of your own:
 *
 *     storageAcceptance(it, async () => {
 *       const folder = await mkdtemp(join(tmpdir(), 'store-'));
 *       return { open: () => myStore(folder), remove: () => rm(folder, { recursive: true }) };
 *     });
 */
import { clusterOf, emptyEntries, entriesOf, origin } from '../../../lib/index.js';
import { recoveredOf, triedAfterOf } from '../../../lib/internal.js';
import type { LogEntry, LogPosition } from '../../../lib/index.js';
import { check, checkEqual } from './check.js';
import type { Bytes, Write } from './storage-model.js';
import { recoveredContent, nothing, applyWrite } from './storage-model.js';
import type { StorageUnderTest } from './storage-run.js';
import { randomRun, Run } from './storage-run.js';

/**
 * Registers the suite with `test` or `it` of a test runner. `setup` makes an empty backend for each
 * test.
 */
export function storageAcceptance(
  test: (name: string, body: () => void | Promise<void>) => void,
  setup: () => StorageUnderTest | Promise<StorageUnderTest>,
): void {
  const on = (name: string, body: (backend: StorageUnderTest) => Promise<void>) => {
    test(name, async () => {
      const backend = await setup();
      try {
        await body(backend);
      } finally {
        await backend.remove?.();
      }
    });
  };
  acknowledgementTests(on);
  recoveryTests(on);
  replacementTests(on);
  endTests(on);
}

type On = (name: string, body: (backend: StorageUnderTest) => Promise<void>) => void;

function acknowledgementTests(on: On): void {
  on('acknowledges every write, in order and cumulatively', async (backend) => {
    const run = new Run(await backend.open());
    for (let term = 1; term <= 50; term += 1) run.persist(vote(term));
    await run.settled();
    const sorted = [...new Set(run.answers)].sort((a, b) => a - b);
    checkEqual(run.answers, sorted, 'each acknowledgement has a higher number');
    checkEqual(run.acknowledged, 50, 'the last acknowledgement covers the last write');
    run.persist(vote(51));
    await run.settled();
    checkEqual(run.acknowledged, 51, 'the next write');
    await run.close();
  });

  on('numbers start again with each run', async (backend) => {
    for (const term of [1, 2]) {
      const run = new Run(await backend.open());
      run.persist(vote(term));
      await run.settled();
      checkEqual(run.answers, [1], `run ${term}`);
      await run.close();
    }
  });

  on('a second subscription ends with an error', async (backend) => {
    const store = await backend.open();
    const first = new Run(store);
    const second = new Run(store);
    checkEqual(second.ending, 'failed', 'the second');
    first.persist(vote(1));
    await first.close();
    await expectContent(backend, [vote(1)], 'the first still works');
  });
}

function recoveryTests(on: On): void {
  on('a new store is empty', async (backend) => {
    const run = new Run(await backend.open());
    checkEqual(recoveredContent(run.store.recovered), nothing, 'at the first opening');
    await run.close();
    await expectContent(backend, [], 'at the second, with nothing written');
  });

  on('the generation grows with every opening, durably', async (backend) => {
    let before = -1;
    for (let round = 0; round < 4; round += 1) {
      const run = new Run(await backend.open());
      const { generation } = run.store.recovered;
      check(Number.isSafeInteger(generation) && generation > before, `${generation} > ${before}`);
      before = generation;
      await (round % 2 === 0 ? run.crash() : run.close());
    }
  });

  for (const ending of ['close', 'crash'] as const) {
    on(`recovers acknowledged writes after a ${ending}`, async (backend) => {
      const run = new Run(await backend.open());
      const writes = [vote(3), { entries: after(origin, term(3), command(1)) }, vote(4)];
      for (const write of writes) run.persist(write);
      await run.settled();
      await run[ending]();
      await expectContent(backend, writes, `after a ${ending}`);
    });
  }

  on('recovers the triedAfter of the last hardState, or none', async (backend) => {
    for (const marks of [{ triedAfter: 0 }, { triedAfter: 3 }, {}]) {
      const run = new Run(await backend.open());
      run.persist({ hardState: { currentTerm: 3, votedFor: 'b', ...marks } });
      await run.close();
      const store = await backend.open();
      await store.close();
      const found = triedAfterOf(store.recovered);
      if (found !== undefined) checkEqual(found, marks.triedAfter, 'triedAfter');
    }
  });

  on('recovers appends in the order of their indexes', async (backend) => {
    // Keys that are sorted as text put 100 before 99.
    // Keep this many writes: tests of stores may count them.
    const appends = Array.from({ length: 120 }, (_, at) => ({
      entries: after({ term: 1, index: at + 1 }, command(at)),
    }));
    const writes = [{ ...vote(1), entries: after(origin, term(1)) }, ...appends];
    const run = new Run(await backend.open());
    for (const write of writes) run.persist(write);
    await run.close();
    await expectContent(backend, writes, 'all of them');
  });

  on('recovers commands and snapshots byte for byte', async (backend) => {
    const text = new TextEncoder().encode('{"__proto__":{"a":1},"constructor":0}');
    const all = Uint8Array.from({ length: 256 }, (_, at) => at);
    const long = Uint8Array.from({ length: 1 << 20 }, (_, at) => (at * 31 + (at >>> 8)) & 255);
    const list = [term(1), ...[text, new Uint8Array(0), all, long].map(commandOf)];
    const config = { voters: ['__proto__'], newVoters: ['constructor'], nonVoters: ['\u{1f9ea}'] };
    const write = {
      ...vote(1),
      snapshot: { position: { term: 1, index: 7 }, config, data: long },
      entries: after({ term: 1, index: 7 }, ...list.slice(1), { type: 'config', config }),
    };
    const run = new Run(await backend.open());
    run.persist({ ...vote(1), entries: after(origin, ...list) });
    run.persist(write);
    await run.close();
    await expectContent(backend, [write], 'all of them');
    check(!('a' in {}), 'no prototype was changed');
  });

  on('recovers entries without commands as such', async (backend) => {
    const entries = { ...after(origin, term(1)), length: 1000 };
    const valued = after({ term: 1, index: 1000 }, command(7));
    const cut = emptyEntries({ term: 1, index: 1000 });
    let expected: Write[] = [];
    for (const write of [{ ...vote(1), entries }, { entries: valued }, { entries: cut }]) {
      const run = new Run(await backend.open());
      run.persist(write);
      await run.close();
      await expectContent(
        backend,
        (expected = [...expected, write]),
        'a thousand, and perhaps one',
      );
    }
    const again = await backend.open();
    checkEqual(again.recovered.entries, entries, 'a thousand entries, one term, no commands');
    await again.close();
  });

  on('the recovered value does not change with later writes', async (backend) => {
    const config = clusterOf(['a', 'b']);
    const list = after(origin, term(1), command(1), { type: 'config', config }, command(2));
    const first = new Run(await backend.open());
    first.persist({ ...vote(3), entries: list });
    await first.close();
    const run = new Run(await backend.open());
    const before = structuredClone(run.store.recovered);
    run.persist({ ...vote(4), entries: after({ term: 1, index: 2 }, term(4), command(5)) });
    await run.settled();
    checkEqual(run.store.recovered, before, 'the value is fresh');
    await run.close();
  });
}

function replacementTests(on: On): void {
  const five = after(origin, term(1), ...[2, 3, 4, 5].map(command));
  const at = (index: number): LogPosition => ({ term: index === 0 ? 0 : 1, index });
  const snapshotAt = (position: LogPosition) => ({
    snapshot: { position, config: clusterOf(['a']), data: Uint8Array.of(position.index) },
  });
  const other = { term: 2, index: 3 };
  const cases: [string, ...Write[]][] = [
    ['entries behind the last', { entries: after(at(5), command(6)) }],
    ['entries from the middle on', { entries: after(at(3), term(2), command(6)) }],
    ['no entries from the middle on', { entries: emptyEntries(at(3)) }],
    ['entries from the start on', { entries: after(origin, term(2)) }],
    ['no entries at all', { entries: emptyEntries(origin) }],
    ['no entries behind the last', { entries: emptyEntries(at(5)) }],
    [
      'entries from the middle on, twice',
      { entries: after(at(4), term(2), command(6), command(7)) },
      { entries: after(at(2), term(3), command(8)) },
      { entries: after({ term: 3, index: 3 }, command(9)) },
    ],
    ['a snapshot in the middle', snapshotAt(at(3))],
    ['a snapshot at the end, and more', snapshotAt(at(5)), { entries: after(at(5), command(6)) }],
    ['a snapshot and entries behind it', { ...snapshotAt(at(3)), entries: after(at(3), term(2)) }],
    ['a snapshot and a cut behind it', { ...snapshotAt(at(3)), entries: emptyEntries(at(3)) }],
    ['a snapshot of another history (§7)', snapshotAt(other)],
    [
      'a snapshot of another history, and more',
      snapshotAt(other),
      { entries: after(other, term(3)) },
    ],
    ['a snapshot far ahead', snapshotAt({ term: 2, index: 90 })],
    [
      'a cut within what a snapshot left of one append',
      snapshotAt(at(2)),
      { entries: after(at(4), term(2), command(6)) },
      snapshotAt({ term: 2, index: 5 }),
    ],
  ];
  for (const [name, ...writes] of cases) {
    on(`keeps ${name}`, async (backend) => {
      const all = [{ ...vote(3), entries: five }, ...writes];
      const run = new Run(await backend.open());
      for (const write of all) run.persist(write);
      await run.close();
      await expectContent(backend, all, 'asked for together');
      await expectContent(backend, all, 'opened again');
    });
  }

  on('keeps random valid writes through crashes', async (backend) => {
    let possible = [nothing];
    for (let seed = 1; seed <= 40; seed += 1) possible = await randomRun(backend, seed, possible);
  });
}

function endTests(on: On): void {
  on('finishes pending writes when its actions complete, then completes', async (backend) => {
    const run = new Run(await backend.open());
    for (const each of [1, 2, 3]) run.persist(vote(each));
    run.action$.complete();
    await run.until(() => false);
    checkEqual(run.ending, 'completed', 'completes when its actions complete');
    checkEqual(run.acknowledged, 3, 'after the last answer');
    await run.store.close();
    await expectContent(backend, [vote(3)], 'all is found again');
  });

  on('completes at once without writes', async (backend) => {
    const run = new Run(await backend.open());
    run.action$.complete();
    checkEqual(run.ending, 'completed', 'completes when its actions complete');
    await run.store.close();
    await run.store.close();
  });

  on('passes on an error of its actions', async (backend) => {
    const run = new Run(await backend.open());
    run.action$.error(new Error('the node is dead'));
    checkEqual(run.ending, 'failed', 'at once');
    await run.store.close();
  });

  on(
    'unsubscribing is a crash: no more acknowledgements, any number of the oldest writes is kept',
    async (backend) => {
      const run = new Run(await backend.open());
      const writes = Array.from({ length: 20 }, (_, at) => vote(at + 1));
      for (const write of writes) run.persist(write);
      const { acknowledged } = run;
      await run.crash();
      checkEqual(run.acknowledged, acknowledged, 'nothing is answered afterwards');
      const again = await backend.open();
      const { currentTerm, votedFor } = again.recovered;
      check(currentTerm >= acknowledged && currentTerm <= 20, `term ${currentTerm}`);
      checkEqual(votedFor, currentTerm === 0 ? null : `n${currentTerm}`, 'of one write');
      await again.close();
    },
  );
}

async function expectContent(
  backend: StorageUnderTest,
  writes: Write[],
  message: string,
): Promise<void> {
  const store = await backend.open();
  recoveredOf({ id: 'a', ...store.recovered });
  checkEqual(recoveredContent(store.recovered), writes.reduce(applyWrite, nothing), message);
  await store.close();
}

function vote(currentTerm: number): Write {
  return { hardState: { currentTerm, votedFor: `n${currentTerm}` } };
}

function term(number: number): LogEntry<Bytes> {
  return { type: 'term', term: number };
}

function command(byte: number): LogEntry<Bytes> {
  return commandOf(Uint8Array.of(byte));
}

function commandOf(bytes: Bytes): LogEntry<Bytes> {
  return { type: 'command', command: bytes };
}

function after(position: LogPosition, ...list: LogEntry<Bytes>[]) {
  return entriesOf(position, list);
}
