/**
 * Measures transfers in an app, beside `replica()`, Postgres and SQLite. A command arrives as a
 * JSON frame, zod checks it, and it is synced before its answer. Only the app stores outcomes, so
 * that a command can be repeated safely. With standbys, Postgres waits until one of two has synced
 * a commit, which is the promise of three nodes. At the end, each balance must match the
 * acknowledged transfers. The accounts fit into the cache of a node on disk.
 */
import type { Measured } from '../cluster/load.js';
import { inFolder } from '../cluster/part.js';
import type { Context, Part } from '../part.js';
import type { Postgres } from '../peers/postgres.js';
import { postgresPeers } from '../peers/postgres.js';
import { alternate } from '../rounds.js';
import type { Row } from '../row.js';
import { rowOf } from '../row.js';
import { median } from '../statistics.js';
import { randomTransfers } from './bank.js';
import { Contender } from './contender.js';

const cases = [
  { name: 'uniform', skew: 0, clients: 256, seconds: 3 },
  { name: 'skewed', skew: 1.5, clients: 256, seconds: 2.5 },
  { name: '16 clients', skew: 0, clients: 16, seconds: 2 },
  { name: 'one client', skew: 0, clients: 1, seconds: 2 },
];

export const transfersPart: Part = {
  name: 'transfers',
  about: 'an app on three nodes moves money between 100,000 accounts, beside Postgres and SQLite',
  run: (context) =>
    inFolder(async (folder) => {
      const servers = await postgresPeers(folder, context);
      const all = contenders(servers);
      try {
        for (const each of all) await each.start(folder);
        const rows: Row[] = [];
        for (const each of cases) rows.push(...(await measure(all, each, context)));
        for (const each of all) await each.audit();
        return rows;
      } finally {
        await Promise.all(all.map((each) => each.stop()));
        for (const each of servers) each.stop();
      }
    }),
};

function contenders(servers: readonly Postgres[]): Contender[] {
  return [
    new Contender('app on disk, three nodes', 'appOnDisk', 3),
    new Contender('app in memory, three nodes', 'app', 3),
    new Contender('app in memory, one node', 'app'),
    new Contender('by hand, three nodes', 'byHand', 3),
    ...servers.map(({ name, url }) => new Contender(name, 'postgres', 1, url)),
    new Contender('SQLite, a commit a command', 'sqlite'),
    new Contender('SQLite, a commit a turn', 'sqlitePerTurn'),
  ];
}

/** Compares the first contender with each of the others. */
async function measure(
  all: readonly Contender[],
  { name, skew, clients, seconds }: (typeof cases)[number],
  { effort: { rounds, share }, progress }: Context,
): Promise<Row[]> {
  const next = randomTransfers(skew);
  const measured = all.map((): Measured[] => []);
  const [own = [], ...others] = await alternate(
    all.map((each, at) => async () => {
      const round = await each.load(next, clients, seconds * share);
      measured[at]?.push(round);
      return round.perSecond;
    }),
    { rounds, warmUp: 1 },
    (round) => progress(`${name}, round ${round} of ${rounds}`),
  );
  const [p99Ms = NaN, ...otherP99Ms] = measured.map((each) =>
    median(each.slice(-rounds).map((round) => round.p99Ms)),
  );
  return all.slice(1).map((other, at) => {
    const more = { p99Ms, baselineP99Ms: otherP99Ms[at] ?? NaN };
    const baseline = { name: other.name, values: others[at] ?? [] };
    return rowOf({ part: 'transfers', case: name, unit: 'perSecond', more }, own, baseline);
  });
}
