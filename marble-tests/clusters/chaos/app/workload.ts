/** An app with pages, timers, slow commands and two versions of its program. */
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { firstValueFrom, timeout } from 'rxjs';
import { Random } from '../../../../adapters/tools/testing/simulation/faults.js';
import type { ChaosCluster } from '../chaos-cluster.js';
import { shuffled } from '../fault.js';
import type { HistoryFile } from '../history-file.js';
import { keyValueWorkload } from '../key-value-workload.js';
import { LinkProxy } from '../proxy.js';
import { leaderMs } from '../wait-for-leader.js';
import type { RunningWorkload, Workload } from '../workload.js';
import type { Entry } from './journal.js';
import { checkJournal } from './journal.js';
import { connectTo, Page, patienceMs } from './page.js';

/** Where the nodes serve pages, and where the links to them listen. */
const hosts = { server: '127.2.0.1', links: '127.2.0.2' };
const timeoutsMs = [patienceMs, patienceMs, patienceMs, 2000, 300, 30];
const maxPending = 500;

export const appWorkload: Workload = {
  name: 'an app',
  program: fileURLToPath(new URL('./program.mjs', import.meta.url)),
  hasRecords: true,
  faults: () => [],
  statuses: (cluster) => keyValueWorkload.statuses(cluster),
  start,
};

async function start(
  cluster: ChaosCluster,
  seed: number,
  history: HistoryFile,
): Promise<RunningWorkload> {
  const random = new Random(seed + 1000);
  const addresses = await addLinks(cluster);
  // Closing the pages of a broken cluster fails all their commands.
  const report = (text: string): void => {
    if (!cluster.isBroken) cluster.reportViolation(text);
  };
  const pages = timeoutsMs.map(
    (timeoutMs, at) =>
      new Page(shuffled(addresses, random), `user${at % 2}`, timeoutMs, history, report),
  );
  const [first] = pages as [Page];
  let slow: Promise<unknown> | null = null;
  const load = setInterval(() => {
    const page = random.pick(pages) as Page;
    if (page.pending > maxPending) return;
    if (random.chance(0.004)) slow ??= page.send('slow').then(() => (slow = null));
    for (let left = random.oneOf(1, 1, 3, 20); left > 0; left -= 1) void page.send('note');
  }, 40);
  let journal: readonly Entry[] = [];
  const close = async (): Promise<void> => {
    clearInterval(load);
    for (const { client } of pages) client.close();
  };
  return {
    ease: async () => clearInterval(load),
    abort: close,
    finish: async () => {
      const isIdle = async (): Promise<boolean> => pages.every(({ pending }) => pending === 0);
      await cluster.expect('all commands end', isIdle, leaderMs);
      await cluster.expect('a slow command succeeds', () => first.send('slow'), leaderMs);
      if (!cluster.isBroken) await first.client.command.close();
      const isSettled = async (): Promise<boolean> => {
        const journals = await Promise.all(addresses.map(readJournal));
        [journal = []] = journals;
        return (
          journals.every((each) => isDeepStrictEqual(each, journal)) &&
          pages.every(({ shown }) => shown === journal.length) &&
          countOf(journal, 'firedAt') >= countOf(journal, 'dueAt')
        );
      };
      await cluster.expect('all timers fire, and nodes and pages agree', isSettled, leaderMs);
      await close();
    },
    check: () => {
      if (journal.length === 0) return [];
      const outcomes = [
        ...pages.flatMap((page) => [...page.outcomes]),
        ...cluster.folders.flatMap(outcomesOfNode),
      ];
      for (const text of checkJournal(journal, new Map(outcomes)).slice(0, 20))
        cluster.reportViolation(text);
      const count = (outcome: string): number =>
        outcomes.filter((each) => each[1] === outcome).length;
      return [
        `calls: ${outcomes.length}, notApplied ${count('notApplied')}, unknown ${count('unknown')}`,
        `journal: ${journal.length}, of timers ${countOf(journal, 'firedAt')}`,
        `entries of the new program: ${countOf(journal, 'stamps')}`,
      ];
    },
  };
}

/** The faults of links reach the pages, too. Returns the addresses for pages. */
async function addLinks(cluster: ChaosCluster): Promise<string[]> {
  for (const { id: to, port } of cluster.members) {
    const proxy = await LinkProxy.open(hosts.links, port, new Random(port), hosts.server);
    cluster.links = [...cluster.links, { from: 'pages', to, proxy }];
  }
  return cluster.members.map(({ port }) => `${hosts.links}:${port}`);
}

function countOf(journal: readonly Entry[], field: keyof Entry): number {
  return journal.filter((entry) => field in entry).length;
}

async function readJournal(address: string): Promise<Entry[]> {
  const client = connectTo([address], 'reader');
  const journal: Entry[] = [];
  try {
    for (;;) {
      const part = await firstValueFrom(client.query.after(journal.length).pipe(timeout(leaderMs)));
      if (part.length === 0) return journal;
      journal.push(...part);
    }
  } finally {
    client.close();
  }
}

function outcomesOfNode(folder: string): [id: string, outcome: string][] {
  const path = `${folder}.outcomes`;
  const text = existsSync(path) ? readFileSync(path, 'utf8') : '';
  return Array.from(text.matchAll(/^(\S+) (\w+);$/gm), ([, id = '', outcome = '']) => [
    id,
    outcome,
  ]);
}
