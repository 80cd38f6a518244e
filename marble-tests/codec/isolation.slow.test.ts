/** The places where a user's codec meets the buffers of rxraft. `compose/` has whole clusters. */
import { execFileSync } from 'node:child_process';
import { Packr } from 'msgpackr';
import { lastValueFrom } from 'rxjs';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { pack } from '../../adapters/codec/message-pack.js';
import { messageCodec } from '../../adapters/codec/messages.js';
import type { Codec } from '../../adapters/codec/values.js';
import { textCodec, valueCodec } from '../../adapters/codec/values.js';
import { KeyValueCluster, ReplicaCluster } from '../../adapters/tools/index.js';
import { entriesOf } from '../../lib/index.js';
import { awkward } from './awkward.js';

afterEach(() => vi.restoreAllMocks());

it('packed bytes stay as they are when a codec rewinds msgpackr', () => {
  const packr = new Packr();
  const buffer = Buffer.alloc(8192);
  packr.useBuffer(buffer);
  const bytes = pack(['frame']);
  const before = [...bytes];
  packr.useBuffer(buffer);
  packr.pack('something else');
  expect([...bytes]).toEqual(before);
});

describe.each([...Object.entries(awkward), ['of rxraft', valueCodec]] as [
  string,
  () => Codec<never>,
][])('a codec %s', (name, newCodec) => {
  it('gives each entry of a message its own command, and leaves the frame as it is', () => {
    const codec = messageCodec<unknown>(newCodec());
    const entries = entriesOf(
      { term: 1, index: 1 },
      [1, 2, 3].map((by) => ({ type: 'command', command: { by } })),
    );
    const message = {
      type: 'appendEntriesCall',
      from: 'a',
      term: 1,
      round: 1,
      commitIndex: 0,
      entries,
    } as const;
    const frame = codec.encode(message);
    expect([codec.decode(frame), codec.decode(frame)]).toEqual([message, message]);
  });

  function counters() {
    const cluster = new ReplicaCluster({
      reducer: (sum: number, { by }: { by: number }) => ({
        state: sum + by,
        result: { sum: sum + by },
      }),
      initialState: 0,
      codecs: { commands: newCodec(), results: newCodec() },
    });
    onTestFinished(() => cluster.stop());
    return cluster;
  }

  it('gives each caller of a replica its own result, and applies a requestId once', async () => {
    const cluster = counters();
    const send = (id: string, by: number) =>
      cluster.node(id).dispatch({ by }, { requestId: `add ${by}` });
    const first = await Promise.all([1, 10, 100].map((by) => send('a', by)));
    expect(first).toEqual([{ sum: 1 }, { sum: 11 }, { sum: 111 }]);
    for (const id of ['a', 'b', 'c']) {
      const again = await send(id, 10).catch(String);
      const isRandom = name === 'that encrypts';
      expect(again).toEqual(
        isRandom ? expect.stringContaining('belongs to another command') : { sum: 11 },
      );
    }
    for (const id of ['a', 'b', 'c']) expect(await cluster.node(id).read((sum) => sum)).toBe(111);
  });

  it('does not make dispatch$ warn that its argument has changed', async () => {
    const warn = vi.spyOn(console, 'warn');
    expect(await lastValueFrom(counters().node('a').dispatch$({ by: 1 }))).toEqual({ sum: 1 });
    expect(warn).not.toHaveBeenCalled();
  });

  it('leaves the values of a key-value store as they are', async () => {
    const cluster = new KeyValueCluster<string, object>({ keys: textCodec, values: newCodec() });
    onTestFinished(() => cluster.stop());
    const store = cluster.node('a');
    await Promise.all(['x', 'y'].map((key) => store.put(key, { key })));
    expect([await store.get('x'), await store.get('x')]).toEqual([{ key: 'x' }, { key: 'x' }]);
  });
});

describe('an extension of msgpackr', () => {
  /** An extension can't be removed, so this runs in a process of its own. */
  const warningsWith = (name: string) => {
    const program = `
      import { runnerImport } from 'vite';
      import { addExtension } from 'msgpackr';
      import { EMPTY } from 'rxjs';
      const file = './adapters/network/channel/channel-network.ts';
      const { module } = await runnerImport(file, { configFile: false });
      class Money {}
      addExtension({ Class: ${name}, type: 9, write: String, read: String });
      console.warn = console.log;
      const options = { cluster: 'c', channels: EMPTY, snapshots: { encode() {}, decode() {} } };
      for (const id of ['a', 'b']) module.channelNetwork({ ...options, id });`;
    return execFileSync(process.execPath, ['--input-type=module', '-e', program], {
      encoding: 'utf8',
    });
  };

  it('for a class of the program changes nothing', () => expect(warningsWith('Money')).toBe(''));

  it('for Date gets one warning', () => {
    expect(warningsWith('Date')).toMatch(/^rxraft: the program has added an extension .*\n$/);
  });
});
