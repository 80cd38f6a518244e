/**
 * The addresses of the nodes, as one node knows them. Nodes can move: each announces its present
 * address to the peers that it connects to, and the leader logs it for all. If a peer is
 * unreachable, this node tries each of its known addresses, and asks the other nodes for a newer
 * one.
 */
import type { Observable } from 'rxjs';
import { validateNodeId } from '../../../../lib/internal.js';
import { lastIndex, positionedEntries } from '../../../../lib/index.js';
import type { LogEntries, LogIndex, NodeId } from '../../../../lib/index.js';
import type { NetworkEvent } from '../../../network/internal.js';
import { isLoopback, isUnspecified, partsOfAddress } from '../../rpc/address.js';
import type { MemberAddress } from '../requests/command-log.js';
import { mayHaveAddresses, unpackBatch } from '../requests/command-log.js';
import type { NodeStatus } from '../protocol.js';
import type { Batch } from '../operators/unloading.js';
import { isPlaceholder } from '../operators/unloading.js';
import type { NodeView } from '../node-view.js';
import { onEach } from './duty.js';

/** The maximum number of addresses that are taken from other nodes. */
const maxReported = 1000;

/** The maximum number of unknown nodes that are asked at once. */
const maxStrangers = 8;

/** A node that can't be reached. */
export interface UnreachablePeer {
  readonly id: NodeId;
  /** The addresses that are tried in turn. */
  readonly addresses: readonly string[];
  /** Why the last attempt failed. */
  readonly cause: string;
}

export interface AddressBookOptions {
  readonly id: NodeId;
  /** A node that joins learns the name of its cluster after the start. */
  readonly cluster: () => string;
  /** The addresses in the options of this node, also its own. */
  readonly nodes: Readonly<Record<NodeId, string>>;
  /** Addresses of nodes that know others. More can be added later. */
  readonly contacts: Iterable<string>;
  /** The addresses that the applied log has, and how far it is applied. */
  readonly applied: () => ReadonlyMap<NodeId, string>;
  readonly appliedIndex: () => LogIndex;
  readonly askStatus: (address: string) => Promise<NodeStatus | null>;
  /** The members of the cluster if this node leads it, otherwise none. */
  readonly ledMembers: () => readonly NodeId[];
  /** Writes an address to the log. */
  readonly logAddress: (item: MemberAddress) => Promise<unknown>;
  /** Called once per outage when a node has been unreachable for `unreachableMs`. */
  readonly onUnreachable?: ((peer: UnreachablePeer) => void) | undefined;
  /** Default 5,000. */
  readonly unreachableMs?: number;
  /** The shortest time between two rounds of `refresh`. Default 1,000. */
  readonly retryDelayMs?: number;
}

/** What the node itself asks about addresses. */
export type Addresses = Pick<AddressBook, 'known' | 'addressOf' | 'askStatus'>;

export class AddressBook {
  /**
   * The addresses in the log on disk. They are used until that log is applied, because a restarted
   * node must reach the others to learn its commit index.
   */
  private stored: ReadonlyMap<NodeId, string | null> = new Map();
  private storedIndex: LogIndex = 0;
  /**
   * The addresses in the options. A map, because ids come from the network: `constructor` is a
   * property of every object.
   */
  private readonly given: ReadonlyMap<NodeId, string>;
  /** The address that each node has announced since this node started. */
  private readonly announced = new Map<NodeId, string>();
  /** For each node, the last reported address that was new to this node. */
  private readonly reported = new Map<NodeId, string>();
  /** Where a node was reached last, or is tried next. */
  private readonly next = new Map<NodeId, string>();
  /** When each node became unreachable. Infinity after `onUnreachable` was called for it. */
  private readonly lostSince = new Map<NodeId, number>();
  private readonly strangers = new Set<string>();
  private isLogging = false;
  private askedAt = -Infinity;

  constructor(private readonly options: AddressBookOptions) {
    const { id, nodes, contacts } = options;
    this.given = new Map(Object.entries(nodes));
    const own = this.given.get(id);
    const all = [...this.given.values(), ...contacts];
    // Announce a loopback address only if all nodes have one: otherwise it is behind a proxy.
    if (own !== undefined && (!isLocal(own) || all.every(isLocal))) this.announced.set(id, own);
  }

