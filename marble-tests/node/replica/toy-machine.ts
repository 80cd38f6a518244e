/** A machine that appends each command to a text. It needs nothing but the contract. */
import { crc32 } from '../../../adapters/codec/checksum.js';
import { textCodec } from '../../../adapters/codec/values.js';
import type { Machine } from '../../../adapters/node/replica/machine.js';
import {
  plainFormat,
  plainService,
  trustedReplay,
} from '../../../adapters/node/replica/machine.js';

export function toyMachine(): Machine {
  let text = '';
  const bytes = () => textCodec.encode(text);
  return {
    apply: (command) => {
      text += textCodec.decode(command);
      return { result: bytes(), isChanged: true };
    },
    snapshot: () => [bytes()],
    restore: async (pieces) => {
      let restored = '';
      for await (const piece of pieces) restored += textCodec.decode(piece);
      return () => (text = restored);
    },
    checksums: () => [crc32(bytes())],
    fingerprint: () => null,
    format: plainFormat(),
    replay: trustedReplay,
    file: undefined,
    loader: undefined,
    capacity: undefined,
    trailer: undefined,
    fork: undefined,
    watchedState: undefined,
    validate: ({ length }) => (length > 10 ? 'at most 10 bytes' : null),
    queries: {
      answer: bytes,
      async *subscribe(_, { recent }, signal) {
        do yield bytes();
        while ((await recent.next(signal, 5000)) !== 'ended');
      },
    },
    start: plainService,
    status: () => ({ bytes: text.length }),
    describe: (command) => textCodec.decode(command),
    warn: console.warn,
  };
}
