/** The limits of kept request ids, which depend only on the log (E13). */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { OutcomeUnknown } from '../../../adapters/errors.js';
import { parseRequestId, RequestIds } from '../../../adapters/node/replica/requests/command-log.js';
import {
  SessionTable,
  digestOf,
  maxIdleHours,
  rememberedBytes,
  rememberedClients,
  maxErrorLength,
} from '../../../adapters/node/replica/state/sessions.js';
import { DecodeError } from '../../../adapters/codec/values.js';
import { memoryInUse } from '../../memory.js';
import { outcomeOf } from '../../stepped-time.js';
import { ReplicaCluster } from './replica-cluster.js';

const copyOf = (table: SessionTable): SessionTable => {
  const copy = new SessionTable();
  const pieces = table.pieces();
  const all = [...pieces];
  expect(all).toHaveLength(pieces.length);
  for (const piece of all) copy.restore(piece);
  return copy;
};
const answer = (text: string) => ({ digest: digestOf(Buffer.from(text)), result: text });

it('removes the oldest ids above the limit, also after a snapshot', () => {
  const whole = new SessionTable();
  let restored = new SessionTable();
  for (let i = 0; i < rememberedClients + 5; i += 1) {
    whole.add(parseRequestId(`${i}`), answer(`${i}`));
    restored.add(parseRequestId(`${i}`), answer(`${i}`));
    if (i % 4000 === 0) restored = copyOf(restored);
  }
  expect(restored).toEqual(whole);
  expect([whole.find(parseRequestId('4')), whole.find(parseRequestId('5'))]).toEqual([
    undefined,
    answer('5'),
  ]);
});

it('removes the oldest answers above the limit in bytes, but never the newest', () => {
  const answered = new SessionTable();
  const half = new Uint8Array(rememberedBytes / 2);
  for (const id of ['a', 'b', 'c']) answered.add(parseRequestId(id), { digest: 1, result: half });
  expect([answered.find(parseRequestId('a')), answered.find(parseRequestId('b'))?.digest]).toEqual([
    undefined,
    1,
  ]);
  answered.add(parseRequestId('d'), { digest: 2, result: new Uint8Array(rememberedBytes + 1) });
  expect([answered.find(parseRequestId('c')), answered.find(parseRequestId('d'))?.digest]).toEqual([
    undefined,
    2,
  ]);
});

it('frees the rest of a long error message', async () => {
  const table = new SessionTable();
  const before = await memoryInUse();
  for (let i = 0; i < 50; i += 1) {
    table.add(parseRequestId(`${i}`), { digest: 0, result: `${i}`.padEnd(1 << 20, 'x') });
  }
  expect((await memoryInUse()) - before).toBeLessThan(10);
  expect(table.find(parseRequestId('0'))?.result).toHaveLength(maxErrorLength);
});

it('counts a short answer as 32 bytes, which limits the number of answers', () => {
  const table = new SessionTable();
  table.add(parseRequestId('a'), { digest: 0, result: new Uint8Array(rememberedBytes - 32) });
  const isKept = ['b', 'c'].map((id) => {
    table.add(parseRequestId(id), { digest: 0, result: new Uint8Array(1) });
    return table.find(parseRequestId('a')) !== undefined;
  });
  expect(isKept).toEqual([true, false]);
});

it('encodes each piece when it is taken, with the answers at the start of the snapshot', () => {
  const table = new SessionTable();
  const result = new Uint8Array(1 << 20);
  for (const id of ['a', 'b']) table.add(parseRequestId(id), { digest: 0, result });
  const pieces = table.pieces();
  table.add(parseRequestId('c'), { digest: 0, result });
  // Only this test changes a result, to see when it is encoded.
  result.fill(7);
  const nonEmpty = [...pieces].filter(({ length }) => length > 1);
  expect(nonEmpty.map((piece) => piece.at(-1))).toEqual([7, 7]);
});

it.each([-65, -64, -33, -32, -31, 0, 1])(
  'yields the announced number of pieces if an answer ends %i bytes from a piece boundary',
  (offset) => {
    const table = new SessionTable();
    table.add(parseRequestId('a'), { digest: 0, result: new Uint8Array((256 << 10) + offset) });
    table.expire();
    expect(
      Buffer.concat([...copyOf(table).pieces()]).compare(Buffer.concat([...table.pieces()])),
    ).toBe(0);
  },
);

it('keeps error messages with lone surrogates', () => {
  const answered = new SessionTable();
  answered.add(parseRequestId('a'), answer('no \ud800'.repeat(3)));
  expect(copyOf(answered)).toEqual(answered);
});

it('removes the same ids on all nodes, also if error messages differ (E13)', () => {
  const kept = ['no', 'can not read the properties of undefined'.repeat(100)].map((message) => {
    const answered = new SessionTable();
    answered.add(parseRequestId('refused'), answer(message));
    answered.add(parseRequestId('done'), {
      digest: 1,
      result: new Uint8Array(rememberedBytes - 1000),
    });
    return answered.find(parseRequestId('refused')) !== undefined;
  });
  expect(kept).toEqual([true, true]);
});

