/** A power loss at any time leaves what was acknowledged, or more of what was written (G1–G9). */
import { tap } from 'rxjs';
import { expect, it } from 'vitest';
import { Run } from '../../../adapters/tools/testing/storage-run.js';
import {
  randomOf,
  recoveredContent,
  applyWrite,
} from '../../../adapters/tools/testing/storage-model.js';
import type { Write } from '../../../adapters/tools/testing/storage-model.js';
import { entriesOf } from '../../../lib/entries.js';
import { command, history, memories, newFolder, openAt, step } from './history.js';
import { RecordedDisk } from './recorded-disk.js';

/** Two runs: the second continues the files of the first. */
async function recordHistory(isWaiting: boolean): Promise<RecordedDisk> {
  const disk = new RecordedDisk();
  const folder = newFolder();
  await disk.record(async () => {
    let before = 0;
    for (const writes of [history.slice(0, 6), history.slice(6)]) {
      const store = await openAt(folder);
      const first = before;
      const run = new Run({
        ...store,
        storage: (action$) =>
          store
            .storage(action$)
            .pipe(
              tap(({ sequence }) =>
                disk.events.push({ type: 'acknowledged', sequence: first + sequence }),
              ),
            ),
      });
      for (const write of writes) {
        run.persist(write);
        if (isWaiting) await run.settled();
      }
      await run.close();
      before += writes.length;
    }
  });
  return disk;
}

it.each([
  ['one after the other', true],
  ['at once', false],
])('a power loss loses nothing acknowledged of writes %s', async (_, isWaiting) => {
  const disk = await recordHistory(isWaiting);
  expect(disk.acknowledgedBefore(Infinity)).toBe(history.length);
  let states = 0;
  for (let end = 1; end <= disk.events.length; end += step) {
    const acknowledged = disk.acknowledgedBefore(end);
    const possible = memories.slice(acknowledged).map((each) => JSON.stringify(each));
    for (const [at, kept] of [0, 1, 0.6].entries()) {
      const folder = newFolder();
      await disk.lose(folder, end, kept, randomOf(end * 10 + at));
      const title = `before event ${end}, ${kept} of the rest kept`;
      const store = await openAt(folder).catch((error: unknown) => {
        throw new Error(title, { cause: error });
      });
      const memory = recoveredContent(store.recovered);
      expect(possible, title).toContain(JSON.stringify(memory));
      states += 1;
      if (at < 2) {
        await store.close();
        continue;
      }
      // What was lost does not come back after the next write.
      const term = memory.hardState.currentTerm + 1;
      const last = memory.log.at(-1)?.position ?? memory.base;
      const write: Write = {
        hardState: { currentTerm: term, votedFor: null },
        entries: entriesOf(last, [{ type: 'term', term }, command(1)]),
      };
      const run = new Run(store);
      run.persist(write);
      await run.close();
      const again = await openAt(folder);
      await again.close();
      expect(recoveredContent(again.recovered), title).toEqual(applyWrite(memory, write));
    }
  }
  expect(states).toBeGreaterThan(100 / step);
});
