/** `keyValueNode` with a real port and folder. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { first, firstValueFrom, lastValueFrom, switchMap, toArray } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { keyValueClient, NotApplied } from '../../../adapters/data/key-value/client.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { freeAddresses } from '../../free-addresses.js';

it('keeps revisions and deadlines through a restart, and leaves nothing running', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'rxraft-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const [a = ''] = await freeAddresses(1);
  const running = (): number =>
    process.getActiveResourcesInfo().filter((kind) => /TCP|Timeout/.test(kind)).length;
  const before = running();
  const options = { id: 'a', nodes: { a }, folder, timeoutMs: 30_000 };
  const old = keyValueNode(options);
  await old.put('kept', 'v', { ttlMs: 3_600_000 });
  const { entries } = await old.list();
  await old.put('short', 'v', { ttlMs: 100 });
  await old.stop();

  const store = keyValueNode(options);
  const poll = { timeout: 20_000 };
  await expect.poll(async () => (await store.list()).entries, poll).toEqual(entries);
  const client = keyValueClient([a], { webSocket: WebSocket });
  const { revision: after } = await client.list();
  const streams = [store.watch$({ all: true }), store.lease$({ ttlMs: 600_000 })] as const;
  const ended = Promise.all([lastValueFrom(streams[0]), lastValueFrom(streams[1])]);
  await firstValueFrom(streams[1].pipe(switchMap((lease) => store.put('held', 'v', { lease }))));
  for (const { watch$ } of [store, client]) {
    const deleted$ = watch$({ all: true }, { after }).pipe(
      first((event) => event.type === 'changes' && event.changes[0]?.value === undefined),
    );
    expect(await firstValueFrom(deleted$)).toMatchObject({ changes: [{ key: 'held' }] });
    expect(await firstValueFrom(watch$({ all: true }, { after: 0 }))).toMatchObject({
      type: 'current',
      values: [{ key: 'kept' }],
    });
  }
  client.close();
  await store.stop();
  await ended;
  await expect(store.list()).rejects.toThrow(NotApplied);
  expect(await firstValueFrom(streams[0].pipe(toArray()))).toEqual([]);
  await expect.poll(running, poll).toBeLessThanOrEqual(before + 1);
});
