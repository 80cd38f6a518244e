/** All clients of the key-value workload. They use every interface of the server. */
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import { ChaosClient } from './client.js';
import type { ChaosCluster } from './chaos-cluster.js';
import type { HistoryFile } from './history-file.js';
import { batches, frames } from './clients/frames.js';
import { commandLine } from './clients/command-line.js';
import { http } from './clients/http.js';
import type { OpenPage } from './clients/dashboard.js';
import { dashboardForm } from './clients/dashboard.js';
import { typedClient } from './clients/key-value-client.js';
import type { ClientInterface } from './clients/client-interface.js';

/** The number of clients for each interface. */
const clientCounts = (openPage: OpenPage): readonly (readonly [ClientInterface, number])[] => [
  [frames, 3],
  [http, 3],
  [typedClient, 3],
  [batches, 2],
  [commandLine, 1],
  [dashboardForm(openPage), 2],
];

export class AllClients {
  private readonly clients: readonly ChaosClient[];
  private readonly running: Promise<unknown>;
  private readonly counts: readonly (readonly [ClientInterface, number])[];

  /** Starts the clients. `openPage` opens a dashboard for those that use one. */
  constructor(cluster: ChaosCluster, seed: number, history: HistoryFile, openPage: OpenPage) {
    this.counts = clientCounts(openPage);
    const kinds = this.counts.flatMap(([kind, count]) => Array.from({ length: count }, () => kind));
    this.clients = kinds.map((kind, id) => {
      const nodes = (): readonly string[] => cluster.addresses;
      const connection = kind.open({ nodes, first: id, program: cluster.program });
      const random = new Random(seed + 1000 + id);
      return new ChaosClient({ id, kind, connection, random, history });
    });
    const failed = (error: unknown): void => cluster.reportViolation(String(error));
    this.running = Promise.all(this.clients.map((client) => client.run(failed)));
  }

  /** Stops the clients. Resolves when their last requests have ended. */
  async stop(): Promise<void> {
    for (const client of this.clients) client.stop();
    await this.running;
  }

  /** The clients without a successful read or write since that time, as text. */
  withoutSuccess(since: number): string[] {
    const failing = this.clients.filter((client) => !client.hasSucceededSince(since));
    return failing.map(({ kind, outcomes }) => `${kind} (${counted(outcomes)})`);
  }

  /** The outcomes of the requests over each interface. */
  get summary(): string[] {
    return this.counts.map(([{ name }]) => {
      const sum: Record<string, number> = {};
      for (const { outcomes } of this.clients.filter(({ kind }) => kind === name)) {
        for (const [kind, count] of Object.entries(outcomes)) sum[kind] = (sum[kind] ?? 0) + count;
      }
      return `${name}: ${counted(sum)}`;
    });
  }
}

function counted(outcomes: Readonly<Record<string, number>>): string {
  return Object.entries(outcomes)
    .map(([kind, count]) => `${kind} ${count}`)
    .join(', ');
}
