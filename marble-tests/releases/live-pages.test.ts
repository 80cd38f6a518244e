/** Patches, equal subscriptions and optimistic updates between this version and the releases. */
import { firstValueFrom } from 'rxjs';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import type * as client from '../../adapters/app/client/connect.js';
import { cleanUp } from '../cluster/cluster.js';
import type { Page } from './pages.js';
import { startCounter } from './pages.js';
import type { Version } from './versions.js';
import { current, releasesWithApps, releasesWithFiles, third } from './versions.js';

afterEach(cleanUp);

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

it('a page of 0.3 gets whole values, while later pages of the same node get patches', async () => {
  const url = await startCounter(current);
  const old = await open(third, url);
  const later = await Promise.all([...releasesWithFiles, current].map((each) => open(each, url)));
  for (const by of [20, 1]) {
    await old.command.add(by);
    for (const { values } of later) await expect.poll(() => values).toEqual(old.values);
  }
  expect(old.values).toEqual([0, 20, 21].map(linesOf));
  expect(old.frames.join()).not.toContain('"patch"');
  for (const { frames } of later) expect(frames.join()).toContain('"patch"');
});

it.each(releasesWithApps)(
  'each late equal subscription gets the newest value from a node of $number',
  async (release) => {
    const url = await startCounter(release);
    const [reader, writer] = [await open(current, url), await open(release, url)];
    for (const by of [20, 0, 1]) {
      const count = await writer.command.add(by);
      expect(await firstValueFrom(reader.query.lines())).toEqual(linesOf(count));
    }
  },
);

it.each([
  ...releasesWithApps.map((node) => ({ page: current, node })),
  ...releasesWithFiles.map((page) => ({ page, node: current })),
])(
  'an optimistic update ends with the result or the refusal: page $page.number, node $node.number',
  async ({ page, node }) => {
    const { optimistic } = await page.import<typeof client>('rxraft/app/client');
    const { command, query, values } = await open(page, await startCounter(node));
    const add = optimistic(command.add, (view) =>
      view.update(query.lines, undefined, (lines) => [...lines, 'pending']),
    );
    await add(1);
    // 0.3 has no `track`, so a value may show both the command and its update before the result.
    if (node !== third) expect(values).toEqual([[], ['pending'], ['line 0']]);
    expect([values[1], values.splice(0).at(-1)]).toEqual([['pending'], ['line 0']]);
    await expect(add(-1)).rejects.toMatchObject({ code: 'negative' });
    expect(values).toEqual([['line 0', 'pending'], ['line 0']]);
  },
);
