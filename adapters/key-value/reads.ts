/** Lets clients read and watch the keys of a store, whichever machine writes them. */
import type { Machine } from '../replica/machine.js';
import { trustedReplay } from '../replica/machine.js';
import { textOrBase64 } from '../codec/text.js';
import type { Store } from '../store/index.js';
import { decodeCommand, decodeTransaction, isTransaction, toBytes } from '../store/index.js';
import { decodeWatch, encodeValue, encodeWatchAnswer } from './protocol.js';
import { watchKeys } from './watch.js';

/** All of a machine, except for the way in which it takes writes. */
export function readableStore(store: Store): Omit<Machine, 'validate' | 'start' | 'warn'> {
  return {
    apply: (command, at) => store.apply(command, at),
    snapshot: (reuseBuffer) => store.snapshot(reuseBuffer),
    restore: (pieces) => store.restore(pieces),
    checksums: () => store.checksums(),
    fingerprint: () => null,
    format: store.format,
    replay: trustedReplay,
    queries: {
      answer: ({ query, isStructured }, index) =>
        isStructured ? store.read(query, index) : encodeValue(store.get(query)),
      async *subscribe(query, node, signal) {
        const answers = watchKeys(decodeWatch(query), () => store.loaded, node, signal);
        for await (const answer of answers) yield encodeWatchAnswer(answer);
      },
    },
    status: () => ({
      keys: store.size,
      bytes: store.bytes,
      budget: store,
      notice: store.notice,
      readsMarks: true,
    }),
    describe,
  };
}

function describe(bytes: Uint8Array): string {
  const steps = isTransaction(bytes) ? decodeTransaction(bytes).operations : [decodeCommand(bytes)];
  const lines = steps.map((step) => {
    const parts = 'key' in step ? [step.key, ...('value' in step ? [step.value] : [])] : [];
    return [step.type, ...parts.map(quoted)].join(' ');
  });
  return lines.join(', ');
}

function quoted(part: Uint8Array | string): string {
  return JSON.stringify(textOrBase64(typeof part === 'string' ? toBytes(part) : part));
}
