/** Dashboards that stay open during a campaign, and the checks of what they receive. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeStatus } from '../../../adapters/node/replica/protocol.js';
import type { Send } from '../../../adapters/node/server/dashboard/page/connection.js';
import type { Model } from '../../../adapters/node/server/dashboard/page/model.js';
import { isResponding } from '../../../adapters/node/server/dashboard/page/model.js';
import { until } from '../processes/cluster.js';
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import { DashboardChecker } from '../../node/views/checker.js';
import { stamp } from './clock.js';
import type { ChaosCluster } from './chaos-cluster.js';
import { heavyKeys } from './heavy-writer.js';
import { fetchMembers, DashboardPage } from './dashboard-page.js';
import type { ReadingPattern, PausableConnection } from './keep-open.js';
import { keepOpen } from './keep-open.js';

/** The timeout after the faults, on a busy machine. */
const currentMs = 120_000;

/** The pause before a page is loaded again. */
const retryDelayMs = 100;

/** At most so many violations are reported. */
const maxViolations = 20;

const patterns = {
  steady: { disconnectAfterMs: [60_000, 200_000], pauseMs: null },
  restless: { disconnectAfterMs: [200, 5000], pauseMs: null },
  slow: { disconnectAfterMs: [10_000, 60_000], pauseMs: [100, 3000] },
  'very slow': { disconnectAfterMs: [20_000, 60_000], pauseMs: [1000, 20_000] },
  /** Sends more requests than the node can buffer answers for, and does not read. */
  flooding: { disconnectAfterMs: [20_000, 60_000], pauseMs: [2000, 8000] },
} satisfies Record<string, ReadingPattern>;

/**
 * A `page` follows the members over links with faults. `fixed` connects to the current nodes
 * directly.
 */
const kinds: readonly (readonly ['page' | 'fixed', keyof typeof patterns])[] = [
  ...([['page', 'steady'] as const, ['page', 'restless'], ['page', 'very slow']] as const),
  ...([['fixed', 'steady'] as const, ['fixed', 'slow'], ['fixed', 'very slow']] as const),
  ['fixed', 'flooding'],
];

/** A flooding page sends so many reads in each interval, and ignores the answers. */
const floodIntervalMs = 50;
const floodRequests = 100;
/** Above the ids of the page's own requests. */
const firstFloodId = 1e9;

export class DashboardUsers {
  private readonly checker = new DashboardChecker();
  private readonly users: readonly DashboardUser[];
  private readonly running: Promise<unknown>;
  private unwritten: string[] = [];

  constructor(
    private readonly cluster: ChaosCluster,
    seed: number,
    /** The host of the links for pages. */
    private readonly links: string,
  ) {
    this.users = kinds.map(([kind, how], at) => {
      const name = `${how} ${kind}`;
      const random = new Random(seed + 5000 + at);
      const open = async (): Promise<DashboardPage | null> =>
        kind === 'page'
          ? this.load(name, random.pick(cluster.addresses) ?? '')
          : this.openFixed(name);
      const floods = how === 'flooding';
      const followsMembers = kind === 'page';
      return new DashboardUser({
        name,
        cluster,
        random,
        open,
        followsMembers,
        floods,
        ...patterns[how],
      });
    });
    const failed = (error: unknown): void => cluster.reportViolation(String(error));
    this.running = Promise.all(this.users.map((user) => user.run().catch(failed)));
  }

  /** Loads a page from this node; null: it is not reachable. */
  async load(name: string, address: string): Promise<DashboardPage | null> {
    const members = await fetchMembers(address);
    return members && this.createPage(name, members, true);
  }

  /** Ends floods and pauses. They can starve this process, which relays the links of the nodes. */
  stayConnected(): void {
    for (const user of this.users) user.stayConnected();
  }

  /** Waits until all pages show the current statuses of the nodes. */
  async waitUntilCurrent(): Promise<void> {
    const { cluster, users } = this;
    let wrong: string[] = [];
    const areRight = async (): Promise<boolean> => {
      const statuses = (await cluster.statuses()).filter((status) => status !== null);
      if (statuses.length < cluster.members.length) return false;
      wrong = users.flatMap((user) => user.differences(statuses));
      return wrong.length === 0;
    };
    await until('all dashboards show the current status', areRight, currentMs).catch(
      (error: unknown) => cluster.reportViolation(`view: ${String(error)}: ${wrong.join('; ')}`),
    );
    await this.stop();
  }

  async stop(): Promise<void> {
    for (const user of this.users) user.stop();
    await this.running;
  }

  /** Reports the violations to the cluster, and returns a summary. */
  check(): string {
    const { cluster, checker, users } = this;
    this.flush();
    const begin = performance.now();
    const faults = checker.check();
    const checkedMs = Math.round(performance.now() - begin);
    for (const fault of faults.slice(0, maxViolations)) cluster.reportViolation(`view: ${fault}`);
    const { frames, different, answers, tooSlow } = checker.counts;
    const visits = users.reduce((sum, each) => sum + each.visits, 0);
    return [
      `${users.length} dashboards: ${frames} frames, ${different} of them different`,
      `${answers} answers, ${visits} visits, ${checker.connectionCount} connections`,
      `${tooSlow} cut off as too slow, checked in ${checkedMs} ms`,
    ].join(', ');
  }

