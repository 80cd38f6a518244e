/** Clients that transfer between accounts, list them, and watch from their lists. */
import { Subscription } from 'rxjs';
import { WebSocket } from 'ws';
import { keyValueClient } from '../../../adapters/data/key-value/client.js';
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import type { Store } from '../../data/key-value/bank.js';
import { Bank } from '../../data/key-value/bank.js';
import { formatCounts } from './campaign.js';
import type { ChaosCluster } from './chaos-cluster.js';
import { leaderMs } from './wait-for-leader.js';

export class BankClients {
  private readonly bank: Bank;
  private clients: { readonly store: Store; readonly copy: Map<string, string> }[] = [];
  private urls: readonly string[] = [];
  private running = new Subscription();
  private ticks: NodeJS.Timeout | undefined;

  constructor(
    private readonly cluster: ChaosCluster,
    seed: number,
  ) {
    this.bank = new Bank(new Random(seed + 5000), (holds, rule) => {
      if (!holds) cluster.reportViolation(rule);
    });
  }

  get summary(): string {
    return formatCounts(Object.entries(this.bank.counts));
  }

  /** Transactions begin when all members have answered, so this must precede the faults. */
  async start(): Promise<void> {
    const isUpgraded = async (): Promise<boolean> =>
      (await this.cluster.statuses()).some(
        (each) => each !== null && each.applied > 0 && !each.upgradeAwaits,
      );
    await this.cluster.expect('the store has transactions', isUpgraded, leaderMs);
    this.connect();
    this.ticks = setInterval(() => this.connect(), 1000);
  }

  async finish(): Promise<void> {
    const { bank, cluster } = this;
    const { transfers } = bank.counts;
    await cluster.expect('a transfer', async () => bank.counts.transfers > transfers, leaderMs);
    bank.isOpen = false;
    for (const { store, copy } of this.clients) {
      const isEqual = (): Promise<boolean> => bank.equals(store, copy).catch(() => false);
      await cluster.expect('a list and its watch equal the store', isEqual, leaderMs);
    }
    this.stop();
  }

  stop(): void {
    clearInterval(this.ticks);
    this.running.unsubscribe();
  }

  /** Keeps the clients until none of their nodes is a member any more. */
  private connect(): void {
    const { bank, cluster } = this;
    if (cluster.addresses.some((each) => this.urls.includes(each))) return;
    this.urls = cluster.addresses;
    this.running.unsubscribe();
    this.running = new Subscription();
    this.clients = [this.urls, [...this.urls].reverse()].map((urls) => {
      const store = keyValueClient(urls, { webSocket: WebSocket });
      const copy = new Map<string, string>();
      const error = (cause: unknown): void =>
        cluster.reportViolation(`a transfer gets ${String(cause)}`);
      this.running.add(bank.use(store, copy).subscribe({ error }));
      this.running.add(store.close);
      return { store, copy };
    });
  }
}
