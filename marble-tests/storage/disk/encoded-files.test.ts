/** A folder that is written with or without the option `snapshots`, and opened either way. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { from, lastValueFrom } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { Codec } from '../../../adapters/codec/values.js';
import { byteCodec, textCodec, valueCodec } from '../../../adapters/codec/values.js';
import { channelNetwork, ConfigError } from '../../../adapters/network/channel/channel-network.js';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import { saveAndLoad } from '../../../adapters/storage/index.js';
import { clusterOf } from '../../../lib/index.js';

function newFolder() {
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const open = async (snapshots?: Codec<unknown>) => {
    const store = await diskStore({
      folder,
      cluster: 'c',
      node: 'a',
      commands: byteCodec,
      snapshots: snapshots as Codec<unknown>,
    });
    onTestFinished(() => store.close());
    return store;
  };
  const write = async (store: Awaited<ReturnType<typeof open>>, ...all: unknown[]) => {
    const writes = all.map((data, at) => ({
      type: 'persist' as const,
      sequence: at + 1,
      hardState: { currentTerm: 1, votedFor: null },
      entries: null,
      snapshot: { position: { term: 1, index: at + 1 }, config: clusterOf(['a']), data },
    }));
    await lastValueFrom(from(writes).pipe(store.storage)).finally(() => store.close());
  };
  return {
    open,
    write,
    files: () => readdirSync(folder).filter((name) => name.startsWith('snapshot-')),
  };
}

it('keeps one file, however many states it has saved', async () => {
  const { open, write, files } = newFolder();
  await write(await open(textCodec), 'one', '', 'one', 'three'.repeat(200_000), 'last');
  expect((await open(textCodec)).recovered.snapshot?.data).toBe('last');
  expect(files()).toHaveLength(1);
});

it('refuses to decode a state without the codec that wrote it, and changes nothing', async () => {
  const { open, write } = newFolder();
  await write(await open(textCodec), 'state');
  await expect(open()).rejects.toThrow('pass the codec that wrote it');
  await expect(open(valueCodec())).rejects.toThrow('pass the codec that wrote it');
  expect((await open(textCodec)).recovered.snapshot?.data).toBe('state');
});

it('reads a state that it wrote without a codec, also when it has one', async () => {
  const { open, write } = newFolder();
  await write(await open(), Uint8Array.of(1, 2));
  expect((await open(byteCodec)).recovered.snapshot?.data).toEqual(Uint8Array.of(1, 2));
});

it.each([undefined, valueCodec()])(
  'keeps the files of saveAndLoad, whether or not it has a codec',
  async (codec) => {
    const { open, write } = newFolder();
    const first = await open(codec);
    await write(first, await saveAndLoad(first.snapshots).save(42));
    const { snapshots, recovered } = await open(codec);
    expect(Object.keys(recovered.snapshot?.data as object)).toEqual(['digest', 'pieces', 'bytes']);
    expect(await saveAndLoad(snapshots).load(recovered.snapshot?.data)).toBe(42);
  },
);

it("fails at a snapshot of another node that it can't encode, because its log lacks that data", async () => {
  const { open, write } = newFolder();
  await expect(write(await open(textCodec), 42)).rejects.toMatchObject({ reason: 'failed' });
});

it('saves no empty file for a codec that returns text', async () => {
  const { open, write, files } = newFolder();
  const json = { encode: JSON.stringify, decode: JSON.parse } as never;
  await expect(write(await open(json), 42)).rejects.toThrow('must return a Uint8Array');
  expect(files()).toEqual([]);
});

it('warns once of a state that takes long to encode', async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  const { open, write } = newFolder();
  const large = new Uint8Array(33 << 20);
  await write(await open(byteCodec), Uint8Array.of(1), large, large);
  expect(warn.mock.calls).toEqual([[expect.stringContaining('has 33 MiB')]]);
});

it('channelNetwork refuses the files of a store, and takes a codec', async () => {
  const { snapshots } = await newFolder().open();
  const options = { cluster: 'c', id: 'a', channels: from([]), commands: byteCodec };
  // @ts-expect-error It takes a codec.
  const withFiles = () => channelNetwork({ ...options, snapshots });
  expect(withFiles).toThrow(ConfigError);
  expect(withFiles).toThrow(/^snapshots: it must be a codec .* Give the store the same codec/);
  expect(channelNetwork({ ...options, snapshots: byteCodec })).toBeTypeOf('function');
});

it('customReplica refuses the folder of a stateMachine, and releases it', async () => {
  const { open, write } = newFolder();
  await write(await open(valueCodec()), 42);
  const node = customReplica({
    id: 'a',
    initialVoters: ['a'],
    reducer: (state: number) => ({ state, result: null }),
    initialState: 0,
    store: open(valueCodec()) as never,
    network: () => from([]),
    onWarning: () => undefined,
  });
  await expect(node.started).rejects.toThrow('the data of another kind of node');
  await expect
    .poll(() => open(valueCodec()))
    .toMatchObject({ recovered: { snapshot: { data: 42 } } });
});