  /** What this node announces: where others reach it. Undefined: it does not know. */
  get own(): string | undefined {
    return this.announced.get(this.options.id);
  }

  /** Reads the log as it was on disk at the start. `before`: the addresses in its snapshot. */
  readLog(log: LogEntries<Batch> | null, before?: ReadonlyMap<NodeId, string>): void {
    if (log === null) return;
    const addresses = new Map<NodeId, string | null>(before);
    for (const { entry } of positionedEntries(log)) {
      if (entry.type !== 'command' || isPlaceholder(entry.command)) continue;
      if (!mayHaveAddresses(entry.command)) continue;
      for (const item of unpackBatch(entry.command)) {
        if ('id' in item) addresses.set(item.id, item.address);
      }
    }
    this.stored = addresses;
    this.storedIndex = lastIndex(log);
  }

  /** Reads the log with which the node starts, and logs the moves of members from then on. */
  duty({ tracker }: NodeView, log: LogEntries<Batch> | null): Observable<never> {
    this.readLog(log);
    return onEach(tracker.applied$, () => this.logMoves());
  }

  /** Asks the node at an address. Null: no answer within a moment. */
  askStatus(address: string): Promise<NodeStatus | null> {
    return this.options.askStatus(address);
  }

  /** Where others reach a node. Undefined: unknown. */
  addressOf(id: NodeId): string | undefined {
    const known = this.loggedOf(id) ?? this.given.get(id) ?? this.reported.get(id);
    return this.announced.get(id) ?? known;
  }

  /** Where this node connects to another one. Undefined: unknown. */
  dialAddressOf(id: NodeId): string | undefined {
    const next = this.next.get(id);
    // Fast path: this runs for every message.
    if (next !== undefined && next === this.given.get(id)) return next;
    const all = this.addressesOf(id);
    return next !== undefined && all.includes(next) ? next : all[0];
  }

  /** The addresses that a node may have, in the order in which they are tried. */
  addressesOf(id: NodeId): string[] {
    const given = this.given.get(id);
    const logged = this.loggedOf(id);
    const reported = this.reported.get(id);
    // The announcement of a removed node does not make it known.
    if ((given ?? logged ?? reported) === undefined) return [];
    const all = [given, this.announced.get(id), logged, reported];
    return [...new Set(all.filter((address) => address !== undefined))];
  }

  private loggedOf(id: NodeId): string | undefined {
    const { applied, appliedIndex } = this.options;
    const stored = appliedIndex() < this.storedIndex ? this.stored.get(id) : undefined;
    return stored ?? applied().get(id);
  }

  /** The ids of all nodes whose address is known. */
  get known(): NodeId[] {
    const maps = [this.options.applied(), this.stored, this.given, this.reported];
    return [...new Set(maps.flatMap((map) => [...map.keys()]))];
  }

  /** Learns from an event of the network. */
  onEvent(event: NetworkEvent): void {
    switch (event.type) {
      case 'accepted':
        return this.onAnnounced(event.from, event.address ?? '');
      case 'connected':
        this.next.set(event.to, event.address);
        this.lostSince.delete(event.to);
        return;
      case 'disconnected':
        return this.onLost(event.to, event.address, event.cause);
      case 'refused':
      case 'unsent':
        if (['sender', 'unknownPeer'].includes(event.reason)) void this.refresh();
        return;
      case 'dropped':
      case 'transferFailed':
    }
  }

  /**
   * Records the address that a starting node has sent. The status reports it, so nodes that wait at
   * their start can find each other. Ignores unknown nodes, such as removed ones, and the loopback
   * address of a node behind a proxy.
   */
  onFound(id: NodeId, address: string): void {
    const all = this.addressesOf(id);
    if (id === this.options.id || all.length === 0 || !isReachable(address)) return;
    if (isLocal(address) && !all.every(isLocal)) return;
    // If the node is connected, the sender may be a second node with its id.
    const isDown = !this.next.has(id) || this.lostSince.has(id);
    if (isDown) this.announced.set(id, address);
    else if (!all.includes(address)) this.reported.set(id, address);
  }

