/** A batch that no option has asked for must not exceed what the store takes. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { firstValueFrom, noop } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { clock } from '../../adapters/clock/clock.js';
import { valueCodec } from '../../adapters/codec/values.js';
import { memoryNetwork } from '../../adapters/network/memory-network.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { diskStore } from '../../adapters/storage/disk/disk-store.js';
import { loop } from '../../lib/loop.js';
import { raft } from '../../lib/raft.js';

it("a burst stays within the limit of the store's codec", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-batches-'));
  const commands = valueCodec<readonly string[]>({ bytes: 1000 });
  const snapshots = valueCodec<number>();
  const store = await diskStore({ cluster: 'x', node: 'a', folder, commands, snapshots });
  const machine = stateMachine<number, string, null>({
    reducer: (count) => ({ state: count + 1, result: null }),
    initialState: 0,
  });
  const running = loop(raft({ id: 'a', initialVoters: ['a'], ...store.recovered }), {
    clock: clock(),
    storage: store.storage,
    network: memoryNetwork<readonly string[], number>().node('a'),
    stateMachine: machine.adapter,
  }).subscribe({ error: noop });
  onTestFinished(async () => {
    running.unsubscribe();
    await store.close();
    rmSync(folder, { recursive: true });
  });
  await firstValueFrom(machine.appliedIndex$);
  await Promise.all(Array.from({ length: 200 }, () => machine.dispatch('x'.repeat(50))));
  expect(machine.state).toBe(200);
});
