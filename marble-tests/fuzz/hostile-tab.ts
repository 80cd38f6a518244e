/** The messages of a hostile tab, which claims to be the third member of a cluster. */
import { frameOf } from '../../adapters/network/channel/frames.js';
import { unpackSnapshot } from '../../adapters/codec/entries.js';
import { valueCodec } from '../../adapters/codec/values.js';
import { messageCodec } from '../../adapters/codec/messages.js';
import type { Random } from '../../adapters/tools/testing/simulation/faults.js';
import { channelTarget } from './targets/channel.js';
import { messagesTarget } from './targets/messages.js';
import { snapshotsTarget } from './targets/snapshots.js';
import { mutateValue } from './mutate.js';

const framesEach = 50;

export const cluster = 'ours';
export const initialVoters = ['a', 'b', 'c'];
export const codecs = {
  commands: valueCodec<readonly number[]>(),
  snapshots: valueCodec<number>(),
};
const codec = messageCodec(codecs.commands);

/** Members trust each other, so a valid message in the name of a member is left out. */
function isInvalid(data: unknown): boolean {
  const frame = frameOf(data);
  if (typeof frame === 'string' || !('bytes' in frame && frame.bytes !== null)) return true;
  try {
    if (frame.type === 'message') return codec.decode(frame.bytes).from !== frame.from;
    unpackSnapshot(frame.bytes, codecs.snapshots);
    return false;
  } catch {
    return true;
  }
}

/** Invalid frames, most of them with a valid envelope. */
export function invalidFrames(random: Random): unknown[] {
  const some = Array.from({ length: framesEach }, (): unknown => {
    if (random.chance(0.4)) return channelTarget.generate(random);
    const frame = { rxraft: 2, cluster, from: 'c', to: ['a', 'b'], ask: random.below(100) };
    const isMessage = random.chance(0.7);
    const bytes = Uint8Array.from((isMessage ? messagesTarget : snapshotsTarget).generate(random));
    const content = isMessage ? { type: 'message', bytes } : { type: 'snapshot', term: 9, bytes };
    return random.chance(0.7)
      ? { ...frame, ...content }
      : mutateValue(random, { ...frame, ...content });
  });
  return some.filter(isInvalid);
}
