/** What the page knows of the cluster: the last status of each node, and what has happened. */
import { hasQuorum, noCluster } from '../../../../../lib/internal.js';
import type { NodeId } from '../../../../../lib/index.js';
import { FollowedHistory } from '../../../rpc/followed-history.js';
import type { ControlFrame, DashboardFrame, StatusFrame } from '../protocol.js';
import type { ConnectionEvent, Send } from './connection.js';
import { Samples } from './charts.js';
import { Timeline } from './timeline.js';

/**
 * Nodes send a status three times a second. After this time without a frame a node is unresponsive.
 */
const responseTimeoutMs = 2000;

/**
 * `watch` runs several times a second. A longer gap means that the browser has suspended the page.
 */
const suspendedMs = 1000;

export interface Member {
  readonly id: NodeId;
  readonly address: string;
  /** Null while the page has no connection to the node. */
  send: Send | null;
  /** The last status, also after the connection was lost. */
  status: StatusFrame | null;
  /** By `performance.now()`. */
  lastFrameAt: number;
  /** The connection is open but no frame arrives: the process is suspended, or cut off. */
  isUnresponsive: boolean;
  /** The last status of a node with another history. Only the verdict uses it. */
  foreignStatus: StatusFrame | null;
  /** The last figures of its app. The timeline does not keep them. */
  procedures?: StatusFrame['procedures'];
  triggers?: StatusFrame['triggers'];
}

/** Is the last status of this node current? */
export function isResponding(node: Member): node is Member & { send: Send; status: StatusFrame } {
  return node.send !== null && node.status !== null && !node.isUnresponsive;
}

export class Model {
  readonly nodes = new Map<NodeId, Member>();
  readonly timeline = new Timeline();
  readonly samples = new Samples();
  private watchedAt = 0;
  private readonly history = new FollowedHistory(() => {
    this.timeline.clear();
    for (const node of this.nodes.values()) node.status = null;
  });

  setMembers(members: Readonly<Record<NodeId, string>>): void {
    for (const id of this.nodes.keys()) if (!Object.hasOwn(members, id)) this.nodes.delete(id);
    for (const [id, address] of Object.entries(members)) {
      if (this.nodes.get(id)?.address === address) continue;
      this.nodes.set(id, {
        id,
        address,
        send: null,
        status: null,
        lastFrameAt: 0,
        isUnresponsive: false,
        foreignStatus: null,
      });
    }
  }

  onConnectionEvent(event: ConnectionEvent, now: number): void {
    // Also for a removed node: it can be added again as another process, with another clock.
    if (event.type === 'down') this.timeline.onDisconnected(event.id, now);
    const node = this.nodes.get(event.id);
    if (node === undefined) return;
    if (event.type === 'up') {
      node.send = event.send;
      node.lastFrameAt = now;
    } else if (event.type === 'frame') this.onFrame(node, event.frame, now);
    else node.send = node.foreignStatus = null;
  }

  /** Marks nodes as unresponsive, a frozen one at once. To be called several times a second. */
  checkTimeouts(now: number, processes: ControlFrame['processes'] | null = null): void {
    const elapsedMs = now - this.watchedAt;
    this.watchedAt = now;
    for (const node of this.nodes.values()) {
      if (elapsedMs > suspendedMs) node.lastFrameAt = Math.min(now, node.lastFrameAt + elapsedMs);
      if (!isResponding(node)) continue;
      const isFrozen = processes?.[node.id] === 'frozen';
      if (!isFrozen && now - node.lastFrameAt <= responseTimeoutMs) continue;
      node.isUnresponsive = true;
      this.timeline.onSilent(node.id, isFrozen ? now : node.lastFrameAt);
    }
  }

  get responding(): readonly (Member & { send: Send; status: StatusFrame })[] {
    return [...this.nodes.values()].filter(isResponding);
  }

  /** By the number at the end of their ids, then by id. */
  get ordered(): readonly Member[] {
    const numberOf = ({ id }: Member): number => Number(/\d+$/.exec(id)?.[0] ?? NaN);
    return [...this.nodes.values()].sort(
      (a, b) => numberOf(a) - numberOf(b) || (a.id < b.id ? -1 : 1),
    );
  }

  /** The node that reports itself as leader; of several the one with the highest term (§5.1). */
  get leader(): Member | null {
    let newest: Member | null = null;
    for (const node of this.nodes.values()) {
      if (!isResponding(node) || node.status.role !== 'leader') continue;
      if (newest === null || node.status.term > (newest.status?.term ?? 0)) newest = node;
    }
    return newest;
  }

  /**
   * A leader that other nodes report but that does not respond to this page: the page may be cut
   * off from it, or the nodes have not noticed its loss yet. Nodes that know no leader don't count,
   * whatever their term: a node that is cut off raises its term with each election it starts.
   */
  get reportedLeader(): { readonly reporter: NodeId; readonly leader: NodeId } | null {
    if (this.leader !== null) return null;
    const { responding } = this;
    const reports = responding.flatMap(({ id, status: { term, leader } }) =>
      leader === null ? [] : [{ id, term, leader }],
    );
    const [newest] = reports.sort((a, b) => b.term - a.term);
    if (newest === undefined || responding.some(({ id }) => id === newest.leader)) return null;
    return { reporter: newest.id, leader: newest.leader };
  }

  /** Do the responding nodes have a majority, by the newest known configuration (§6)? */
  get hasQuorum(): boolean {
    const { responding } = this;
    const [newest] = [...responding].sort(
      ({ status: { log: a } }, { status: { log: b } }) =>
        b.last.term - a.last.term || b.last.index - a.last.index,
    );
    const config = newest?.status.config ?? noCluster;
    return hasQuorum(config, (id) => responding.some((node) => node.id === id));
  }

  /** Where to send requests: to the leader, or to any other node that responds. */
  get requestTarget(): Member | null {
    return this.leader ?? this.responding[0] ?? null;
  }

  get isApp(): boolean {
    return [...this.nodes.values()].some(({ status }) => status?.isApp);
  }

  get isHeld(): boolean {
    return this.requestTarget?.status?.isHeld === true;
  }

  /** Only a store and an app report a number of keys. */
  get isKeyValueStore(): boolean {
    const hasKeys = ({ status }: Member): boolean => status !== null && 'keys' in status;
    return !this.isApp && [...this.nodes.values()].some(hasKeys);
  }

  private onFrame(node: Member, frame: DashboardFrame, now: number): void {
    node.lastFrameAt = now;
    if (frame.type === 'answer') return;
    const { timeline } = this;
    if (frame.type === 'status') {
      const isOwn = !frame.history || this.history.accepts(node.address, frame.history);
      node.foreignStatus = isOwn ? null : frame;
    }
    if (node.foreignStatus !== null) {
      timeline.onDisconnected(node.id, now);
      node.status = null;
      return;
    }
    timeline.onClock(node.id, frame.at, now);
    if (frame.type === 'events') return timeline.onEvents(node.id, frame.events);
    // Only a status ends this: until then the last one is outdated.
    node.isUnresponsive = false;
    const { procedures = node.procedures, triggers, ...status } = frame;
    node.triggers = triggers;
    node.procedures = procedures;
    node.status = status;
    this.samples.onLoad(node.id, frame.load);
    timeline.onStatus(node.id, status);
  }
}
