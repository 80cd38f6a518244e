/** Snapshots that a leader sends: their frames, the whole snapshot, and the state in it. */
import { byteCodec, DecodeError, valueCodec } from '../../../adapters/codec/values.js';
import { packSnapshot, unpackSnapshot } from '../../../adapters/codec/entries.js';
import { keyValueMachine } from '../../../adapters/data/key-value/machine.js';
import { Store } from '../../../adapters/data/store/store.js';
import { ReplicatedState } from '../../../adapters/node/replica/state/replicated-state.js';
import {
  SnapshotConnection,
  SnapshotReceiver,
} from '../../../adapters/network/websocket/snapshot.js';
import { encodedSnapshots, inlineSnapshots } from '../../../adapters/codec/snapshot-store.js';
import type { Snapshot } from '../../../lib/snapshot.js';
import { Unpackr } from 'msgpackr';
import { type Bytes, NodesUnderTest } from '../core.js';
import type { FuzzTarget } from '../target.js';
import { outcomeOf, forBytes } from '../target.js';
import { mutateBytes } from '../mutate.js';
import { pack, packMutated } from '../packed.js';
import { inlined, snapshots, upgradedStore } from '../samples.js';

const wholes = snapshots.map((each) => packSnapshot(each, byteCodec));
const values = wholes.map((each) => new Unpackr({ useRecords: false }).unpack(each) as unknown);
const states = await Promise.all(
  [0, 1, 2, 40].map((keys) => {
    const application = keys === 2 ? upgradedStore() : new Store();
    for (let at = 0; at < keys; at += 1)
      application.change({
        type: 'put',
        key: Buffer.from(`key ${at}`),
        value: new Uint8Array(at),
        condition: null,
      });
    const state = new ReplicatedState(keyValueMachine(application));
    if (keys > 0) state.addresses.set('a', 'h:1');
    return inlined(state.snapshot());
  }),
);
const cores = new NodesUnderTest();

export const snapshotsTarget: FuzzTarget<Uint8Array> = {
  ...forBytes,
  name: 'snapshots of peers',
  weight: 8,
  generate: (random) =>
    random.chance(0.8)
      ? packMutated(random, values)
      : mutateBytes(random, random.pick(wholes) ?? new Uint8Array(0)),
  run(bytes) {
    let isAccepted = false;
    const outcome = outcomeOf(() => {
      const snapshot = unpackSnapshot(bytes, byteCodec);
      isAccepted = cores.handle({ type: 'snapshotReceived', from: 'b', term: 5, snapshot });
    }, DecodeError);
    return isAccepted ? outcome : 'refused';
  },
};

export const statesTarget: FuzzTarget<Uint8Array> = {
  ...forBytes,
  name: 'states in snapshots',
  weight: 5,
  generate: (random) => mutateBytes(random, random.pick(states) ?? new Uint8Array(0)),
  async run(bytes) {
    try {
      await new ReplicatedState(keyValueMachine(new Store())).restore(inlineSnapshots.read(bytes));
      return 'accepted';
    } catch (error) {
      if (error instanceof DecodeError) return 'refused';
      throw error;
    }
  },
};

type Frames = readonly (readonly [Uint8Array, boolean])[];

export const transfersTarget: FuzzTarget<Frames> = {
  name: 'transfers of snapshots',
  weight: 6,
  generate(random) {
    const { position, config, data } = snapshots[0] as Snapshot<Bytes>;
    const { digest, bytes } = encodedSnapshots(byteCodec).describe(data);
    const fields: unknown = [
      4,
      bytes,
      packSnapshot({ position, config, data: digest }, valueCodec()),
    ];
    const header = random.chance(0.6) ? packMutated(random, [fields]) : pack(fields);
    const cut = random.below(data.length);
    const frames: [Uint8Array, boolean][] = [
      [header, true],
      [data.slice(0, cut), random.chance(0.95)],
      [random.chance(0.5) ? data.slice(cut) : mutateBytes(random, data.slice(cut)), true],
    ];
    if (random.chance(0.2)) frames.splice(random.below(3), 1);
    if (random.chance(0.2)) frames.reverse();
    return frames;
  },
  async run(frames) {
    const store = encodedSnapshots(byteCodec);
    const connection = new SnapshotConnection(new SnapshotReceiver(store, 1 << 20));
    try {
      for (const [frame, isBinary] of frames) await connection.receive(frame, isBinary);
      return 'accepted';
    } catch (error) {
      if (error instanceof DecodeError) return 'refused';
      throw error;
    }
  },
  smaller: () => [],
  show: (frames) => frames.map(([frame]) => forBytes.show(frame)).join('\n'),
};
