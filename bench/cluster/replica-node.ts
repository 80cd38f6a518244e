/**
 * A `replica()` with a map of records. Takes the options of `rxraft node` that the benchmark uses.
 * `--records`: how many it has at the start. `--subscribers`: how many select a record that never
 * changes, by its key. `--selectors`: how many do that with a function. Both kinds get
 * the state only in every other period: see `periods.ts`.
 */
import { parseArgs } from 'node:util';
import { OrderedMap, Range } from 'immutable';
import { filter } from 'rxjs';
import { selectFrom } from '../../adapters/node/reducer/select.js';
import { replica } from '../../adapters/node/reducer/replica.js';
import { isEnabledPeriod, periodAt } from './periods.js';

const text = { type: 'string', default: '' } as const;
const { values } = parseArgs({
  options: {
    id: text,
    data: text,
    listen: text,
    peers: text,
    records: text,
    subscribers: text,
    selectors: text,
  },
});

const constantKey = (number: number): string => `constant ${number}`;

// Spread the constant records over the map: one per thousand.
const keys = Range(0, Number(values.records)).flatMap((number) =>
  number % 1000 === 0 ? [constantKey(number / 1000), `${number}`] : [`${number}`],
);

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

// The same as `node.select`, but it gets no states while it is switched off.
const select = selectFrom(node.state$.pipe(filter(() => isEnabledPeriod(periodAt(Date.now())))));

for (const number of Range(0, Number(values.subscribers))) {
  select(constantKey(number)).subscribe();
}
for (const number of Range(0, Number(values.selectors))) {
  const key = constantKey(number);
  select((records) => records.get(key)).subscribe();
}
