/** A store writes one batch at a time, and an error ends the run. */
import { Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';
import type { Operation } from '../../adapters/storage/log-writer.js';
import { Run } from '../../adapters/tools/testing/storage-run.js';
import { nothing, applyWrite } from '../../adapters/tools/testing/storage-model.js';
import { clusterOf } from '../../lib/cluster-config.js';
import { emptyEntries, entriesOf } from '../../lib/entries.js';
import { origin } from '../../lib/position.js';
import {
  command,
  history,
  MemoryBackend,
  openAt,
  opened,
  place,
  whole,
  written,
} from './memory-backend.js';

it('a store is closed before its refusal is reported, so that it can be opened again (G10)', async () => {
  const order: string[] = [];
  const database = new MemoryBackend([['00', '00']]);
  database.close = async () => {
    await turn();
    order.push('closed');
  };
  await openAt(database).catch(() => order.push('refused'));
  expect(order).toEqual(['closed', 'refused']);
});

const turn = () => new Promise((resolve) => setImmediate(resolve));

/** A store whose writes end when `ends$` emits null or an error. */
async function heldStore() {
  const database = new MemoryBackend();
  const store = await openAt(database);
  const ends$ = new Subject<Error | null>();
  const calls: (readonly Operation[] | 'close')[] = [];
  const write = database.batch.bind(database);
  database.batch = async (operations) => {
    calls.push(operations);
    const error = await new Promise<Error | null>((resolve) => ends$.subscribe(resolve));
    if (error) throw error;
    await write(operations);
  };
  database.close = async () => void calls.push('close');
  const run = new Run(store);
  const persist = (count: number) => {
    for (; count > 0; count -= 1) run.persist({ hardState: { currentTerm: 1, votedFor: null } });
  };
  return { run, persist, ends$, calls };
}

describe('writes', () => {
  it('are in the database when they are acknowledged', async () => {
    const database = new MemoryBackend();
    const run = new Run(await openAt(database));
    let memory = nothing;
    for (const write of history) {
      run.persist(write);
      memory = applyWrite(memory, write);
      await run.settled();
      expect(await opened(new MemoryBackend(database.dump()))).toEqual(memory);
    }
    await run.close();
  });

  it('G8: are one batch: term, vote, snapshot, truncation and append', async () => {
    const { run, ends$, calls } = await heldStore();
    const log = [{ type: 'term' as const, term: 1 }, command(1), command(2), command(3)];
    run.persist({ entries: entriesOf(origin, log) });
    ends$.next(null);
    await run.settled();
    const position = { term: 1, index: 2 };
    run.persist({
      hardState: { currentTerm: 3, votedFor: null },
      snapshot: { position, config: clusterOf(['a']), data: Uint8Array.of(9) },
      entries: entriesOf(position, [{ type: 'term', term: 3 }]),
    });
    ends$.next(null);
    await run.settled();
    expect(calls).toHaveLength(2);
    const operations = (calls[1] ?? []) as readonly Operation[];
    const keys = operations.map(({ type, key }) => `${type} ${String.fromCharCode(key[0] ?? 0)}`);
    expect(keys).toEqual(['put s', 'put r', 'put h']);
    ends$.next(null);
    await run.close();
  });

  it('that fail end the run: nothing more is acknowledged or written (G3)', async () => {
    const { run, persist, ends$, calls } = await heldStore();
    persist(3);
    ends$.next(new Error('no space left'));
    await run.settled();
    persist(1);
    await turn();
    expect([run.ending, run.answers, calls.length]).toEqual(['failed', [], 1]);
    expect(run.error).toMatchObject({ name: 'StoreError', location: place.where });
    await run.store.close();
  });

  it('that do not fit the log end the run, and are not written', async () => {
    const config = clusterOf(['a']);
    const tooOld = { position: { term: 1, index: 3 }, config, data: Uint8Array.of(1) };
    for (const write of [
      { entries: emptyEntries({ term: 3, index: 10 }) },
      { entries: emptyEntries({ term: 2, index: 8 }) },
      { entries: emptyEntries({ term: 1, index: 4 }) },
      { snapshot: tooOld },
    ]) {
      const database = await written();
      const run = new Run(await openAt(database));
      run.persist(write);
      await run.settled();
      expect([run.ending, run.answers]).toEqual(['failed', []]);
      expect((run.error as Error).message).toContain('the write is invalid');
      await run.store.close();
      expect(await opened(database)).toEqual(whole);
    }
  });

  it('in flight complete before the store is closed; later ones fail', async () => {
    const { run, persist, ends$, calls } = await heldStore();
    persist(2);
    let closed = false;
    const closing = run.store.close().then(() => (closed = true));
    const twice = run.store.close();
    await turn();
    expect([calls.length, closed]).toEqual([1, false]);
    ends$.next(null);
    await Promise.all([closing, twice]);
    await turn();
    expect(calls.slice(1)).toEqual(['close']);
    expect([run.answers, run.ending]).toEqual([[1], 'failed']);
  });
});
