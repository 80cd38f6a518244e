/** Frames of a megabyte: decoding one must not cost much more than receiving it. */
import { messageCodec } from '../../../adapters/codec/messages.js';
import { byteCodec, DecodeError } from '../../../adapters/codec/values.js';
import { keyValueMachine } from '../../../adapters/data/key-value/machine.js';
import { Store } from '../../../adapters/data/store/store.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { decodeRequests } from '../../../adapters/node/rpc/protocol.js';
import type { FuzzTarget } from '../target.js';
import { forBytes, outcomeOf, Violation } from '../target.js';

const length = 1_000_000;
const lengthBytes = [0x00, 0x0f, 0x42, 0x40];

/** The beginnings of a query, of a command, of a batch, and of a message with a short header. */
const query = [0x95, 1, 0xc2, 5];
const beginnings = [query, [0x95, 1, 0xc2, 1, 0xc0], [0x91], [0, 2, 0x91, 1], []];
/** Bytes, a list, a map, a text, and a big integer, of a million parts. */
const bytes = [0xc6, ...lengthBytes];
const containers = [
  ...[bytes, [0xdd, ...lengthBytes], [0xdf, ...lengthBytes], [0xdb, ...lengthBytes]],
  ...[[0xc9, ...lengthBytes, 0x42], []],
];
/** Integers, empty maps, lists and texts, lists in each other, null, and a letter. */
const parts = [0x00, 0x80, 0x90, 0xa0, 0x91, 0xc0, 0x5a];
const ends = [[], [0xc3], [0xc0, 0xc0]];
const valid = Buffer.concat([
  Buffer.from([...query, ...bytes]),
  Buffer.alloc(length),
  Buffer.of(0xc3),
]);

/** Some milliseconds are usual. Of the whole process, so the garbage collector counts, too. */
const maxCpuMs = 1000;

const application = keyValueMachine(new Store());
const protocol = nodeProtocol((command) => application.validate(command));
const codec = messageCodec(byteCodec);

export const largeTarget: FuzzTarget<Uint8Array> = {
  ...forBytes,
  name: 'large frames',
  weight: 0.05,
  generate(random) {
    if (random.chance(0.2)) return valid;
    return Buffer.concat([
      Buffer.from([...(random.pick(beginnings) ?? []), ...(random.pick(containers) ?? [])]),
      Buffer.alloc(length, random.pick(parts)),
      Buffer.from(random.pick(ends) ?? []),
    ]);
  },
  run(frame) {
    const begin = process.cpuUsage();
    const outcomes = [
      outcomeOf(() => {
        for (const { asked } of decodeRequests(protocol, frame)) protocol.validate(asked.request);
      }, DecodeError),
      outcomeOf(() => codec.decode(frame), DecodeError),
    ];
    const { user, system } = process.cpuUsage(begin);
    const cpuMs = (user + system) / 1000;
    if (cpuMs > maxCpuMs) throw new Violation(`decoding took ${cpuMs} ms`);
    return outcomes.includes('accepted') ? 'accepted' : 'refused';
  },
};
