/** The processes of one bank, and its clients. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { WebSocket } from 'ws';
import { connect } from '../../adapters/data/app/client/connect.js';
import type { Measured } from '../cluster/load.js';
import { maxConnections, summarize } from '../cluster/load.js';
import type { NodeProcess } from '../cluster/node-process.js';
import { eventually, freeAddresses, nodeProcess } from '../cluster/node-process.js';
import type { bankApp } from './app.js';
import type { Transfer } from './bank.js';
import { Ledger } from './bank.js';
import type { Page } from './plain-socket.js';
import { plainPage } from './plain-socket.js';
import type { Server } from './server.js';

const program = fileURLToPath(new URL('server.js', import.meta.url));

export class Contender {
  /** Of the nodes, once they are started. */
  addresses: readonly string[] = [];
  private readonly processes: NodeProcess[] = [];
  private readonly pages: Page[] = [];
  private readonly ledger = new Ledger();

  constructor(
    readonly name: string,
    readonly kind: Server['kind'],
    private readonly nodeCount = 1,
    private readonly postgresUrl = '',
  ) {}

  /**
   * The first node has the higher priority, so the pages connect to the leader. With `archives`,
   * each node of an app writes an archive into the subfolder with its id.
   */
  async start(base: string, archives?: string): Promise<void> {
    const { kind } = this;
    const [address = '', ...addresses] = await freeAddresses(1 + this.nodeCount);
    this.addresses = addresses;
    const url = new URL(`ws://${address}/live`);
    const nodes = Object.fromEntries(addresses.map((each, at) => [`n${at}`, each]));
    for (const id of Object.keys(nodes)) {
      const role = id === 'n0' ? { priority: 2, port: +url.port } : { priority: 1, port: null };
      const server: Server = {
        kind,
        id,
        nodes,
        folder: mkdtempSync(join(base, kind)),
        postgresUrl: this.postgresUrl,
        ...role,
        ...(archives && { archive: { folder: join(archives, id) } }),
      };
      this.processes.push(nodeProcess(process.execPath, [program, JSON.stringify(server)]));
    }
    (await this.whileRunning(eventually(() => plainPage(url.href), 60_000))).close();
    for (let user = 0; user < maxConnections; user += 1) {
      const own = `${url.href}?${user}`;
      this.pages.push(
        kind === 'app' || kind === 'appOnDisk'
          ? connect<typeof bankApp>(own, { webSocket: WebSocket })
          : await plainPage(own),
      );
    }
  }

  async load(next: () => Transfer, clients: number, seconds: number): Promise<Measured> {
    const begin = performance.now();
    const latencies: number[] = [];
    const runClient = async (_: unknown, at: number): Promise<void> => {
      const { command } = this.pages[at % maxConnections] as Page;
      do {
        const [transfer, sentAt] = [next(), performance.now()];
        if (!(await command.transfer(transfer))) throw new Error(`${this.name} refused a transfer`);
        latencies.push(performance.now() - sentAt);
        this.ledger.record(transfer);
      } while (performance.now() < begin + 1000 * seconds);
    };
    await this.whileRunning(Promise.all(Array.from({ length: clients }, runClient)));
    return summarize(latencies, performance.now() - begin);
  }

  audit(): Promise<void> {
    return this.whileRunning(this.ledger.audit(this.name, (this.pages[0] as Page).command));
  }

  async stop(): Promise<void> {
    for (const page of this.pages) page.close();
    for (const each of this.processes) each.kill();
    await Promise.allSettled(this.processes.map(({ ended }) => ended));
  }

  /** Rejects with the output of a process that fails. */
  private async whileRunning<T>(work: Promise<T>): Promise<T> {
    await Promise.race([work, ...this.processes.map(({ ended }) => ended)]);
    return work;
  }
}
