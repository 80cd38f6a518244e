/** The handshake between nodes, both ways. */
import type { Hello } from '../../../adapters/network/websocket/handshake.js';
import {
  decodeHello,
  encodeHello,
  validateWelcome,
} from '../../../adapters/network/websocket/handshake.js';
import type { FuzzTarget } from '../target.js';
import { forBytes, Violation } from '../target.js';
import { mutateBytes, mutateValue } from '../mutate.js';

const hello: Hello = {
  cluster: 'ours',
  from: 'b',
  to: 'a',
  use: 'messages',
  token: 't',
  voters: '',
};
const seeds: readonly unknown[] = [
  JSON.parse(encodeHello(hello)),
  JSON.parse(encodeHello({ ...hello, run: { id: 7, startedAt: 8, ageMs: 9 } })),
  ['rxraft', 2, 'ours', 'a'],
  ['refused', 'cluster'],
];

export const handshakeTarget: FuzzTarget<Uint8Array> = {
  ...forBytes,
  name: 'handshakes',
  weight: 8,
  generate(random) {
    const value = mutateValue(random, random.pick(seeds));
    const plain = (_: string, each: unknown): unknown => (typeof each === 'bigint' ? 1 : each);
    const text = Buffer.from(JSON.stringify(value, plain) ?? '');
    return random.chance(0.3) ? mutateBytes(random, text) : text;
  },
  run(frame) {
    const error = validateWelcome(hello, frame, false);
    if (error === null) return 'accepted';
    const decoded = decodeHello(frame, false);
    if (typeof decoded === 'string') return 'refused';
    const { from, to, use, cluster, token, voters } = decoded;
    const texts = [from, to, use, cluster, token, voters];
    if (texts.every((text) => typeof text === 'string' && text.length <= 256)) return 'accepted';
    throw new Violation('the handshake has an invalid field');
  },
};
