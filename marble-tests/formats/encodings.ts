/** Fixed values in the formats that nodes store or exchange, as base64. */
import { List } from 'immutable';
import { cancelCall } from '../../adapters/data/app/wire/frames.js';
import { encodeBatch, encodeOutcomes } from '../../adapters/data/app/leader/commands/calls.js';
import { seal, stateCodec } from '../../adapters/codec/state-codec.js';
import { valueCodec } from '../../adapters/codec/values.js';
import { keyValueMachine } from '../../adapters/data/key-value/machine.js';
import { packBatch } from '../../adapters/node/replica/requests/command-log.js';
import { ReplicatedState } from '../../adapters/node/replica/state/replicated-state.js';
import type { LoggedFile } from '../../adapters/storage/disk/log-blocks.js';
import { packBlock } from '../../adapters/storage/disk/log-blocks.js';
import { RecordBuilder } from '../../adapters/storage/disk/log-record.js';
import { clusterOf } from '../../lib/index.js';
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
  const data: LoggedFile = { digest: 'a'.repeat(64), pieces: 1, bytes: 2, codec: 'given' };
  const snapshot = { position: { term: 1, index: 7 }, config: clusterOf(['a']), data };
  const all = {
    value,
    'state with a Map': stateCodec(valueCodec()).encode(new Map([['tags', new Set([1])]])),
    'sealed state': seal(List([1]), List()).$sealedState,
    'snapshot that a disk store has encoded': Buffer.concat(
      packBlock({ type: 'snapshot', snapshot }),
    ),
    batch,
    'record on disk': record.seal(7, { number: 1, checksum: 2 }, true).bytes,
    'transaction that reads': transactions.read,
    'transaction that writes': transactions.write,
    'transaction that removes': transactions.remove,
    'snapshot of a store': await inlined(
      new ReplicatedState(keyValueMachine(upgradedStore())).snapshot(),
    ),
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
