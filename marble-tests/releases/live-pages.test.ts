/** Patches, equal subscriptions and optimistic updates between this version and release 0.3. */
import { firstValueFrom } from 'rxjs';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import type * as client from '../../adapters/app/client/connect.js';
import { cleanUp } from '../cluster/cluster.js';
import type { Page } from './pages.js';
import { startCounter } from './pages.js';
import type { Version } from './versions.js';
import { current, releasesWithApps } from './versions.js';

afterEach(cleanUp);

const [release] = releasesWithApps as [Version];
const linesOf = (length: number): string[] => Array.from({ length }, (_, at) => `line ${at}`);

/** Resolves when the page shows its first value of `lines`. */
async function open(version: Version, url: string) {
  const { connect } = await version.import<typeof client>('rxraft/app/client');
  const frames: string[] = [];
  const values: string[][] = [];
  class RecordingSocket extends WebSocket {
    constructor(address: string) {
      super(address);
      this.on('message', (data: Buffer) => frames.push(String(data)));
    }
  }
  const page = connect(url, { webSocket: RecordingSocket }) as unknown as Page;
  onTestFinished(() => page.close());
  page.query.lines().subscribe((value) => values.push(value));
  await expect.poll(() => values).toHaveLength(1);
  return { ...page, frames, values };
}

it('an old page gets whole values, while a new page of the same node gets patches', async () => {
  const url = await startCounter(current);
  const [old, fresh] = [await open(release, url), await open(current, url)];
  for (const by of [20, 1]) {
    await old.command.add(by);
    await expect.poll(() => fresh.values).toEqual(old.values);
  }
  expect(old.values).toEqual([0, 20, 21].map(linesOf));
  expect(old.frames.join()).not.toContain('"patch"');
  expect(fresh.frames.join()).toContain('"patch"');
});

it('each late equal subscription gets the newest value from an old node', async () => {
  const url = await startCounter(release);
  const [reader, writer] = [await open(current, url), await open(release, url)];
  for (const by of [20, 0, 1]) {
    const count = await writer.command.add(by);
    expect(await firstValueFrom(reader.query.lines())).toEqual(linesOf(count));
  }
});

it('an optimistic update ends with the result or the refusal of an old node', async () => {
  const { optimistic } = await current.import<typeof client>('rxraft/app/client');
  const { command, query, values } = await open(current, await startCounter(release));
  const add = optimistic(command.add, (view) =>
    view.update(query.lines, undefined, (lines) => [...lines, 'pending']),
  );
  await add(1);
  // Without `track`, a value may show both the command and its update before the result.
  expect([values[1], values.splice(0).at(-1)]).toEqual([['pending'], ['line 0']]);
  await expect(add(-1)).rejects.toMatchObject({ code: 'negative' });
  expect(values).toEqual([['line 0', 'pending'], ['line 0']]);
});
