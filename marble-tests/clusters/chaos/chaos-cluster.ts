/** All nodes of a campaign, and a link from each node to each other. */
import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { NodeStatus } from '../../../adapters/node/replica/protocol.js';
import { askStatus } from '../../../adapters/node/server/ask-node.js';
import { freePorts, program as built, until } from '../processes/cluster.js';
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import { stamp } from './clock.js';
import type { MemberOptions } from './member.js';
import { Member } from './member.js';
import { clear, LinkProxy } from './proxy.js';
import { freeAddresses } from '../../free-addresses.js';

/** The timeout of a status request. */
const statusMs = 2000;

/** A link and the ids of its nodes. */
export interface NodeLink {
  readonly from: string;
  readonly to: string;
  readonly proxy: LinkProxy;
}

export class ChaosCluster {
  readonly folder = mkdtempSync(join(tmpdir(), 'rxraft-chaos-'));
  /** The current nodes, running or not. */
  members: readonly Member[] = [];
  /** Removed nodes. */
  private removedMembers: readonly Member[] = [];
  links: readonly NodeLink[] = [];
  /** Where the links from each node or client listen. */
  private readonly hosts = new Map<string, string>();
  /** The leader of each term. */
  readonly leaders = new Map<number, string>();
  /** All violations. */
  readonly violations: string[] = [];
  snapshotEvery = 0;
  /** Of the reducer that nodes have from their next start on. */
  reducerVersion = 1;
  /** How often a leader has sent a snapshot. */
  snapshotsSent = 0;
  /** How often a node has rebuilt the file of its records. */
  rebuilds = 0;

  private constructor(
    readonly program: string,
    /** The number of initial nodes. */
    readonly size: number,
    /** Whether the nodes with odd numbers begin with their records on disk. */
    readonly isMixed: boolean,
  ) {}

  static async open(
    count: number,
    seed: number,
    program = built,
    isMixed = false,
  ): Promise<ChaosCluster> {
    const cluster = new ChaosCluster(program, count, isMixed);
    const ports = await freePorts(count);
    cluster.snapshotEvery = new Random(seed + count).pick([10, 50, 300, 2000]) ?? 50;
    const peers = (): string => initial.map(({ id, address }) => `${id}=${address}`).join();
    const membership = (): string[] => (count === 1 ? ['--alone'] : ['--peers', peers()]);
    const initial = ports.map((port, at) => cluster.member(`n${at + 1}`, port, membership));
    cluster.members = initial;
    for (const { id } of initial) await cluster.addLinksFrom(id);
    for (const member of cluster.members) await member.start();
    return cluster;
  }

  get addresses(): string[] {
    return this.members.map((member) => member.address);
  }

  /** A node that has never found the cluster has none. */
  get traces(): string[] {
    return [...this.removedMembers, ...this.members]
      .map((member) => member.trace)
      .filter(existsSync);
  }

  /** The folders of all nodes, also of removed ones. */
  get folders(): string[] {
    return [...this.removedMembers, ...this.members].map((member) => member.folder);
  }

  /** The end of the log of the campaign, and of each current node. */
  get lastLines(): string[] {
    const endOf = (name: string, lines: number): string => {
      const text = readFileSync(join(this.folder, `${name}.log`), 'utf8');
      return [`the end of ${name}.log:`, ...text.trimEnd().split('\n').slice(-lines)].join('\n  ');
    };
    return [endOf('nemesis', 40), ...this.ids.map((id) => endOf(id, 15))];
  }

  get ids(): string[] {
    return this.members.map((member) => member.id);
  }

  /** The newest term with a leader; 0: there was none yet. */
  get term(): number {
    return Math.max(0, ...this.leaders.keys());
  }

  get leader(): string | null {
    return this.leaders.get(this.term) ?? null;
  }

  /** Adds a line to the log of the campaign. */
  log(text: string): void {
    appendFileSync(join(this.folder, 'nemesis.log'), `${stamp()} ${text}\n`);
  }

  reportViolation(text: string): void {
    this.log(`FAULT ${text}`);
    this.violations.push(text);
  }

  get isBroken(): boolean {
    return this.violations.length > 0;
  }

  /** Waits until the condition holds, or there is a violation. A timeout is one. */
  async expect(what: string, holds: () => Promise<boolean>, timeoutMs: number): Promise<void> {
    await until(what, async () => this.isBroken || holds(), timeoutMs).catch((error: unknown) =>
      this.reportViolation(String(error)),
    );
  }

