/**
 * Builds the history of a live cluster. Each node reports by its own clock. The page estimates
 * the offset of that clock from the fastest frame of the node, so two nodes can be off against each
 * other by the latency of a frame. A message without a report of its arrival counts as lost.
 */
import { isVoter } from '../../../../../lib/index.js';
import { noCluster } from '../../../../../lib/internal.js';
import type { NodeId } from '../../../../../lib/index.js';
import type { History, LogCell, NodeView, RunEvent, Transmission } from '../../../views/history.js';
import { latest, leadersAt, nodesAt } from '../../../views/history.js';
import type { DashboardEvent, MessagesSeen, StatusFrame } from '../protocol.js';

export interface LiveView extends NodeView {
  /** Null while the node does not respond. */
  readonly status: StatusFrame | null;
}

interface Line {
  readonly views: LiveView[];
  /** Recent messages to this node. Their senders may not have reported them yet. */
  receipts: readonly Receipt[];
  /** The clock of the page minus that of the node, by the fastest frame so far. */
  offsetMs: number;
}

interface LiveMessage extends Transmission {
  readonly summary: MessagesSeen;
}

type RoleChange = Pick<StatusFrame, 'role' | 'term' | 'leader'>;

interface Receipt {
  readonly at: number;
  readonly seen: MessagesSeen;
}

/** The page can go back this far. */
export const maxAgeMs = 300_000;
const maxMessages = 40_000;
const maxEvents = 200;
const maxReceipts = 200;

/** The reports of a sender and a receiver are at most this far apart. */
const maxDelayMs = 3000;

/** A node reports a peer as active for almost this long after the last message of that peer. */
const activeMs = 1000;

const unknownNode: LiveView = {
  at: -Infinity,
  state: 'silent',
  role: 'follower',
  term: 0,
  isVoter: true,
  config: noCluster,
  status: null,
  commitIndex: 0,
  durableIndex: 0,
  snapshotIndex: 0,
  log: [],
};

export class Timeline {
  private readonly lines = new Map<NodeId, Line>();
  private readonly messages: LiveMessage[] = [];
  private events: readonly RunEvent[] = [];

  /** A copy, so that a paused page keeps what it shows. Times are those of `performance.now()`. */
  history(nodes: readonly NodeId[]): History<LiveView> {
    return {
      recordedAt: performance.timeOrigin,
      nodes,
      events: this.events,
      timers: new Map(),
      views: new Map(nodes.map((id) => [id, [...this.line(id).views]])),
      messages: [...this.messages],
    };
  }

  line(id: NodeId): Line {
    const known = this.lines.get(id);
    if (known !== undefined) return known;
    const line: Line = { views: [], receipts: [], offsetMs: Infinity };
    this.lines.set(id, line);
    return line;
  }

  /** Updates the clock offset with a frame that the node has sent at `nodeAt`. */
  onClock(id: NodeId, nodeAt: number, now: number): void {
    const line = this.line(id);
    line.offsetMs = Math.min(line.offsetMs, now - nodeAt);
  }

  onStatus(id: NodeId, status: StatusFrame): void {
    const {
      role,
      term,
      commit: commitIndex,
      config,
      log: { last, entries },
    } = status;
    const log = entries.map(({ term, type, bytes }): LogCell => {
      if (type === 'command') return { term, kind: 'digest', text: `of ${bytes} bytes` };
      return { term, kind: type, text: 'changed' };
    });
    this.update(id, status.at + this.line(id).offsetMs, {
      state: 'up',
      status,
      role,
      term,
      commitIndex,
      log,
      config,
      isVoter: isVoter(config, id),
      durableIndex: last.index,
      snapshotIndex: last.index - log.length,
    });
  }

  onSilent(id: NodeId, at: number): void {
    if (this.line(id).views.at(-1)?.state === 'silent') return;
    this.update(id, at, { state: 'silent', status: null });
  }

  /** Resets the clock offset: a restarted process has another clock. */
  onDisconnected(id: NodeId, now: number): void {
    this.line(id).offsetMs = Infinity;
    this.onSilent(id, now);
  }

  onOwnWrite(node: NodeId, at: number, key: string): void {
    const text = `You put the key ${key}, via ${node}.`;
    this.tell({ at, node, mark: 'ownWrite', term: 0, text, section: null });
  }

  onEvents(id: NodeId, events: readonly DashboardEvent[]): void {
    for (const event of events) {
      const at = event.at + this.line(id).offsetMs;
      if (event.type === 'role') this.onRole(id, at, event);
      else if (event.type === 'sent') this.onSent(id, at, event);
      else if (event.type === 'received') this.onReceived(id, { at, seen: event });
    }
  }

  clear(): void {
    this.lines.clear();
    this.messages.length = 0;
    this.events = [];
  }

  /** Removes what is too old. Sentences stay. */
  prune(now: number): void {
    const since = now - maxAgeMs;
    const { messages } = this;
    messages.splice(0, Math.max(this.countUntil(since), messages.length - maxMessages));
    for (const { views } of this.lines.values()) {
      while ((views[1]?.at ?? now) < since) views.shift();
    }
  }

