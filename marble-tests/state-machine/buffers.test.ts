/** The bytes that `decode`, `unpack` and `load` get are no Buffer. */
import { of } from 'rxjs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { clusterOf, entriesOf, origin } from '../../lib/index.js';

afterEach(() => vi.restoreAllMocks());

const body = Buffer.from('hi');

describe.each<[string, (bytes: Uint8Array) => string, number]>([
  ['toString warns once', (bytes) => bytes.toString(), 1],
  ['Buffer.from is quiet', (bytes) => Buffer.from(bytes).toString(), 0],
])('for a Buffer that comes back as a Uint8Array, %s', (_, read, count) => {
  const hi = new Uint8Array(body);
  const entries = entriesOf(origin, [{ type: 'command', command: hi }]);
  const snapshot = { position: { term: 1, index: 1 }, config: clusterOf(['a']), data: hi };

  it.each(['decode', 'unpack', 'load'] as const)('in %s', async (name) => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
    // The warning comes once in a process.
    vi.resetModules();
    const machines = await import('../../adapters/state-machine/state-machine.js');
    const { packEntries, unpackEntries } = await import('../../adapters/codec/entries.js');
    const codec = { encode: (text: unknown) => Buffer.from(String(text)), decode: read };
    const run = () => {
      if (name === 'decode') return unpackEntries(packEntries<unknown>(entries, codec), codec);
      const { adapter } = machines.stateMachine({
        reducer: (state: string, text: string) => ({ state: state + text, result: null }),
        initialState: '',
        pack: (all): Uint8Array => codec.encode(all),
        unpack: (bytes) => [read(bytes)],
        save: (state): Uint8Array => codec.encode(state),
        load: read,
      });
      return of(
        name === 'load'
          ? { type: 'restore' as const, snapshot }
          : { type: 'apply' as const, entries },
      )
        .pipe(adapter)
        .subscribe();
    };
    run();
    run();
    const warning: unknown = expect.stringContaining('Buffer.from(bytes).toString()');
    expect(warn.mock.calls.flat()).toEqual(Array.from({ length: count }, () => warning));
  });
});
