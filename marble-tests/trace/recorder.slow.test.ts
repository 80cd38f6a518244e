/** Recorded nodes do the same again: from their start, and from any state in the recording. */
import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import type { FaultKind } from '../../adapters/tools/index.js';
import { simulate } from '../../adapters/tools/index.js';
import { faultKinds } from '../../adapters/tools/testing/simulation/faults.js';
import { Recorder } from '../../adapters/trace/recorder.js';
import { replay, traceOfRecordings } from '../../adapters/trace/replay.js';
import type { Packed } from '../../adapters/trace/text-writer.js';
import { PackedJson, unpackJson } from '../../adapters/trace/text-writer.js';
import { raft } from '../../lib/index.js';
import { replayNodes } from './replay.js';
import { faults as modelFaults } from './simulation.js';

/** The recordings of all nodes in a run with random faults. */
async function recordings(
  seed: number,
  faults: readonly FaultKind[] = faultKinds,
  clockOf: (id: string) => number = () => 0,
): Promise<string[]> {
  const texts = new Map<string, string>();
  await simulate({
    seed,
    nodes: [3, 5, 2][seed % 3] ?? 3,
    faults,
    shrinkRuns: 0,
    core: (config, turn) => {
      const { id } = config;
      const write = (line: string): void => {
        texts.set(id, `${texts.get(id) ?? ''}${line}\n`);
      };
      return raft(
        config,
        turn,
        new Recorder({ write, now: () => clockOf(id), stateEvery: 2000 }).create,
      );
    },
  });
  return [...texts.values()];
}

it('do the same, also without the first part of the file', async () => {
  const texts: string[] = [];
  for (let seed = 1; seed <= 25; seed += 1) texts.push(...(await recordings(seed)));
  for (const missing of [0, 0.3, 0.7]) {
    const turns = texts.flatMap((text) => [...replay([text.slice(text.length * missing)])]);
    const wrong = turns.find(
      ({ error, recorded, isDifferent }) => error !== (recorded?.error ?? null) || isDifferent,
    );
    expect(wrong, `without ${missing}`).toBeUndefined();
    expect(turns.flatMap(({ actions }) => actions).length).toBeGreaterThan(2000);
  }
});

it('give a trace that follows the rules of the paper', async () => {
  for (let seed = 1; seed <= 12; seed += 1) {
    const traces = (await recordings(seed, modelFaults)).map((text) => traceOfRecordings([text]));
    expect(replayNodes(traces).lines, `seed ${seed}`).toBeGreaterThan(100);
  }
});

it('a recording ends when it can not be written, and the node goes on', () => {
  let lines = 0;
  const write = (): void => {
    lines += 1;
    throw new Error('the disk is full');
  };
  const node = new Recorder({ write }).create({ id: 'a', initialVoters: ['a'] });
  node.timeOut();
  expect(node.take()).not.toEqual([]);
  expect(lines).toBe(1);
});

it('are aligned by their messages if a clock is a minute ahead, and drifts', async () => {
  const timesOf = async (aheadMs: number): Promise<number[]> => {
    let now = 0;
    const texts = await recordings(
      3,
      [],
      (id) => (now += 1) + (id === 'n1' ? aheadMs + Math.min(aheadMs, now >> 3, 50) : 0),
    );
    const ofMembers = texts.filter((text) => text.includes('appendEntries'));
    return [...replay(ofMembers)].map(({ at }) => at - aheadMs);
  };
  const [exact, aligned] = [await timesOf(0), await timesOf(60_000)];
  expect(exact.slice(0, 3)).toEqual([1, 2, 3]);
  expect(Math.max(...aligned.map((at, turn) => Math.abs(at - (exact[turn] ?? 0))))).toBeLessThan(
    100,
  );
});

it('packs any text and number, and restores them as JSON', async () => {
  const numbers = fc.oneof(fc.nat(40), fc.integer(), fc.maxSafeInteger(), fc.double());
  const pairs = fc.array(fc.tuple(fc.string({ unit: 'binary-ascii' }), numbers), { size: 'large' });
  const json = new PackedJson();
  await fc.assert(
    fc.property(pairs, (list) => {
      for (const [text, number] of list) json.add`["${text}",${number}]`;
      const line = JSON.stringify(json.take());
      const expected = list.map((pair) => JSON.stringify(pair)).join('');
      expect(unpackJson(JSON.parse(line) as Packed)).toBe(expected);
    }),
  );
});

it('has the same turns in packed lines, with all fields of their inputs', async () => {
  let text = '';
  const recorder = new Recorder({ write: (line) => (text += `${line}\n`), delayMs: 60_000 });
  const added = vi.spyOn(recorder, 'add');
  await simulate({
    seed: 3,
    nodes: 3,
    shrinkRuns: 0,
    core: (config, turn) => raft(config, turn, config.id === 'n1' ? recorder.create : undefined),
  });
  recorder.flush();
  const withoutValues = (value: unknown): unknown =>
    JSON.parse(
      JSON.stringify(value, (key, each: unknown) => (/^(commands|data)$/.test(key) ? 0 : each)),
    );
  const withHiddenFields = (input: object): object =>
    Object.fromEntries(Reflect.ownKeys(input).map((key) => [key, Reflect.get(input, key)]));
  const turns = [...replay([text])].filter(({ recorded }) => recorded !== null);
  expect(text).toMatch(/^\{"packed":/m);
  expect(turns.filter(({ isDifferent }) => isDifferent)).toEqual([]);
  expect(withoutValues(turns.map(({ inputs }) => inputs))).toEqual(
    withoutValues(added.mock.calls.map(([inputs]) => inputs.map(withHiddenFields))),
  );
});