  /** Also changes the last status, so that the verdict agrees with the other views. */
  private onRole(id: NodeId, at: number, { role, term, leader }: RoleChange): void {
    const status = this.line(id).views.at(-1)?.status;
    if (status) this.update(id, at, { role, term, status: { ...status, role, term, leader } });
  }

  private update(node: NodeId, at: number, change: Partial<LiveView>): void {
    const { views } = this.line(node);
    const last = views.at(-1) ?? unknownNode;
    const view = { ...last, ...change, at: Math.max(at, last.at) };
    views.push(view);
    const [text, section = null] = sentenceOf(last, view);
    if (text === undefined) return;
    const { role: mark, term } = view;
    this.tell({ at: view.at, node, mark, term, text: `${node} ${text}.`, section });
  }

  private tell(event: RunEvent): void {
    this.events = [...this.events, event].sort((a, b) => a.at - b.at).slice(-maxEvents);
  }

  /** The number of messages that were sent until this time. */
  private countUntil(at: number): number {
    let count = this.messages.length;
    while ((this.messages[count - 1]?.sentAt ?? at) > at) count -= 1;
    return count;
  }

  private onSent(from: NodeId, sentAt: number, summary: MessagesSeen): void {
    for (const to of summary.peers) {
      const message = { from, to, sentAt, arrivesAt: sentAt, isLost: true, summary };
      this.messages.splice(this.countUntil(sentAt), 0, message);
      for (const receipt of this.lines.get(to)?.receipts ?? []) match(message, receipt);
    }
  }

  private onReceived(id: NodeId, receipt: Receipt): void {
    const since = receipt.at - maxDelayMs;
    for (const message of this.messages.slice(this.countUntil(since))) {
      if (message.to === id) match(message, receipt);
    }
    const line = this.line(id);
    line.receipts = [...line.receipts.filter(({ at }) => at > since), receipt].slice(-maxReceipts);
  }
}

/**
 * One view of each node, with the logs of one moment. Nodes report at different times, and under
 * load a later report has hundreds of entries more. So the log of a follower comes from the report
 * of its leader: it equals the leader's up to the last entry that it has acknowledged (§5.3).
 */
export function clusterAt(run: History<LiveView>, at: number): History<LiveView> {
  const [leader] = leadersAt(run, at);
  const views = nodesAt(run, at).map(({ id, view }): [NodeId, LiveView[]] => {
    const isFollowing = view.status?.leader === leader?.id && view.term === leader?.view.term;
    return [id, [isFollowing && id !== leader.id ? followerView(id, view, leader.view) : view]];
  });
  return { ...run, views: new Map(views) };
}

/**
 * The peers that a view shows to be running. If the page has just lost a peer, the messages that
 * the view counts may be older than that loss.
 */
export function activePeersAt(run: History<LiveView>, at: number, view: LiveView): NodeId[] {
  return (view.status?.activePeers ?? []).filter((id) => {
    const peer = latest(run.views.get(id) ?? [], at);
    return peer?.state !== 'silent' || view.at - peer.at > activeMs;
  });
}

function followerView(id: NodeId, own: LiveView, leader: LiveView): LiveView {
  const matchIndex = leader.status?.peers.find((peer) => peer.id === id)?.matchIndex ?? 0;
  // Before the first acknowledgement, only committed entries are known to be equal.
  const durableIndex = Math.min(matchIndex || own.commitIndex, leader.durableIndex);
  const snapshotIndex = Math.min(durableIndex, leader.snapshotIndex);
  const commitIndex = Math.min(durableIndex, leader.commitIndex);
  const log = leader.log.slice(0, durableIndex - snapshotIndex);
  return { ...own, durableIndex, snapshotIndex, commitIndex, log };
}

/** Empty: nothing to tell. */
function sentenceOf(
  last: LiveView,
  { state, role, term }: LiveView,
): [text?: string, section?: string] {
  if (state === 'silent') return last.state === 'up' ? ['does not respond'] : [];
  if (last.state === state && last.role === role && last.term === term) return [];
  if (role === 'leader') return [`leads term ${term}`, '§5.2'];
  if (role === 'candidate') return [`asks all for their votes in term ${term}`, '§5.2'];
  if (last.state === 'silent') return last === unknownNode ? [] : ['responds again'];
  return last.role === 'leader' ? ['stops leading'] : [];
}

/** Sets the arrival if the receipt fits. Reports of several messages have a range of rounds. */
function match(message: LiveMessage, { at, seen }: Receipt): void {
  const { kind, term, rounds } = message.summary;
  const isSame = message.from === seen.peers[0] && kind === seen.kind && term === seen.term;
  const overlaps = rounds[0] <= seen.rounds[1] && seen.rounds[0] <= rounds[1];
  if (!message.isLost || !isSame || !overlaps) return;
  message.isLost = false;
  message.arrivesAt = Math.max(at, message.sentAt);
}
