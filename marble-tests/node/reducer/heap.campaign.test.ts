/** Clients can't exhaust the heap of a replica. The details depend on the version of Node. */
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { expect, it } from 'vitest';
import { oldGenerationLimit } from '../../../adapters/state-machine/memory/heap.js';
import { freeAddresses } from '../../free-addresses.js';

/** A compiler thread can keep garbage alive. */
const measuring = '--expose-gc --single-threaded';

/** Runs a module in a new process, and returns its output. `env.FOLDER` is an empty folder. */
async function run(flags: string, contents: string): Promise<string> {
  const FOLDER = await mkdtemp(join(tmpdir(), 'heap-'));
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: '.' },
    bundle: true,
    packages: 'external',
    format: 'esm',
    write: false,
  });
  const options = { env: { FOLDER }, timeout: 100_000 };
  const running = promisify(execFile)(
    process.execPath,
    [...flags.split(' '), '--input-type=module'],
    options,
  );
  running.child.stdin?.end(outputFiles[0]?.text);
  return (await running.finally(() => rm(FOLDER, { recursive: true }))).stdout;
}

it.each([
  [1000, '', undefined, 900],
  [342, '--max-old-space-size=150', undefined, 150],
  [342, '--max-old-space-size=99 --max_old_space_size=150', undefined, 150],
  [1000, '--max-semi-space-size=128', undefined, 616],
  [148, '', 100, 100],
])(
  'a heap of %i MiB with flags "%s" and worker limit %s holds %i MiB',
  (heap, flags, worker, old) => {
    expect(oldGenerationLimit(heap * 2 ** 20, flags, worker) / 2 ** 20).toBe(old);
  },
);

it('costly kinds of values need at most their estimated heap, within 5 %', async () => {
  const program = `
    import { freeze } from './adapters/codec/freeze.js';
    import { valueCodec } from './adapters/codec/values.js';
    const kinds = [
      () => 'abc', () => 2n ** 62n,
      () => 0.5, () => [], () => ({}), () => new Uint8Array(64), (n) => new Date(1e12 + n),
      (n) => 7n ** 90n + BigInt(n), (n) => '€' + String(n).padEnd(200), (n) => ({ ['k' + n]: 0 }),
      () => ({ 0: 0 }), () => ({ 1000: 0 }), () => ({ 1000: 0, 2500: 0 }), () => ({ 99999: 0 }),
    ];
    const codec = valueCodec();
    const used = () => (gc(), gc(), process.memoryUsage().heapUsed);
    const encode = (kind) => {
      const length = 12e6 / codec.heapBytes(codec.encode(kind(0)));
      return codec.encode(Array.from({ length }, (_, n) => kind(n)));
    };
    const measure = (bytes) => {
      const before = used();
      globalThis.value = freeze(codec.decode(bytes));
      return (used() - before) / codec.heapBytes(bytes);
    };
    for (const kind of kinds) {
      globalThis.value = null;
      const ratio = measure(encode(kind));
      if (ratio > 1.05) console.log(String(kind), ratio);
    }`;
  expect(await run(measuring, program)).toBe('');
});

it('the computed size of a state is its heap after a restore, within 25 %', async () => {
  const program = `
    import { List, OrderedMap, OrderedSet } from 'immutable';
    import { encodePieces, PiecesDecoder } from './adapters/codec/pieces.js';
    import { Tally } from './adapters/state-machine/memory/state-bytes.js';
    const list = (length, item) => Array.from({ length }, (_, n) => item(n));
    const pairs = (length) => list(length, (n) => ['k' + n, n]);
    const wide = {};
    for (let n = 0; n < 30; n += 1) wide['field' + n] = n;
    const items = [
      (n) => n + 0.5, (n) => ({ id: n, done: false }), () => wide, () => ({ 2026: 0, 2027: 0 }),
      (n) => ({ id: String(n).padEnd(36), name: 'u' + n, at: 1e12, tags: ['aa'], ok: true }),
      (n) => '€'.repeat(99) + n, (n) => new Date(n), () => new Uint8Array(64), () => 7n ** 90n,
      (n) => new Set([n]), () => ({ 1000: 0 }),
    ];
    const kinds = [
      ...items.map((item) => (length) => list(length, item)),
      (length) => new Map(pairs(length)), (length) => OrderedMap(pairs(length)),
      (length) => OrderedSet(list(length, Number)), (length) => List(list(length, String)),
    ];
    const options = { immutable: List() };
    const used = () => (gc(), gc(), process.memoryUsage().heapUsed);
    const computed = (state) => {
      const tally = new Tally();
      Array.from(tally.count(state));
      return tally.heap;
    };
    const restore = (kind) => {
      const decoder = new PiecesDecoder(options);
      const state = kind(Math.round((3e6 / computed(kind(500))) * 500));
      for (const piece of encodePieces(state, options)) decoder.add(piece);
      globalThis.restored = decoder.end();
      return computed(state);
    };
    for (const [at, kind] of kinds.entries()) {
      const bytes = restore(kind);
      const before = used();
      globalThis.restored = null;
      const ratio = (before - used()) / bytes;
      if (Math.abs(ratio - 1) > 0.25) console.log(String(items[at] ?? kind), ratio);
    }`;
  expect(await run(measuring, program)).toBe('');
});

