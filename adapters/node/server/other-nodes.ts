/** How a node finds the other nodes, and asks them outside of the Raft protocol. */
import { isMember } from '../../../lib/index.js';
import type { NodeId } from '../../../lib/index.js';
import type { AddressBook } from '../replica/duties/address-book.js';
import type { ReplicaNode } from '../replica/replica-node.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from '../replica/protocol.js';
import { nodeProtocol } from '../replica/protocol.js';
import { connect, isAccessFault, nodeTimeouts, peerConnectTimeoutMs } from './node-connection.js';
import type { Failure } from '../rpc/protocol.js';
import { askNode, askStatus } from './ask-node.js';
import { Survey } from './monitoring/survey.js';
import { verdictOf } from './monitoring/verdict.js';
import type { Security } from './security/security.js';
import type { Connection } from '../rpc/connection.js';
import type { HostOptions } from './options.js';

/** A verdict waits so long for a hung member: many probes wait only a second for a reply. */
const verdictTimeoutMs = 800;

/** Any client can send addresses. */
const maxContacts = 100;

export class OtherNodes {
  /** Empty until a node that joins has learned it. */
  cluster: string;
  /** The verdict in progress, which concurrent requests share. */
  private pendingVerdict: Promise<string> | null = null;
  /** The nodes whose certificate was reported as a fault. */
  private readonly reported = new Set<NodeId>();

  constructor(
    private readonly options: HostOptions,
    private readonly tls: Security['tls'],
    private readonly node: ReplicaNode,
    private readonly addresses: AddressBook,
    /** Nodes that know others: those in the options, and members that have found this node. */
    private readonly contacts: Set<string>,
  ) {
    this.cluster = options.cluster ?? '';
  }

  /** Each address at which another node may be, with its id if that is known. */
  all(): ReadonlyMap<string, NodeId | null> {
    const { id, listen, nodes, initialVoters } = this.options;
    const others = new Map<string, NodeId | null>();
    const { addresses } = this;
    // A node that has moved must be asked, too: it may know that this disk is an older copy.
    const possible = addresses.known.flatMap((each) =>
      each === id ? [] : addresses.addressesOf(each),
    );
    for (const address of [...this.contacts, ...possible]) others.set(address, null);
    for (const each of [...addresses.known, ...initialVoters]) {
      const address = each === id ? undefined : this.addressOf(each);
      if (address !== undefined) others.set(address, each);
    }
    for (const own of [listen, nodes[id] ?? '']) others.delete(own);
    return others;
  }

  /** Check a client's id with this: the option `addressOf` may turn any text into a host. */
  isKnown(id: NodeId): boolean {
    return (
      this.addresses.dialAddressOf(id) !== undefined ||
      isMember(this.node.tracker.current.config, id) ||
      this.options.initialVoters.includes(id)
    );
  }

  addressOf(id: NodeId): string | undefined {
    const known = this.addresses.dialAddressOf(id);
    if (known !== undefined) return known;
    try {
      return this.options.addressOf?.(id);
    } catch {
      // An error must not end the node: the member is in the log, so every leader would end.
      return undefined;
    }
  }

  /** A node that starts has sent its address. */
  onFound(id: NodeId, address: string): void {
    const { tracker } = this.node;
    if (tracker.current.term === 0 && this.contacts.size < maxContacts) this.contacts.add(address);
    this.addresses.onFound(id, address);
    if (this.addressOf(id) === undefined) this.onStranger(address);
  }

  /** An unknown node has called. With a leader, this node learns of new members from its log. */
  onStranger(address: string): void {
    if (!this.node.hasLeader) void this.addresses.askStranger(address);
  }

  /** Opens a connection for forwarded requests. */
  connect(id: NodeId): Promise<Connection<NodeRequest, NodeAnswer>> {
    const { scaled } = this.node.timing;
    return connect(this.addressOf(id) ?? '', nodeProtocol(), {
      cluster: this.cluster,
      forwarded: true,
      tls: this.tls?.dial(id),
      connectTimeoutMs: scaled(peerConnectTimeoutMs) + this.node.patienceMs(id),
      pingMs: scaled(nodeTimeouts.pingMs),
      isPatient: () => this.node.patienceMs(id) > 0,
    });
  }

  /**
   * Asks the node at an address. Reports a wrong certificate once per node, so that the operator
   * sees why the start waits.
   */
  async ask(
    address: string,
    request: NodeRequest,
    timeoutMs: number,
  ): Promise<NodeAnswer | Failure | Error> {
    const waitMs = this.node.timing.scaled(timeoutMs);
    const answer = await askNode(address, request, waitMs, this.cluster, this.tls?.dial());
    if (!(answer instanceof Error) || !isAccessFault(answer.message)) return answer;
    const id = this.all().get(address) ?? null;
    if (id !== null && !this.reported.has(id)) {
      this.reported.add(id);
      const cause = answer.message.replace(`${address}: `, '');
      this.options.onEvent?.({ type: 'peerUnreachable', id, addresses: [address], cause });
    }
    return answer;
  }

  /** The longest wait for a connection to another node, and then for its status. */
  get statusTimeoutMs(): number {
    return this.node.timing.scaled(peerConnectTimeoutMs);
  }

  async statusAt(address: string): Promise<NodeStatus | null> {
    const status = await askStatus(address, this.statusTimeoutMs, this.cluster, this.tls?.dial());
    return status instanceof Error ? null : status;
  }

  verdict(): Promise<string> {
    return (this.pendingVerdict ??= this.askMembers().finally(() => (this.pendingVerdict = null)));
  }

  private async askMembers(): Promise<string> {
    const own = this.node.status();
    const others = Object.entries(own.members).filter(([id]) => id !== own.id);
    const survey = new Survey({
      waitMs: this.node.timing.scaled(verdictTimeoutMs),
      limitMs: this.statusTimeoutMs,
      own: () => this.node.status(),
      cluster: this.cluster,
      tls: this.tls?.dial(),
    });
    await survey.ask(others.map(([, address]) => address));
    return verdictOf(survey.statuses);
  }
}
