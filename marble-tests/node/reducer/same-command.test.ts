/** A replica and its client refuse a command that would arrive changed. */
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import type { WebSocket } from 'ws';
import { client } from '../../../adapters/node/reducer/client.js';
import { ReplicaCluster } from '../../../adapters/tools/testing/replica-cluster.js';
import { changedByJson, json, keptByJson, refusedByDefault } from '../../codec/commands.js';
import { outcomeOf } from '../../stepped-time.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const counter = {
  initialState: 0,
  reducer: (count: number) => ({ state: count + 1, result: count + 1 }),
};

/** The results of the command and of its two neighbours. */
async function outcomesAround(command: unknown, codecs: object): Promise<unknown> {
  const { dispatch } = new ReplicaCluster({ ...counter, ids: ['a'], codecs }).node('a');
  return outcomeOf(Promise.all([1, command, 2].map((each) => dispatch(each).catch(String))));
}

const refusal = (text: string): unknown => expect.stringContaining(`NotApplied: ${text}. `);

it.each(refusedByDefault)('by default, %s', async (text, command) => {
  expect(await outcomesAround(command, {})).toEqual([1, refusal(text), 2]);
});

it.each(changedByJson)('with an own codec, %s', async (text, command) => {
  expect(await outcomesAround(command, { commands: json })).toEqual([1, refusal(text), 2]);
});

it.each(keptByJson)('with an own codec, %s is applied', async (_, command) => {
  expect(await outcomesAround(command, { commands: json })).toEqual([1, 2, 3]);
});

it('40 levels of shared arrays are too large', async () => {
  const shared = Array.from({ length: 40 }).reduce((part) => [part, part], 'x'.repeat(1000));
  const tooLarge: unknown = expect.stringContaining('larger than');
  expect(await outcomesAround(shared, {})).toEqual([1, tooLarge, 2]);
});

it.each([
  ['command.body is a Buffer', { body: Buffer.from('hi') }, {}],
  ['command.at is a Date, but comes back as a text', { at: new Date(0) }, { commands: json }],
])('a client does not connect if %s', async (text, command, codecs) => {
  const webSocket = vi.fn() as unknown as typeof WebSocket;
  const { dispatch, close } = client(['node.invalid:7001'], { codecs, webSocket });
  onTestFinished(close);
  expect(await dispatch(command).catch(String)).toEqual(refusal(text));
  expect(webSocket).not.toHaveBeenCalled();
});