it('shortens long error messages without cutting a character', () => {
  const answered = new SessionTable();
  answered.add(parseRequestId('a'), answer('no '.repeat(1000)));
  answered.add(parseRequestId('b'), answer(`${'x'.repeat(maxErrorLength - 1)}\u{1f600}`));
  expect(answered.find(parseRequestId('a'))?.result).toBe(
    'no '.repeat(1000).slice(0, maxErrorLength),
  );
  expect(copyOf(answered)).toEqual(answered);
});

describe('of a client that numbers its commands', () => {
  const idOf = (client: number, number: number, answered: number) => ({ client, number, answered });
  const done = { digest: 0, result: new Uint8Array([1]) };

  it('keeps the answers until the client has them, in any order (§6.3)', () => {
    const table = new SessionTable();
    table.add(idOf(1, 2, 0), done);
    table.add(idOf(1, 1, 0), done);
    expect(table.find(idOf(1, 2, 0))).toEqual(done);
    table.add(idOf(1, 3, 2), done);
    expect(() => table.find(idOf(1, 2, 0))).toThrow(OutcomeUnknown);
    expect(() => table.find(idOf(1, 1, 0))).toThrow(OutcomeUnknown);
    expect(table.find(idOf(1, 3, 2))).toEqual(done);
    expect(table.find(idOf(1, 4, 2))).toBeUndefined();
    expect(table.find(idOf(2, 1, 0))).toBeUndefined();
    expect(copyOf(table)).toEqual(table);
  });

  it('keeps its answers, however many text ids follow', () => {
    const table = new SessionTable();
    table.add(idOf(1, 1, 0), done);
    for (let id = 0; id <= rememberedClients; id += 1) table.add(parseRequestId(`${id}`), done);
    expect(table.find(idOf(1, 1, 0))).toEqual(done);
  });

  it('ends its session after a day without a command, also after a snapshot', () => {
    let table = new SessionTable();
    for (const client of [1, 2]) table.add(idOf(client, 1, 0), done);
    const passDay = (): void => {
      for (let hour = 0; hour < maxIdleHours; hour += 1) table.expire();
    };
    passDay();
    table = copyOf(table);
    table.add(idOf(2, 2, 0), done);
    table.expire();
    expect([1, 2].map((client) => table.find(idOf(client, 1, 0)))).toEqual([undefined, done]);
    passDay();
    expect(table).toEqual(new SessionTable());
  });

  it('removes the answers of the client that was silent for longest', () => {
    const table = new SessionTable();
    table.add(idOf(1, 1, 0), done);
    table.add(idOf(2, 1, 0), done);
    table.add(idOf(1, 2, 0), done);
    for (let client = 3; client <= rememberedClients + 1; client += 1) {
      table.add(idOf(client, 1, 0), done);
    }
    expect(table.find(idOf(2, 1, 0))).toBeUndefined();
    expect(table.find(idOf(1, 1, 0))).toEqual(done);
    expect(copyOf(table)).toEqual(table);
  });
});

it('after a day with a request id, all nodes drop it', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const hourMs = 3_600_000;
  const cluster = new ReplicaCluster<number, null, number>({
    initialState: 0,
    reducer: (count) => ({ state: count + 1, result: count }),
    electionTimeoutMs: { minimum: hourMs, jitter: hourMs },
    heartbeatMs: hourMs / 4,
  });
  const counts = [];
  for (const hours of [3, 23.9, 1.2]) {
    await vi.advanceTimersByTimeAsync(hours * hourMs);
    await outcomeOf(cluster.node('a').dispatch(null, { requestId: 'once' }));
    await vi.advanceTimersByTimeAsync(1000);
    counts.push(cluster.ids.map((id) => cluster.node(id).state).join());
  }
  await cluster.stop();
  expect(counts).toEqual(['1,1,1', '1,1,1', '2,2,2']);
});

describe('RequestIds', () => {
  it('names the answers that the client no longer needs', () => {
    const ids = new RequestIds();
    const numbers: unknown[] = [];
    const begin = (): void => {
      const { number, answered } = parseRequestId(ids.idOf(ids.begin()));
      numbers.push([number, answered]);
    };
    [1, 2, 3].forEach(begin);
    ids.end(2);
    begin();
    ids.end(4);
    ids.end(1);
    begin();
    expect(numbers).toEqual([
      [1, 0],
      [2, 0],
      [3, 0],
      [4, 0],
      [5, 2],
    ]);
  });
});

it('is not read from anything else', () => {
  expect(() => new SessionTable().restore(Uint8Array.of(1, 2, 3))).toThrow(DecodeError);
  expect(() => new SessionTable().restore(Uint8Array.of(0x93, 1, 2, 3))).toThrow(DecodeError);
});
