/** The options of `keyValueNode` and `startApp`. */
import { syncBuiltinESMExports } from 'node:module';
import v8 from 'node:v8';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { storeSettingsOf } from '../../../adapters/data/key-value/server/host.js';
import { newFolder, startOne } from '../app/served.js';
import { freeAddresses } from '../../free-addresses.js';

// The limit that V8 chooses in containers of up to 512 MiB.
const smallHeap = { ...v8.getHeapStatistics(), heap_size_limit: 259 << 20 };

it.each([
  [0, 129],
  [64, 5],
  [128, 45],
  [256, 129],
  [384, 129],
  [2 ** 44, 129],
])('a memory limit of %i MiB allows a state of %i MiB', (memory, state) => {
  vi.spyOn(process, 'constrainedMemory').mockReturnValue(memory * 2 ** 20);
  // `vi.mock` would miss the modules that an earlier test file has loaded.
  vi.spyOn(v8, 'getHeapStatistics').mockReturnValue(smallHeap);
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
  expect(storeSettingsOf({ folder: 'data' }).maxStateBytes >> 20).toBe(state);
});

async function startStore(options: object): Promise<unknown> {
  const [a = ''] = await freeAddresses(1);
  const node = keyValueNode({ id: 'a', nodes: { a }, folder: newFolder(), ...options });
  onTestFinished(node.stop);
  return node;
}

describe.each<[string, typeof startStore]>([
  ['keyValueNode', startStore],
  ['startApp', startOne],
])('%s', (_, start) => {
  it.each([
    ['authorize', () => null],
    ['onPageRequest', () => null],
    ['auditName', () => ''],
    ['routes', []],
    ['contacts', []],
    ['scheduler', null],
  ])('refuses the option %s', async (field, value) => {
    await expect(start({ [field]: value })).rejects.toMatchObject({ name: 'ConfigError', field });
  });

  it('ignores such an option without a value', async () => {
    await expect(start({ authorize: undefined })).resolves.toHaveProperty('stop');
  });
});
