/**
 * A `replica()` with a map of records. Takes the options of `rxraft node` that the benchmark uses.
 * `--records`: how many it has at the start. `--subscribers`: how many select a record that never
 * changes, by its key. `--selectors`: how many do that with a function.
 */
import { parseArgs } from 'node:util';
import { OrderedMap, Range } from 'immutable';
import { replica } from '../../adapters/server/replica.js';

const text = { type: 'string', default: '' } as const;
const { values } = parseArgs({
  options: {
    ...{ id: text, data: text, listen: text, peers: text },
    ...{ records: text, subscribers: text, selectors: text },
  },
});

const keys = Range(0, Number(values.records)).map(String);

const node = replica({
  id: values.id,
  folder: values.data,
  nodes: Object.fromEntries(
    values.peers.split(',').map((peer) => peer.split('=') as [string, string]),
  ),
  initialState: OrderedMap(keys.map((key) => [key, key] as [string, string])),
  reducer: (records, { key, value }: { key: string; value: string }) => ({
    state: records.set(key, value),
    result: null,
  }),
});

for (const number of Range(0, Number(values.subscribers))) {
  node.select(`constant ${number}`).subscribe();
}
for (const number of Range(0, Number(values.selectors))) {
  const key = `constant ${number}`;
  node.select((records) => records.get(key)).subscribe();
}
