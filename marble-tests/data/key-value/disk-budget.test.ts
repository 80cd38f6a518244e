/** The option `onDisk` and its default limit, as far as they need no SQLite. */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { followDisk } from '../../../adapters/data/key-value/server/disk-budget.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { replica } from '../../../adapters/node/reducer/replica.js';
import { budgetNotice } from '../../../adapters/state-machine/memory/budget.js';

let folder: string;
beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'budget-'))));
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(folder, { recursive: true });
});

async function limitAfter(measured: readonly number[], totalBytes = 1e14): Promise<number> {
  const budget = { maxBytes: Infinity };
  const follow = followDisk(budget, folder);
  for (const freeBytes of measured) await follow({ freeBytes, totalBytes });
  return budget.maxBytes;
}

it.each([
  [[0], '1 bytes'],
  [[600e6], '50 MB'],
  [[61e9], '10 GB'],
  [[9e12], '1.5 TB'],
  [[61e9, 121e9], '20 GB'],
  [[61e9, 7e9], '10 GB'],
  [[61e9, 7e9, 7e9], '1000 MB'],
])('after free space of %j, the limit is %s', async (measured, size) => {
  const maxBytes = await limitAfter(measured);
  expect(budgetNotice({ bytes: maxBytes, maxBytes }, '')).toContain(`of its ${size}:`);
});

it("counts the node's own files as space, and no others", async () => {
  for (const name of ['log-0000000001', 'snapshot-ab.part', 'records.sqlite-wal', 'trace']) {
    writeFileSync(join(folder, name), new Uint8Array(1200));
  }
  expect(await limitAfter([1200])).toBe(400);
});

it('sets no limit on a file system that reports no size', async () => {
  expect(await limitAfter([0], 0)).toBe(Infinity);
});

const place = () => ({ id: 'a', nodes: { a: '127.0.0.1:1' }, folder });

it.each<unknown>(['false', 1])('refuses onDisk: %j before it touches the folder', (onDisk) => {
  expect(() => keyValueNode({ ...place(), onDisk: onDisk as boolean })).toThrow(
    'onDisk: give true or false',
  );
  expect(readdirSync(folder)).toEqual([]);
});

it('refuses onDisk for a reducer', () => {
  const reducer = (state: number) => ({ state, result: null });
  const options = { ...place(), reducer, initialState: 0, onDisk: true };
  expect(() => replica(options)).toThrow('onDisk: the state of a reducer is in memory');
});
