/**
 * A `replica()` with a map of records. Takes the options of `rxraft node` that the benchmark uses.
 */
import { parseArgs } from 'node:util';
import { OrderedMap } from 'immutable';
import { replica } from '../../adapters/server/replica.js';

const text = { type: 'string', default: '' } as const;
const { values } = parseArgs({ options: { id: text, data: text, listen: text, peers: text } });

replica({
  id: values.id,
  folder: values.data,
  nodes: Object.fromEntries(
    values.peers.split(',').map((peer) => peer.split('=') as [string, string]),
  ),
  initialState: OrderedMap<string, string>(),
  reducer: (records, { key, value }: { key: string; value: string }) => ({
    state: records.set(key, value),
    result: null,
  }),
});
