/** Lets clients read and watch the keys of a store, whichever machine writes them. */
import type { MachineStatus, Queries } from '../../node/replica/internal.js';
import { textOrBase64 } from '../../codec/internal.js';
import type { Store } from '../store/internal.js';
import {
  decodeCommand,
  decodeTransaction,
  encodeAnswer,
  isTransaction,
  toBytes,
} from '../store/internal.js';
import { decodeWatch, encodeValue, encodeWatchAnswer } from './protocol.js';
import { scanKeys } from './scan.js';
import { watchedRange, watchKeys } from './watch.js';

export function keyQueries(store: Store): Queries {
  return {
    answer: ({ query, isStructured }, index) =>
      isStructured ? store.read(query, index) : encodeValue(store.get(query)),
    async *subscribe(query, node, signal) {
      const request = decodeWatch(query);
      if (request.isScan) {
        const pages = scanKeys(watchedRange(request), store, node, signal);
        for await (const page of pages) yield encodeAnswer(page);
        return;
      }
      const answers = watchKeys(request, () => store.loaded, node, signal);
      for await (const answer of answers) yield encodeWatchAnswer(answer);
    },
  };
}

export function storeStatus(store: Store): MachineStatus {
  const { size: keys, bytes, notice, budget } = store;
  return { keys, bytes, notice, budget, readsMarks: true };
}

/** Throws a DecodeError. */
export function describeWrite(bytes: Uint8Array): string {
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
