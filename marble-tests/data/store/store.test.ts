/** The key-value store against a simple model, and its snapshots. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { StoreAdmission } from '../../../adapters/data/key-value/admission.js';
import { admissionError } from '../../node/replica/admission-error.js';
import { DecodeError } from '../../../adapters/codec/values.js';
import type { Command } from '../../../adapters/data/store/commands.js';
import { encodeCommand } from '../../../adapters/data/store/commands.js';
import { Store } from '../../../adapters/data/store/store.js';
import { commands, keys } from '../key-value/arbitraries.js';

const runs = { numRuns: 300 };
const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));

async function restored(pieces: Iterable<Uint8Array>): Promise<Store> {
  const store = new Store();
  (await store.restore(pieces))();
  return store;
}

/** A list of pairs with linear search, to compare the store with. */
class Model {
  private pairs: (readonly [string, string])[] = [];

  apply(command: Command): string {
    const name = command.key.join();
    const current = this.find(command.key);
    const { condition } = command;
    if (condition === 'absent' && current !== undefined) return 'conflict';
    if (condition instanceof Uint8Array && current !== condition.join()) return 'conflict';
    this.pairs = this.pairs.filter(([key]) => key !== name);
    if (command.type === 'put') this.pairs.push([name, command.value.join()]);
    return command.type === 'delete' && current === undefined ? 'missing' : 'done';
  }

  find(key: Uint8Array): string | undefined {
    return this.pairs.find(([name]) => name === key.join())?.[1];
  }
}

describe('the store', () => {
  it('does what a list of pairs would do, also when it starts again from a snapshot', async () => {
    const steps = fc.array(fc.oneof({ weight: 9, arbitrary: commands }, fc.constant('restart')));
    await fc.assert(
      fc.property(steps, keys, async (list, key) => {
        const model = new Model();
        let store = new Store();
        for (const step of list) {
          if (typeof step === 'string') {
            store = await restored(store.snapshot());
            continue;
          }
          expect(store.change(step)).toBe(model.apply(step));
        }
        expect(store.get(key)?.join()).toBe(model.find(key));
      }),
      runs,
    );
  });

  it('checks the expected value of puts and deletes', () => {
    const store = new Store();
    const key = bytes('color');
    const put = (value: string, condition: Uint8Array | 'absent'): string =>
      store.change({ type: 'put', key, value: bytes(value), condition });
    expect(put('blue', bytes(''))).toBe('conflict');
    expect(put('blue', 'absent')).toBe('done');
    expect(put('red', 'absent')).toBe('conflict');
    expect(put('red', bytes('blue'))).toBe('done');
    expect(store.change({ type: 'delete', key, condition: bytes('blue') })).toBe('conflict');
    expect(store.get(key)).toEqual(bytes('red'));
    expect(store.change({ type: 'delete', key, condition: bytes('red') })).toBe('done');
    expect(store.change({ type: 'delete', key, condition: null })).toBe('missing');
  });

  it('copies values, because the batch that contains them may change', () => {
    const store = new Store();
    const batch = bytes('xxxblue');
    const key = bytes('color');
    store.change({ type: 'put', key, value: batch.subarray(3), condition: null });
    batch.fill(0);
    key.fill(0);
    const value = store.get(bytes('color'));
    expect(value).toEqual(bytes('blue'));
  });
});

it('refuses puts beyond its limit, and accepts deletes', () => {
  const store = new Store({ maxStateBytes: 1000 });
  const admission = new StoreAdmission(store);
  const put = (value: string) => {
    const command = { type: 'put', key: bytes('a'), value: bytes(value), condition: null } as const;
    return admissionError(admission, encodeCommand(command));
  };
  expect(put('x'.repeat(500))).toBeNull();
  expect(put('x'.repeat(990))).toContain('--max-state');
  store.change({ type: 'put', key: bytes('b'), value: new Uint8Array(990), condition: null });
  expect(put('x')).toContain('the store is full');
  expect(store.notice).toMatch(/^uses 102 % .* --max-state .* --on-disk \(onDisk\)$/);
  store.change({ type: 'put', key: bytes('a'), value: bytes('x'), condition: null });
  expect([put('y'), put('yy')]).toEqual([null, expect.stringContaining('full')]);
  const removal = encodeCommand({ type: 'delete', key: bytes('b'), condition: null });
  expect(admissionError(admission, removal)).toBeNull();
});

it('has the same checksum for the same keys and values, whatever happened before', async () => {
  const put = (key: string, value: string): Command => ({
    type: 'put',
    key: bytes(key),
    value: bytes(value),
    condition: null,
  });
  const checksumOf = (store: Store): number | null | undefined => [...store.checksums()].at(-1);
  const [store, other] = [new Store(), new Store()];
  for (const command of [put('a', 'x'), put('b', 'y'), put('ab', 'z')]) store.change(command);
  for (const command of [put('ab', 'x'), put('b', 'y'), put('a', 'x')]) other.change(command);
  expect(checksumOf(other)).not.toBe(checksumOf(store));
  const before = store.checksums();
  store.change(put('ab', 'x'));
  expect(checksumOf(other)).toBe(checksumOf(store));
  expect([...before].at(-1)).not.toBe(checksumOf(store));
  expect(checksumOf(await restored(store.snapshot()))).toBe(checksumOf(store));
  for (const value of ['x1', '1x']) other.change(put('b', value));
  store.change(put('bx', '1'));
  store.change({ type: 'delete', key: bytes('b'), condition: null });
  expect(checksumOf(other)).not.toBe(checksumOf(store));
});

it('computes its checksum in steps of a few hundred records', () => {
  const store = new Store();
  for (let number = 10_000; number < 15_120; number += 1) {
    store.change({ type: 'put', key: bytes(`${number}`), value: bytes('x'), condition: null });
  }
  expect([...store.checksums()].length).toBeGreaterThanOrEqual(10);
});

describe('a snapshot', () => {
  it('ignores later writes, and drops the old keys when loading starts', async () => {
    const store = new Store();
    const key = bytes('color');
    store.change({ type: 'put', key, value: bytes('blue'), condition: null });
    const pieces = store.snapshot();
    store.change({ type: 'put', key, value: bytes('red'), condition: null });
    const replace = await store.restore(pieces);
    expect(() => store.get(key)).toThrow('this node is loading a snapshot');
    expect([store.size, store.bytes]).toEqual([1, 40]);
    replace();
    expect(store.get(key)).toEqual(bytes('blue'));
  });

  it('that is cut or damaged is refused: the node must not use a part of the state', async () => {
    const store = new Store();
    store.change({ type: 'put', key: bytes('a'), value: bytes('b'), condition: null });
    const [good = Uint8Array.of()] = store.snapshot();
    expect((await restored([good])).size).toBe(1);
    for (let length = 2; length < good.length; length += 1) {
      await expect(restored([good.subarray(0, length)])).rejects.toThrow(DecodeError);
    }
    await expect(restored([good, good])).rejects.toThrow(DecodeError);
    await expect(restored([Uint8Array.of(9)])).rejects.toThrow(DecodeError);
  });
});
