/** Fixed values in the formats that nodes store or exchange, as base64. */
import { cancelCall } from '../../adapters/app/wire/frames.js';
import { encodeBatch, encodeOutcomes } from '../../adapters/app/leader/calls.js';
import { valueCodec } from '../../adapters/codec/values.js';
import { keyValueMachine } from '../../adapters/key-value/machine.js';
import { packBatch } from '../../adapters/replica/requests/command-log.js';
import { ReplicatedState } from '../../adapters/replica/state/replicated-state.js';
import { RecordBuilder } from '../../adapters/storage/disk/log-record.js';
import { inlined, transactions, upgradedStore } from '../fuzz/samples.js';

export async function encodings(): Promise<Record<string, string>> {
  const value = valueCodec().encode({ at: new Date(5), list: ['é', 1.5, null] });
  const batch = packBatch([
    { requestId: 'r', command: value },
    { id: 'n4', address: 'h:1' },
    { version: 2 },
    { check: true },
    { expire: true },
    { upgrade: 5 },
  ]);
  const record = new RecordBuilder();
  record.add([value]);
  const call = { name: 'order', input: value, owner: 'ann', requestId: 'r', sequence: 2 };
  const all = {
    value,
    batch,
    'record on disk': record.seal(7, { number: 1, checksum: 2 }, true).bytes,
    'transaction that reads': transactions.read,
    'transaction that writes': transactions.write,
    'transaction that removes': transactions.remove,
    'snapshot of a store': await inlined(
      new ReplicatedState(keyValueMachine(upgradedStore())).snapshot(),
    ),
    'call of an app': encodeBatch({
      user: value,
      isTrusted: false,
      seen: null,
      calls: [{ ...call, isRepeated: null }],
    }),
    'calls of a command stream': encodeBatch({
      user: value,
      isTrusted: false,
      seen: 4096,
      calls: [
        { ...call, isRepeated: true },
        { ...call, name: cancelCall, requestId: 's', isRepeated: false },
      ],
    }),
    'outcome of a call': encodeOutcomes([
      { answer: { type: 'result', json: undefined }, revision: 4096 },
    ]),
  };
  return Object.fromEntries(
    Object.entries(all).map(([name, bytes]) => [name, Buffer.from(bytes).toString('base64')]),
  );
}
