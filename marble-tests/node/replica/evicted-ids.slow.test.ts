/** A request id outlasts the limits of the session table by ten minutes. */
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { pack } from '../../../adapters/codec/message-pack.js';
import { DecodeError, valueCodec } from '../../../adapters/codec/values.js';
import { CommandFailed, OutcomeUnknown, Overloaded } from '../../../adapters/errors.js';
import { parseRequestId, RequestIds } from '../../../adapters/node/replica/requests/command-log.js';
import {
  ageStepMs,
  evictedBytes,
  EvictedIds,
} from '../../../adapters/node/replica/state/evicted-ids.js';
import { rememberedClients, SessionTable } from '../../../adapters/node/replica/state/sessions.js';
import { encodeCommand } from '../../../adapters/data/store/internal.js';
import { KeyValueCluster } from '../../../adapters/tools/testing/key-value-cluster.js';
import { ReplicaCluster } from '../../../adapters/tools/testing/replica-cluster.js';
import { outcomeOf, pass, settle } from '../../stepped-time.js';

const minuteMs = 60_000;
const megabyte = 1 << 20;

describe('a cluster', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  /** The state counts the payments. A number is a command with a result of that many bytes. */
  function start(ids = ['a', 'b', 'c'], snapshotEvery = { entries: 1e6, bytes: 1e9 }) {
    const cluster = new ReplicaCluster({
      ids,
      snapshotEvery,
      electionTimeoutMs: 5000,
      heartbeatMs: 1000,
      timeoutMs: 20_000,
      initialState: 0,
      reducer: (paid: number, command: 'pay' | 'fail' | number) => {
        if (command === 'fail') throw new Error(`failed at ${paid}`);
        if (command === 'pay') return { state: paid + 1, result: paid + 1 };
        return { state: paid, result: new Uint8Array(command) };
      },
    });
    onTestFinished(() => void cluster.stop());
    const send = (command: 'pay' | 'fail' | number, requestId?: string, id = 'a') =>
      cluster.node(id).dispatch(command, requestId === undefined ? {} : { requestId });
    const fill = (count: number, name = 'other') =>
      Promise.all(Array.from({ length: count }, (_, at) => send(megabyte, `${name} ${at}`)));
    return { cluster, send, fill };
  }

  it('gives an evicted id its first outcome, also under the next leader', async () => {
    const { cluster, send, fill } = start();
    await outcomeOf(send('fail', 'failure'));
    await settle(send('pay', 'order'));
    await settle(fill(17));
    await settle(cluster.node('a').stop());
    for (const id of ['b', 'c']) {
      expect(await outcomeOf(send('pay', 'order', id))).toBe(1);
      expect(String(await outcomeOf(send('fail', 'failure', id)))).toContain('failed at 0');
      const other = await outcomeOf(send(1, 'order', id));
      expect(other).toBeInstanceOf(CommandFailed);
      expect(String(other)).toContain('belongs to another command');
      expect(cluster.node(id).state).toBe(1);
    }
  });

  it('applies a command once whose id is evicted while its repetition is pending', async () => {
    const { send, fill } = start();
    await settle(send('pay'));
    const [first, , second] = await settle(
      Promise.all([send('pay', 'order'), fill(17), send('pay', 'order')]),
    );
    expect([first, second]).toEqual([2, 2]);
  });

  it('lets a new leader apply the commands of the old one before a repetition', async () => {
    const { cluster, send, fill } = start();
    await settle(send('pay'));
    // Only b gets the entries, and never learns that they are committed.
    for (const id of ['a', 'c']) cluster.disks.get(id)?.hold();
    void Promise.allSettled([send('pay', 'order'), fill(17)]);
    await pass(100);
    cluster.cut$.next(['a']);
    cluster.disks.get('c')?.release();
    expect(await outcomeOf(send('pay', 'order', 'b'))).toBe(2);
    expect(cluster.node('b').state).toBe(2);
  });

  it.each([
    ['its log', { entries: 1e6, bytes: 1e9 }],
    ['a snapshot', { entries: 2, bytes: 1 }],
  ])('keeps evicted ids through a restart from %s', async (_, snapshotEvery) => {
    const { cluster, send, fill } = start(['a'], snapshotEvery);
    await settle(send('pay', 'order'));
    await settle(fill(17));
    if (snapshotEvery.entries === 2) {
      await settle(cluster.node('a').requests.answer({ type: 'snapshot' }, false));
    }
    await settle(cluster.node('a').stop());
    cluster.start('a');
    expect(await outcomeOf(send('pay', 'order'))).toBe(1);
  });

  it('refuses new ids while those of ten minutes fill the limit, and nothing else', async () => {
    const { send, fill } = start(['a']);
    await settle(send('pay', 'order'));
    await settle(fill(17 + evictedBytes / megabyte));
    const refusal = await outcomeOf(send('pay', 'new'));
    expect(refusal).toBeInstanceOf(Overloaded);
    expect(String(refusal)).toContain('64 MiB of request ids and results');
    expect(await outcomeOf(send('pay'))).toBe(2);
    await pass(9.7 * minuteMs);
    expect(await outcomeOf(send('pay', 'order'))).toBe(1);
    await pass(minuteMs);
    expect(await outcomeOf(send('pay', 'new'))).toBe(3);
    expect(await outcomeOf(send('pay', 'order'))).toBe(4);
  });

  it('does not apply the retry of an evicted client, but its next command', async () => {
    const { cluster, send } = start(['a']);
    const ids = new RequestIds();
    const command = valueCodec().encode('pay');
    const ask = (number: number) => {
      const request = { type: 'dispatch', requestId: ids.idOf(number), command } as const;
      return settle(cluster.node('a').requests.answer(request, true));
    };
    await settle(send(0));
    await ask(1);
    await settle(Promise.all(Array.from({ length: 17 }, () => send(megabyte))));
    expect(await ask(1)).toMatchObject({ type: 'unknown' });
    expect(await ask(2)).toMatchObject({ type: 'result' });
    expect(await ask(1)).toMatchObject({ type: 'unknown' });
    expect(cluster.node('a').state).toBe(2);
  });

  it('of a key-value store keeps an evicted id, too', async () => {
    const cluster = new KeyValueCluster({ ids: ['a'] });
    onTestFinished(() => void cluster.stop());
    const store = cluster.node('a');
    const [key, value] = [Buffer.from('key'), Buffer.from('old')];
    const command = encodeCommand({ type: 'put', key, value, condition: null });
    const put = (requestId: string) =>
      store.requests.answer({ type: 'dispatch', requestId, command }, false);
    await settle(put('first'));
    await settle(Promise.all(Array.from({ length: rememberedClients }, (_, at) => put(`${at}`))));
    await settle(store.put('key', 'new'));
    expect(await settle(put('first'))).toMatchObject({ type: 'result' });
    expect(await settle(store.get('key'))).toBe('new');
  });
});

