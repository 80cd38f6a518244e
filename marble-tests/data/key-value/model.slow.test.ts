/** Random operations on a cluster that restarts, against a Map. */
import { firstValueFrom, ReplaySubject } from 'rxjs';
import { expect, it } from 'vitest';
import type {
  Entry,
  KeyRange,
  Lease,
  PutOptions,
  TransactionOperation,
  WatchEvent,
} from '../../../adapters/data/key-value/client.js';
import { LeaseEnded } from '../../../adapters/data/key-value/client.js';
import { randomOf } from '../../../adapters/tools/testing/storage-model.js';
import { pass, settle } from '../../stepped-time.js';
import { checksumOf, ClockedCluster } from './clocked-cluster.js';
import { inCampaign, seed } from '../../search.js';

type Step = TransactionOperation<string, string>;
type Row = Entry<string, string>;

/** Longer than a run, so that no lease is renewed. */
const leaseMs = 10_000_000;

class Model {
  now = 1;
  readonly rows = new Map<string, Row>();
  readonly leases = new Map<Lease, number>();
  readonly leaseOf = new Map<string, Lease | undefined>();
  readonly changes: string[] = [];

  list({ prefix = '', start = '', end = 'z' }: KeyRange<string>): Row[] {
    return [...this.rows.values()]
      .filter(({ key }) => key.startsWith(prefix) && start <= key && key < end)
      .sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  remove(isGone: (row: Row) => boolean, range: KeyRange<string> = {}): number {
    const gone = this.list(range).filter(isGone);
    for (const { key } of gone) this.rows.delete(key);
    this.changes.push(...gone.map(({ key }) => `${key}=`));
    return gone.length;
  }

  run(step: Step, revision = 0): unknown {
    if ('get' in step) return this.rows.get(step.get);
    if ('count' in step) return this.list(step.count).length;
    if ('delete' in step) return this.remove(({ key }) => key === step.delete);
    if ('deleteRange' in step) return this.remove(() => true, step.deleteRange);
    if ('list' in step) return { entries: this.list(step.list), cursor: null };
    const { put: key, value, ttlMs, lease } = step;
    const expiresAt = lease ? this.leases.get(lease) : ttlMs && this.now + ttlMs;
    this.rows.set(key, { key, value, revision, ...(expiresAt && { expiresAt }) });
    this.leaseOf.set(key, lease);
    this.changes.push(`${key}=${value}`);
    return 1;
  }
}

const changesOf = (event: WatchEvent<string, string>): string[] =>
  event.type === 'changes' ? event.changes.map(({ key, value = '' }) => `${key}=${value}`) : [];

it.each([seed, ...inCampaign(seed + 1, seed + 2)])(
  'all operations agree with a model, with seed %i',
  async (seed) => {
    const random = randomOf(seed);
    const below = (end: number): number => Math.floor(random() * end);
    const pick = <T>(...items: T[]): T => items[below(items.length)] as T;
    const model = new Model();
    const cluster = new ClockedCluster({ now: () => model.now, snapshotEvery: { entries: 20 } });
    const store = () => cluster.node(pick('a', 'b', 'c'));
    const stable = cluster.node('c');
    const watched: string[] = [];
    stable
      .watch$({ all: true }, { from: 1 })
      .subscribe((event) => watched.push(...changesOf(event)));
    const held: { lease: Lease; end: () => void }[] = [];

    const anyKey = (): string => [1, 2, 3].map(() => pick('', '\0', 'a', 'b')).join('');
    const anyValue = (): string => pick('x', 'xx', 'y'.repeat(1 + below(200)));
    const anyRange = () =>
      pick<KeyRange<string>>(
        { prefix: anyKey(), all: true },
        { start: anyKey(), end: anyKey(), all: true },
        { prefix: 'a', end: anyKey() },
      );
    const anyPut = () => ({
      put: anyKey(),
      value: anyValue(),
      ...pick<PutOptions>(
        {},
        { ttlMs: (pick(1, 2, 3) * leaseMs) / 2 },
        { lease: held.at(-1 - below(2))?.lease },
      ),
    });
    const anyStep = (): Step =>
      below(2)
        ? anyPut()
        : pick<Step>(
            { get: anyKey() },
            { delete: anyKey() },
            { list: anyRange() },
            { count: anyRange() },
            { deleteRange: anyRange() },
          );
    const written = async (key: string, value: string): Promise<void> => {
      const revision = (await store().getEntry(key))?.revision;
      expect(revision).toBeGreaterThan(Math.max(0, ...model.list({}).map((row) => row.revision)));
      model.run({ put: key, value }, revision);
    };

    async function transact(): Promise<void> {
      const operations = Array.from({ length: below(7) }, anyStep);
      const key = anyKey();
      const [actual, guess] = [key, pick(key, key, anyKey())].map((each) => model.rows.get(each));
      const field = pick<'value' | 'revision'>('value', 'revision');
      const check =
        field === 'value' ? { key, value: guess?.value } : { key, revision: guess?.revision };
      const checks = [{ key: 'none', absent: true } as const, check];
      const answer = store().transaction({ checks, operations });
      const hasEnded = (step: Step) =>
        'put' in step && step.lease && (model.leases.get(step.lease) ?? 0) <= model.now;
      if (actual?.[field] !== guess?.[field]) {
        expect(await answer).toEqual({ outcome: 'conflict', failedCheck: 1 });
      } else if (operations.some(hasEnded)) await expect(answer).rejects.toThrow(LeaseEnded);
      else {
        const { revision } = (await answer) as { revision: number };
        const results = operations.map((step) => model.run(step, revision));
        expect(await answer).toEqual({ outcome: 'done', revision, results });
      }
    }
    const others: Record<string, (key: string, value: string) => Promise<void> | void> = {
      put: (key, value) =>
        store()
          .put(key, value)
          .then(() => written(key, value)),
      get: async (key) => expect(await store().get(key)).toBe(model.rows.get(key)?.value),
      delete: async (key) =>
        expect(await store().delete(key)).toBe(model.run({ delete: key }) ? 'done' : 'missing'),
      async compareAndSet(key, value) {
        const expected = pick('x', undefined);
        const isEqual = model.rows.get(key)?.value === expected;
        expect(await store().compareAndSet(key, expected, value)).toBe(
          isEqual ? 'done' : 'conflict',
        );
        if (isEqual) await written(key, value);
      },
      deleteRange: async (prefix) =>
        expect(await store().deleteRange({ prefix, all: true })).toBe(
          model.run({ deleteRange: { prefix } }),
        ),
      async list() {
        const [range, reverse, limit] = [pick({}, anyRange()), pick(true, false), pick(1, 3)];
        const rows: Row[] = [];
        for (let cursor: string | null | undefined; cursor !== null;) {
          const page = await store().list({ ...range, reverse, limit, cursor });
          rows.push(...page.entries);
          ({ cursor } = page);
        }
        expect(reverse ? rows.reverse() : rows).toEqual(model.list(range));
        expect(await store().count(range)).toBe(rows.length);
      },
      async grant() {
        const lease$ = new ReplaySubject<Lease>(1);
        const holding = stable.lease$({ ttlMs: leaseMs }).subscribe(lease$);
        const lease = await firstValueFrom(lease$);
        model.leases.set(lease, model.now + leaseMs);
        held.push({ lease, end: () => holding.unsubscribe() });
      },
      async revoke() {
        const last = held.at(-1 - below(3));
        if (last === undefined) return;
        last.end();
        model.leases.delete(last.lease);
        model.remove(({ key }) => model.leaseOf.get(key) === last.lease);
        await stable.delete('none');
      },
    };

    for (let step = 1; step <= 300; step += 1) {
      const action = below(2) ? transact : pick(...Object.values(others));
      await settle(Promise.resolve(action(anyKey(), anyValue())));
      if (step % 30 !== 0) continue;
      await cluster.restart(pick('a', 'b'));
      await pass(500);
      expect(watched.splice(0)).toEqual(model.changes.splice(0));
      model.now += leaseMs / 2;
      model.remove(({ expiresAt = Infinity }) => expiresAt <= model.now);
      await pass(1200);
      expect(watched.splice(0).sort()).toEqual(model.changes.splice(0).sort());
      expect((await settle(store().list())).entries).toEqual(model.list({}));
      expect(new Set(cluster.ids.map((id) => checksumOf(cluster.node(id)))).size).toBe(1);
    }
    for (const { end } of held) end();
    await settle(stable.deleteRange({ all: true }));
    await pass(200);
    expect(stable.application.bytes).toBe(0);
  },
);

it('a watch continues after each revision within one log entry', async () => {
  const store = new ClockedCluster().node('a');
  await pass(1000);
  const conflict = store.compareAndSet('a', 'other', 'v');
  await settle(Promise.all([conflict, ...['a', 'b', 'c'].map((key) => store.put(key, 'v'))]));
  const { entries, revision } = await settle(store.list());
  const seen = [...entries, { revision }].map(({ revision: after }) => {
    const events: string[] = [];
    store
      .watch$({ all: true }, { after })
      .subscribe((event) => events.push(changesOf(event).join()));
    return events;
  });
  await pass(100);
  expect(seen.map((events) => events.filter(Boolean))).toEqual([['b=v,c=v'], ['c=v'], [], []]);
});
