/** A program may load two releases of the package, and give one node the parts of both. */
import { firstValueFrom, NEVER, switchMap } from 'rxjs';
import { describe, expect, it } from 'vitest';
import type * as clocks from '../../adapters/clock/index.js';
import type * as machines from '../../adapters/state-machine/state-machine.js';
import type * as stores from '../../adapters/storage/memory-store.js';
import type * as cores from '../../lib/index.js';
import type { Version } from './versions.js';
import { baseline, current } from './versions.js';

type Batch = readonly number[];

const reducer = (sum: number, by: number) => ({ state: sum + by, result: sum + by });

describe.each<[string, Version, Version]>([
  ['a core of this version on a store of the baseline', current, baseline],
  ['a core of the baseline on a store of this version', baseline, current],
])('%s', async (_, ofCore, ofStore) => {
  const { loop, raft, selectRole } = await ofCore.import<typeof cores>('rxraft');
  const { clock } = await ofCore.import<typeof clocks>('rxraft/clock');
  const { stateMachine } = await ofCore.import<typeof machines>('rxraft/state-machine');
  const { MemoryDisk, memoryStore } = await ofStore.import<typeof stores>('rxraft/storage/memory');

  async function add(disk: stores.MemoryDisk<Batch, number>, by: number, isRecovered = true) {
    const store = memoryStore(disk);
    const { adapter, dispatch$ } = stateMachine({ reducer, initialState: 0 });
    const core = raft({ id: 'a', initialVoters: ['a'], ...(isRecovered && store.recovered) });
    const sum$ = loop(core, {
      clock: clock({ electionTimeoutMs: 20 }),
      storage: store.storage,
      network: () => NEVER,
      stateMachine: adapter,
    }).pipe(
      selectRole(),
      switchMap((role) => (role === 'leader' ? dispatch$(by) : NEVER)),
    );
    return firstValueFrom(sum$).finally(() => store.close());
  }

  it('keeps its state over a restart, and is refused without `recovered`', async () => {
    const disk = new MemoryDisk<Batch, number>();
    expect(await add(disk, 1)).toBe(1);
    await expect(add(disk, 10, false)).rejects.toMatchObject({ reason: 'foreign' });
    expect(await add(disk, 2)).toBe(3);
  });
});