  private openFixed(name: string): DashboardPage {
    const members = this.cluster.members.map(({ id, address }) => [id, address] as const);
    return this.createPage(name, Object.fromEntries(members), false);
  }

  private createPage(
    name: string,
    members: Readonly<Record<string, string>>,
    followsMembers: boolean,
  ): DashboardPage {
    const onNewFrame = (line: string, text: string): void => {
      this.unwritten.push(
        `{"at":${stamp()},"connection":${JSON.stringify(line)},"frame":${text}}\n`,
      );
      if (this.unwritten.length >= 500) this.flush();
    };
    return new DashboardPage({
      name,
      checker: this.checker,
      members,
      followsMembers,
      onNewFrame,
      ...(followsMembers && { links: this.links }),
    });
  }

  private flush(): void {
    appendFileSync(join(this.cluster.folder, 'views.jsonl'), this.unwritten.join(''));
    this.unwritten = [];
  }
}

interface DashboardUserOptions extends ReadingPattern {
  readonly name: string;
  readonly cluster: ChaosCluster;
  readonly random: Random;
  readonly open: () => Promise<DashboardPage | null>;
  /** Whether it follows membership changes. */
  readonly followsMembers: boolean;
  readonly floods: boolean;
}

/** Opens one page after the other. */
class DashboardUser {
  visits = 0;
  private page: DashboardPage | null = null;
  private staysConnected = false;
  private isStopped = false;

  constructor(private readonly options: DashboardUserOptions) {}

  async run(): Promise<void> {
    while (!this.isStopped) {
      this.page = await this.options.open();
      if (this.page !== null) await this.usePage(this.page);
      this.page = null;
      await sleep(retryDelayMs);
    }
  }

  stayConnected(): void {
    this.staysConnected = true;
  }

  stop(): void {
    this.isStopped = true;
  }

  /** The differences from the statuses of the nodes, as text. */
  differences(statuses: readonly NodeStatus[]): string[] {
    const { name } = this.options;
    if (this.page === null) return [`${name} has no page`];
    return differences(this.page.model, statuses).map((each) => `${name} ${each}`);
  }

  private async usePage(page: DashboardPage): Promise<void> {
    const { cluster, followsMembers, floods, random, disconnectAfterMs, pauseMs } = this.options;
    this.visits += 1;
    const first = String(cluster.addresses);
    const haveMembersChanged = (): boolean =>
      !followsMembers && String(cluster.addresses) !== first;
    await keepOpen(connectionOf(page, floods), {
      random,
      disconnectAfterMs,
      pauseMs,
      staysConnected: () => this.staysConnected,
      mustDisconnect: () => this.isStopped || haveMembersChanged(),
    });
  }
}

function connectionOf(page: DashboardPage, floods: boolean): PausableConnection {
  let flooding: NodeJS.Timeout | undefined;
  let id = firstFloodId;
  const flood = (send: Send): void => {
    for (let times = floodRequests; times > 0; times -= 1) {
      send({ type: 'get', id: (id += 1), key: heavyKeys[0] ?? '' });
    }
  };
  let onClosed = (): void => undefined;
  return {
    closed: new Promise<void>((resolve) => (onClosed = resolve)),
    pause: (isPaused) => {
      page.pause(isPaused);
      clearInterval(flooding);
      const send = page.model.leader?.send ?? null;
      if (isPaused && floods && send !== null)
        flooding = setInterval(() => flood(send), floodIntervalMs);
    },
    close: () => {
      clearInterval(flooding);
      page.close();
      onClosed();
    },
  };
}

function differences(model: Model, statuses: readonly NodeStatus[]): string[] {
  const ids = new Set(statuses.map(({ id }) => id));
  const gone = [...model.nodes.keys()].filter((id) => !ids.has(id));
  const leader = statuses.find(({ role }) => role === 'leader')?.id;
  const wrong = gone.map((id) => `still shows ${id}`);
  if (model.leader?.id !== leader)
    wrong.push(`shows the leader ${model.leader?.id}, not ${leader}`);
  for (const status of statuses) {
    const node = model.nodes.get(status.id);
    if (node === undefined) wrong.push(`does not show ${status.id}`);
    else if (!isResponding(node)) wrong.push(`shows ${status.id} as unreachable`);
    else if (describe(node.status) !== describe(status)) {
      wrong.push(`shows ${status.id} as ${describe(node.status)}, but it is ${describe(status)}`);
    }
  }
  return wrong;
}

type DescribedStatus = Pick<
  NodeStatus,
  'pid' | 'role' | 'term' | 'leader' | 'commit' | 'applied' | 'keys'
>;

function describe({ pid, role, term, leader, commit, applied, keys }: DescribedStatus): string {
  const where = `${commit} committed, ${applied} applied, ${keys} keys`;
  return `${role} of term ${term}, led by ${leader}, ${where}, process ${pid}`;
}