  /** Undoes all faults, and starts all nodes. */
  async undoFaults(): Promise<void> {
    for (const { proxy } of this.links) {
      proxy.set(clear);
      proxy.reset();
    }
    for (const member of this.members) {
      member.resume();
      member.setDiskFault('well');
    }
    await Promise.all(this.members.map((member) => member.start()));
  }

  /** The status of each node; null: it does not answer. */
  async statuses(): Promise<(NodeStatus | null)[]> {
    return Promise.all(this.addresses.map(statusOf));
  }

  async close(keepsFolder: boolean): Promise<void> {
    await Promise.all([...this.removedMembers, ...this.members].map((member) => member.crash()));
    await Promise.all(this.links.map(({ proxy }) => proxy.close()));
    if (!keepsFolder) rmSync(this.folder, { recursive: true, force: true, maxRetries: 20 });
  }

  /** Creates a node that can be added. */
  async createMember(): Promise<Member> {
    const [port = 0] = await freePorts(1);
    const id = `n${this.members.length + this.removedMembers.length + 1}`;
    const member = this.member(id, port, () => ['--join', this.addresses.join()]);
    await this.addLinksTo(member);
    this.members = [...this.members, member];
    await this.addLinksFrom(id);
    return member;
  }

  /** Starts a node again at another address. The others keep their command lines. */
  async move(member: Member): Promise<void> {
    await this.closeLinks(({ to }) => to === member.id);
    [member.address = ''] = await freeAddresses(1);
    await this.addLinksTo(member);
    await member.crash();
    await member.start();
  }

  /**
   * Gives a node or a client links to all nodes, also to later ones. Returns the host on which they
   * listen, each on the port of its node.
   */
  async addLinksFrom(from: string): Promise<string> {
    for (const member of this.members) await this.addLink(from, member);
    return this.hostOf(from);
  }

  private async addLinksTo(member: Member): Promise<void> {
    const removed = this.removedMembers.map(({ id }) => id);
    const all = [...this.hosts.keys()].filter((from) => !removed.includes(from));
    for (const from of all) await this.addLink(from, member);
  }

  private async closeLinks(isOver: (link: NodeLink) => boolean): Promise<void> {
    const over = this.links.filter(isOver);
    this.links = this.links.filter((link) => !over.includes(link));
    await Promise.all(over.map(({ proxy }) => proxy.close()));
  }

  private async addLink(from: string, { id: to, port }: Member): Promise<void> {
    if (from === to) return;
    const proxy = await LinkProxy.open(this.hostOf(from), port, new Random(port));
    this.links = [...this.links, { from, to, proxy }];
  }

  private hostOf(from: string): string {
    const { size } = this.hosts;
    const host = this.hosts.get(from) ?? `127.1.${size >> 8}.${size & 255}`;
    this.hosts.set(from, host);
    return host;
  }

  /** Stops a node that was removed from the cluster. */
  async stopRemoved(member: Member, timeoutMs: number): Promise<void> {
    this.members = this.members.filter((each) => each !== member);
    this.removedMembers = [...this.removedMembers, member];
    await member.stopRemoved(timeoutMs);
    await this.closeLinks(({ from, to }) => [from, to].includes(member.id));
  }

  private member(id: string, port: number, membership: MemberOptions['membership']): Member {
    const options: MemberOptions = {
      id,
      membership,
      program: this.program,
      snapshotEvery: this.snapshotEvery,
      links: this.hostOf(id),
      reducerVersion: () => this.reducerVersion,
      folder: join(this.folder, id),
      log: join(this.folder, `${id}.log`),
      trace: join(this.folder, `${id}.trace.jsonl`),
      onLeader: (leader, term) => this.onLeader(leader, term),
      onSnapshot: () => (this.snapshotsSent += 1),
      onRebuild: () => (this.rebuilds += 1),
      onViolation: (text) => this.reportViolation(text),
    };
    const member = new Member(options, port);
    member.onDisk = this.isMixed && /[13579]$/.test(id);
    return member;
  }

  /** Records the leader of a term, and reports a violation if the term had one already (§5.2). */
  private onLeader(id: string, term: number): void {
    const other = this.leaders.get(term);
    // Nor the same node twice: then it has lost its vote.
    if (other !== undefined) this.reportViolation(`${other} and ${id} lead in term ${term}`);
    this.leaders.set(term, id);
    this.log(`${id} leads in term ${term}`);
  }
}

async function statusOf(address: string): Promise<NodeStatus | null> {
  const status = await askStatus(address, statusMs);
  return status instanceof Error ? null : status;
}