describe('the session table', () => {
  const done = { digest: 7, result: Uint8Array.of(1) };
  const first = parseRequestId('0');

  function filled(): SessionTable {
    const table = new SessionTable();
    for (let id = 0; id < rememberedClients + 2000; id += 1) {
      table.add(parseRequestId(`${id}`), done);
      table.add({ client: id, number: 1, answered: 0 }, done);
    }
    return table;
  }

  function restored(table: SessionTable): SessionTable {
    const [copy, pieces] = [new SessionTable(), table.pieces()];
    const all = [...pieces];
    expect(all).toHaveLength(pieces.length);
    for (const piece of all) copy.restore(piece);
    return copy;
  }

  it('saves evicted ids without a change of what is replicated', () => {
    const table = filled();
    table.expire();
    const copy = restored(table);
    expect([copy.find(first), copy.recall(first)]).toEqual([undefined, done]);
    expect(() => copy.recall({ client: 0, number: 1, answered: 0 })).toThrow(OutcomeUnknown);
    const replicated = (each: SessionTable) => Buffer.concat([...each.clone().pieces()]);
    expect(replicated(copy).equals(replicated(table))).toBe(true);
  });

  it('keeps the age of evicted ids in a snapshot, but counts no step that a restart brings', () => {
    let table = filled();
    const age = (ms: number) => {
      for (let left = ms; left > 0; left -= ageStepMs) Array.from(table.ageEvicted());
    };
    age(10 * minuteMs);
    for (let restarts = 0; restarts < 3; restarts += 1) {
      table = restored(table);
      age(ageStepMs);
    }
    expect(table.recall(first)).toEqual(done);
    age(minuteMs);
    expect([table.recall(first), table.bytes]).toEqual([undefined, table.clone().bytes]);
  });

  it('refuses an invalid block', () => {
    const piece = pack(['id', 0, 0, 0, pack([0, pack([['id', 'digest', null]])])]);
    expect(() => new SessionTable().restore(piece)).toThrow(DecodeError);
  });
});

describe('beyond the limit, as in the replay of a long log,', () => {
  it('the oldest ids lose their results', () => {
    const evicted = new EvictedIds();
    for (let id = 0; id < 120; id += 1) evicted.add([`${id}`, 7, new Uint8Array(megabyte)]);
    expect([evicted.find('0', 1), evicted.find('119', 1)?.digest]).toEqual([null, 7]);
    expect(evicted.bytes).toBeLessThan(1.51 * evictedBytes);
  });

  it('the oldest ids are dropped', () => {
    const evicted = new EvictedIds();
    const idOf = (id: number) => String(id).padStart(128);
    for (let id = 0; id < 320_000; id += 1) evicted.add([idOf(id), 7, '']);
    expect([evicted.find(idOf(0), 1), evicted.find(idOf(99_999), 1)?.digest]).toEqual([
      undefined,
      7,
    ]);
    expect(evicted.bytes).toBeLessThan(1.51 * evictedBytes);
  });
});