  /**
   * As the leader: logs the new addresses of members, so that they can find each other when the
   * leader is down.
   */
  logMoves(): void {
    const { applied, ledMembers, logAddress } = this.options;
    if (this.isLogging) return;
    const moved = ledMembers().flatMap((id) => {
      const address = this.announced.get(id);
      // The options have the present address of this node, so they don't show whether it has moved.
      const mayHaveMoved = id === this.options.id && this.storedIndex > 0 && this.given.size > 1;
      const known = applied().get(id) ?? (mayHaveMoved ? undefined : this.given.get(id));
      return address === undefined || address === known ? [] : [{ id, address }];
    });
    if (moved.length === 0) return;
    this.isLogging = true;
    void Promise.allSettled(moved.map(logAddress)).then(() => (this.isLogging = false));
  }

  private onAnnounced(id: NodeId, address: string): void {
    if (!isReachable(address)) return;
    if (this.announced.get(id) !== address) this.tryNext(id, address);
    this.announced.set(id, address);
    this.logMoves();
  }

  private onLost(id: NodeId, address: string, cause: string): void {
    const { onUnreachable, unreachableMs = 5000 } = this.options;
    const now = performance.now();
    const since = this.lostSince.get(id) ?? now;
    const wasConnected = !this.lostSince.has(id) && this.next.get(id) === address;
    this.lostSince.set(id, since);
    // The node may have restarted: try the same address again first.
    if (wasConnected) return;
    const all = this.addressesOf(id);
    this.tryNext(id, all[(all.indexOf(address) + 1) % all.length] ?? address);
    void this.refresh();
    // A node that refuses the connection is reachable, so don't report it here.
    if (now - since < unreachableMs || cause.startsWith('refused')) return;
    this.lostSince.set(id, Infinity);
    onUnreachable?.({ id, addresses: all.length > 0 ? all : [address], cause });
  }

  /** Sets the address for the next attempt, if the connection to the node is lost. */
  private tryNext(id: NodeId, address: string): void {
    if (this.lostSince.has(id)) this.next.set(id, address);
  }

  /** Asks the other nodes for addresses. `isUrgent`: also if they were just asked. */
  async refresh(isUrgent = false): Promise<void> {
    const { id, contacts, retryDelayMs = 1000 } = this.options;
    const now = performance.now();
    if (!isUrgent && now - this.askedAt < retryDelayMs) return;
    this.askedAt = now;
    const addresses = new Set(contacts);
    for (const each of this.known) {
      const address = this.dialAddressOf(each);
      if (each !== id && address !== undefined) addresses.add(address);
    }
    await Promise.all([...addresses].map((address) => this.learnFrom(address)));
  }

  /** Asks an unknown node for its members: it may have been added while this one was down. */
  async askStranger(address: string): Promise<void> {
    const { strangers } = this;
    if (!isReachable(address) || strangers.has(address) || strangers.size >= maxStrangers) return;
    strangers.add(address);
    await this.learnFrom(address).finally(() => strangers.delete(address));
  }

  private async learnFrom(address: string): Promise<void> {
    const status = await this.askStatus(address);
    if (status === null || status.cluster !== this.options.cluster()) return;
    for (const each of Object.entries(status.members)) this.onReported(...each);
  }

  private onReported(id: NodeId, address: string): void {
    if (validateNodeId(id) !== null || !isReachable(address)) return;
    // Other nodes may have an old address: it must not replace a new one.
    if (this.addressesOf(id).includes(address)) return;
    if (this.reported.size >= maxReported && !this.reported.has(id)) return;
    this.reported.set(id, address);
    this.tryNext(id, address);
  }
}

function isReachable(address: string): boolean {
  const parts = partsOfAddress(address);
  return parts !== null && !isUnspecified(parts);
}

/** Whether only this machine can reach the address. */
function isLocal(address: string): boolean {
  const parts = partsOfAddress(address);
  return parts !== null && isLoopback(parts);
}