it.for([
  ['small records', 'Array(1000).fill({ id: 1, done: false })', 10],
  ['sparse objects', 'Array(100).fill({ 1000: 0 })', 30],
  ['bytes', 'new Uint8Array(250_000)', 20],
])(
  'a replica that is full of %s accepts only commands that shrink it',
  async ([, value, atOnce]) => {
    const [address] = await freeAddresses(1);
    const program = `
    import { setTimeout } from 'node:timers/promises';
    import { decodePieces, encodePieces } from './adapters/codec/pieces.js';
    import { replica } from './adapters/node/reducer/replica.js';
    const reducer = (list, add) => ({ state: add ? [...list, add] : [], result: null });
    const node = replica({
      id: 'a',
      nodes: { a: '${address}' },
      folder: process.env.FOLDER,
      timeoutMs: 60_000,
      reducer,
      initialState: [],
      shrinksState: (command) => command === null,
    });
    const value = ${value};
    const add = () => node.dispatch(value).then(() => 'done', (error) => error.name);
    const burst = () => Promise.all(Array.from({ length: ${atOnce} }, add));
    const addOnce = () => node.dispatch('first', { requestId: 'once' });
    await addOnce();
    while (node.state.length < 3000 && !(await burst()).includes('StateFull')) await setTimeout(20);
    console.log(node.state.length < 3000 ? 'full' : 'unlimited');
    // A follower that loads the leader's snapshot needs room for a second state.
    await decodePieces(encodePieces(node.state, { pieceBytes: 20_000 }));
    // A client goes on trying, while ten minutes pass for the node.
    let skippedMs = 0;
    const now = performance.now.bind(performance);
    performance.now = () => now() + skippedMs;
    for (; skippedMs < 600_000; skippedMs += 60_000) await burst().then(() => setTimeout(20));
    // A repeated request still gets its first result.
    await addOnce();
    const clear = () => node.dispatch(null).catch(() => setTimeout(20).then(clear));
    await clear();
    for (; (await add()) !== 'done'; skippedMs += 1000) await setTimeout(100);
    console.log('works');
    await node.stop();`;
    expect(await run('--max-old-space-size=100', program)).toBe('full\nworks\n');
  },
);

it('a state of small records grows beside a cache that is larger', async () => {
  const [address] = await freeAddresses(1);
  const program = `
    import { setTimeout } from 'node:timers/promises';
    import { replica } from './adapters/node/reducer/replica.js';
    const records = (length) => Array.from({ length }, (_, id) => ({ id, x: 1, y: 2, z: 3 }));
    const node = replica({
      id: 'a',
      nodes: { a: '${address}' },
      folder: process.env.FOLDER,
      timeoutMs: 60_000,
      reducer: (lists, count) => ({ state: [...lists, records(count)], result: null }),
      initialState: [],
    });
    const add = () => node.dispatch(10_000).catch((error) => {
      if (error.name !== 'Overloaded') throw error;
      return setTimeout(50).then(add);
    });
    globalThis.cache = [];
    while (cache.push(Array(130_000).fill(0.5)) <= 60) await add().then(() => setTimeout(20));
    console.log(node.state.length);
    await node.stop();`;
  expect(await run('--max-old-space-size=200', program)).toBe('60\n');
});

it('a counter works beside more buffers than a state may have', async () => {
  const [address] = await freeAddresses(1);
  const program = `
    import { setTimeout } from 'node:timers/promises';
    import { replica } from './adapters/node/reducer/replica.js';
    const node = replica({
      id: 'a',
      nodes: { a: '${address}' },
      folder: process.env.FOLDER,
      timeoutMs: 60_000,
      reducer: (sum) => ({ state: sum + 1, result: null }),
      initialState: 0,
    });
    globalThis.cache = [];
    while (cache.push(Buffer.alloc(20e6)) <= 40) await node.dispatch(1).then(() => setTimeout(10));
    console.log(node.state);
    await node.stop();`;
  expect(await run('--max-old-space-size=100', program)).toBe('40\n');
});
