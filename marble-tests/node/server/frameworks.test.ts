/** A replica with Express, Fastify and Redux Toolkit, and with values of another realm. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import type { PayloadAction } from '@reduxjs/toolkit';
import { createSlice } from '@reduxjs/toolkit';
import express from 'express';
import fastify from 'fastify';
import { expect, expectTypeOf, it, onTestFinished } from 'vitest';
import { fingerprintOf } from '../../../adapters/codec/fingerprint.js';
import { freezeState } from '../../../adapters/codec/freeze.js';
import { decodePieces, encodePieces } from '../../../adapters/codec/pieces.js';
import { valueCodec } from '../../../adapters/codec/values.js';
import { fromRedux, replica } from '../../../adapters/node/reducer/replica.js';
import { freeAddresses } from '../../free-addresses.js';

async function alone() {
  const [a = ''] = await freeAddresses(1);
  const folder = mkdtempSync(join(tmpdir(), 'frameworks-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return { id: 'a', nodes: { a }, folder, timeoutMs: 50_000 };
}

const codec = valueCodec();
const add = (sum: number, by: number): number => sum + by;

it('serves an Express app, with its replies to unknown paths and errors', async () => {
  const app = express();
  app.get('/who', (_, response) => void response.json(response.locals['who']));
  app.get('/error', () => Promise.reject(new Error('a bug')));
  const options = await alone();
  const node = replica({ ...options, ...fromRedux(add, 0), onRequest: app });
  onTestFinished(node.stop);
  await node.started;
  const get = (path: string) => fetch(`http://${options.nodes.a}${path}`);
  expect((await get('/favicon.ico')).status).toBe(404);
  expect((await get('/error')).status).toBe(500);
  expect(await (await get('/who')).json()).toHaveProperty('role');
});

it('encodes the parameters and the query of Fastify', async () => {
  const app = fastify().get('/:seat', ({ params, query }) =>
    codec.decode(codec.encode([params, query])),
  );
  expect((await app.inject('/A1?by=ann')).json()).toEqual([{ seat: 'A1' }, { by: 'ann' }]);
});

it('encodes values and states of another realm', async () => {
  const value: unknown = runInNewContext('({ a: [{ at: new Date(5) }, Uint8Array.of(1)] })');
  expect(codec.encode(value)).toEqual(codec.encode({ a: [{ at: new Date(5) }, Uint8Array.of(1)] }));
  const state: unknown = runInNewContext('({ a: [{ b: 1 }] })');
  expect(await decodePieces(encodePieces(state))).toStrictEqual({ a: [{ b: 1 }] });
});

it('treats Maps, Sets and dates of another realm in a state like its own', () => {
  const own = new Map([['a', { at: new Date(5), seats: new Set([1]) }]]);
  const code = `new Map([['a', { at: new Date(5), seats: new Set([1]) }]])`;
  const state = freezeState(runInNewContext(code) as typeof own);
  expect([...encodePieces(state)]).toEqual([...encodePieces(own)]);
  expect(fingerprintOf(state)).toBe(fingerprintOf(own));
  expect(() => state.get('a')?.seats.add(2)).toThrow('in place');
});

it.each(['constructor', 'toJSON', 'hasOwnProperty'])('encodes a query with the field %s', (key) => {
  const query = Object.create(Object.create(null) as object) as object;
  expect(codec.decode(codec.encode(Object.assign(query, { [key]: 'a' })))).toEqual({ [key]: 'a' });
});

it.each([
  'new (class Seat {})()',
  'new Map()',
  'new Date(NaN)',
  'Object.create({ __proto__: null, inherited: 1 })',
  'const a = {}; a.left = a.right = a',
])('refuses %s of another realm', (code) => {
  expect(() => codec.encode(runInNewContext(code))).toThrow("can't be encoded");
});

it('replicates a slice, also with a field named state', async () => {
  const sale = createSlice({
    name: 'sale',
    initialState: { state: 'open', seats: [] as string[] },
    reducers: { sell: ({ seats }, { payload }: PayloadAction<string>) => void seats.push(payload) },
  });
  const node = replica({ ...(await alone()), ...fromRedux(sale) });
  onTestFinished(node.stop);
  for (const seat of ['A1', 'A2']) await node.dispatch(sale.actions.sell(seat));
  expectTypeOf(node.state.seats).toEqualTypeOf<string[]>();
  expect(node.state).toEqual({ state: 'open', seats: ['A1', 'A2'] });
});

it('fromRedux names what is missing', () => {
  expect(() => fromRedux(add)).toThrow(/^initialState: /);
  expect(() => fromRedux(undefined as never)).toThrow(/^reducer: /);
});

it('infers results of several shapes', async () => {
  function reducer(free: number, seats: number) {
    if (seats > free) return { state: free, result: { ok: false as const, missing: seats - free } };
    return { state: free - seats, result: { ok: true as const, first: free } };
  }
  const node = replica({ ...(await alone()), reducer, initialState: 3 });
  onTestFinished(node.stop);
  const result = await node.dispatch(5);
  expect(result.ok ? result.first.toFixed() : result.missing.toFixed()).toBe('2');
});
