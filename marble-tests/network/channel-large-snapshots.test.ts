/** `channelNetwork` encodes and decodes a large state of `valueCodec` in steps. */
import { of, Subject } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { valueCodec } from '../../adapters/codec/values.js';
import type { Channel, NetworkEvent } from '../../adapters/network/channel/channel-network.js';
import { channelNetwork } from '../../adapters/network/channel/channel-network.js';
import type { Frame } from '../../adapters/network/channel/frames.js';
import type { Listener } from '../../adapters/network/channel/options.js';
import type { NetworkAction } from '../../lib/action.js';
import { clusterOf } from '../../lib/cluster-config.js';
import type { NetworkInput } from '../../lib/input.js';

const patience = { timeout: 10_000, interval: 5 };
const rows = Array.from({ length: 3000 }, (_, id) => ({ id, note: `${id}`.padEnd(1000) }));
const head = { position: { term: 1, index: 9 }, config: clusterOf(['a', 'b']) };

/** The nodes a and b on a channel that delivers each frame in a microtask. */
function pair(isRemote: boolean, bytes = Infinity) {
  const listeners = new Set<Listener>();
  const [inputs, events]: [NetworkInput[], NetworkEvent[]] = [[], []];
  /** The frames of a, each with the number of inputs right after its delivery. */
  const delivered: { readonly type: Frame['type']; readonly inputs: number }[] = [];
  const channelOf = (): Channel => {
    let own: Listener | undefined;
    return {
      postMessage: (data) =>
        queueMicrotask(() => {
          for (const listener of listeners) if (listener !== own) listener({ data });
          const { type, from } = data as Frame;
          if (from === 'a') delivered.push({ type, inputs: inputs.length });
        }),
      addEventListener: (type, listener) => type === 'message' && listeners.add((own = listener)),
      removeEventListener: (_, listener) => listeners.delete(listener),
    };
  };
  const [action$] = ['a', 'b'].map((id) => {
    const subject = new Subject<NetworkAction>();
    const network = channelNetwork({
      cluster: 'ours',
      id,
      channels: of({ channel: channelOf(), peer: null, isRemote }),
      commands: valueCodec(),
      snapshots: valueCodec(id === 'b' && bytes < Infinity ? { bytes } : {}),
      onEvent: (event) => events.push(event),
    });
    const subscription = network(subject).subscribe((input) => inputs.push(input));
    onTestFinished(() => subscription.unsubscribe());
    return subject;
  });
  const send = (data: unknown): void =>
    action$?.next({ type: 'installSnapshot', to: 'b', term: 1, snapshot: { ...head, data } });
  return { send, inputs, events, delivered };
}

describe.each([
  ['in one frame', false],
  ['in parts', true],
])('%s', (_, isRemote) => {
  it.each([
    ['a small state arrives with its last frame', rows.slice(0, 10), 1],
    ['a large state arrives in a later turn', rows, 0],
  ])('%s, and before the sender is done', async (_, data, atOnce) => {
    const { send, inputs, delivered } = pair(isRemote);
    send(data);
    await expect.poll(() => inputs.length, patience).toBe(2);
    expect(inputs).toMatchObject([
      { type: 'snapshotReceived', from: 'a', term: 1, snapshot: { ...head, data } },
      { type: 'snapshotSent' },
    ]);
    const first = delivered.filter(({ type }) => type === (isRemote ? 'part' : 'snapshot'));
    expect(first.at(-1)?.inputs).toBe(atOnce);
  });

  it("a large state that can't be decoded is dropped and reported", async () => {
    const { send, inputs, events } = pair(isRemote, 2e6);
    send(rows);
    const dropped = { type: 'dropped', from: 'a', reason: 'malformed' };
    await expect.poll(() => events, patience).toMatchObject([dropped]);
    expect(inputs.filter(({ type }) => type === 'snapshotReceived')).toEqual([]);
  });
});

it('the sender reads the end of a large state in a later turn', async () => {
  const { send, inputs } = pair(false);
  let reads = 0;
  send([...rows, Object.defineProperty({}, 'id', { enumerable: true, get: () => ++reads })]);
  expect(reads).toBe(0);
  await expect.poll(() => inputs.length, patience).toBe(2);
  expect(reads).toBeGreaterThan(0);
});
