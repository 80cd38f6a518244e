/** `import --missing` never changes what exists. */
import { Readable } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { table } from '../../../../adapters/data/app/index.js';
import { Import } from '../../../../adapters/tools/cli/import/keys.js';
import type { JsonStore } from '../../../../adapters/tools/cli/keys/store.js';
import { withStore } from '../../../../adapters/tools/cli/keys/store.js';
import { keyValueNode } from '../../../../adapters/data/key-value/embedded.js';
import { newFolder } from '../../../data/app/served.js';
import { freeAddresses } from '../../../free-addresses.js';
import { openApp } from './app.js';

const isMissingOnly = true;
const lines = (field: string, value: unknown, keys: string): string =>
  Array.from(keys, (key) => `${JSON.stringify({ key, [field]: value })}\n`).join('');

it('leaves and counts the records of an app, also those of earlier lines', async () => {
  const { load, records } = await openApp({ rows: table(z.number()) });
  await load(lines('record', 1, 'bd'));
  expect(await load(lines('record', 2, 'abcd') + lines('record', 3, 'a'), { isMissingOnly })).toBe(
    'Imported 2 records, and left 3 that existed',
  );
  expect(await records()).toEqual({ a: 2, b: 1, c: 2, d: 1 });
});

it('goes on after a record whose unique value a later one has taken, and names both', async () => {
  const rows = table(z.object({ n: z.number() }), { indexes: { byN: { unique: ['n'] } } });
  const { load, records } = await openApp({ rows });
  await load(lines('record', { n: 1 }, 'z'));
  const lost = lines('record', { n: 1 }, 'a') + lines('record', { n: 2 }, 'b');
  await expect(load(lost, { isMissingOnly })).rejects.toThrow(
    /^left out 1 line:\nline 1: rows\/a: .*rows\/z.*\nImported 1 record/,
  );
  expect(await records()).toEqual({ b: { n: 2 }, z: { n: 1 } });
});

it('leaves the keys of a store, also large ones, and one that is written meanwhile', async () => {
  const [a = ''] = await freeAddresses(1);
  const node = keyValueNode({ id: 'a', nodes: { a }, folder: newFolder(), timeoutMs: 20_000 });
  onTestFinished(node.stop);
  for (const key of 'bcd') await node.put(key, 'x'.repeat(1 << 20));
  await withStore({ nodes: [a], timeout: 20 }, async (store) => {
    const transaction: JsonStore['transaction'] = async (request) => {
      if (request.checks) await node.put('e', 'y');
      return store.transaction(request);
    };
    const job = new Import({ transaction }, { isMissingOnly });
    const text = lines('value', '1', 'abcdef') + lines('value', '2', 'a');
    await job.run(Readable.from([Buffer.from(text)]));
    expect(job.summary).toBe('Imported 2 keys, and left 5 that existed');
  });
  const values = await Promise.all(Array.from('abcdef', (key) => node.get(key)));
  expect(values.map((value) => value?.[0]).join('')).toBe('1xxxy1');
});

it('leaves a key that exists at each write, and is gone at each read', async () => {
  const transaction = vi.fn(({ checks }: { checks?: unknown[] }) =>
    Promise.resolve(
      checks?.length === 2
        ? { outcome: 'failed', failedCheck: 0 }
        : { outcome: 'done', results: [] },
    ),
  );
  const job = new Import({ transaction: transaction as never }, { isMissingOnly });
  await job.run(Readable.from([Buffer.from(lines('value', '1', 'ab'))]));
  expect(job.summary).toBe('Imported 1 key, and left 1 that existed');
  expect(transaction).toHaveBeenCalledTimes(4);
});
