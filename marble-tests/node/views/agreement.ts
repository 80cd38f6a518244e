/** Values that all nodes must agree on, such as the leader of a term. */
import type {
  DashboardEvent,
  StatusFrame,
} from '../../../adapters/node/server/dashboard/protocol.js';
import type { LogCell } from '../../../adapters/node/replica/log-tail.js';

export class Agreement {
  private readonly values = new Map<string, string | number>();

  constructor(private readonly onFault: (text: string) => void) {}

  /** Each later value must equal the first one. */
  set(what: string, value: string | number): void {
    const known = this.values.get(what);
    if (known === undefined) this.values.set(what, value);
    else if (known !== value) this.onFault(`${what} is ${known} and ${value}`);
  }

  onStatus(status: StatusFrame): void {
    const { node, role, term, leader, applied, keys, commit, log } = status;
    if (role === 'leader') this.setLeader(node, term);
    if (leader !== null) this.setLeader(leader, term);
    this.set(`the number of keys at ${applied}`, keys ?? 0);
    for (const cell of log.entries) this.onCell(cell, commit);
  }

  onEvent(node: string, event: DashboardEvent): void {
    if (event.type === 'commit') return;
    const { term } = event;
    if (event.type === 'role') {
      if (event.role === 'leader') this.setLeader(node, term);
      if (event.leader !== null) this.setLeader(event.leader, term);
      return;
    }
    const [peer = ''] = event.peers;
    const [from, to] = event.type === 'sent' ? [node, peer] : [peer, node];
    switch (event.kind) {
      case 'append':
      case 'heartbeat':
      case 'snapshot':
        return this.setLeader(from, term);
      case 'voteCall':
        return this.setVote(from, term, from);
      case 'voteGranted':
        return this.setVote(from, term, to);
      default:
        return;
    }
  }

  /** All reports must name the same leader for a term (Election Safety, Figure 3). */
  private setLeader(node: string, term: number): void {
    this.set(`the leader of term ${term}`, node);
  }

  /** All reports must name the same candidate for a node's vote in a term (§5.2). */
  private setVote(node: string, term: number, candidate: string): void {
    this.set(`the vote of ${node} in term ${term}`, candidate);
  }

  /** Log Matching, and State Machine Safety of what is committed (Figure 3). */
  private onCell({ index, term, type, bytes }: LogCell, commit: number): void {
    this.set(`the entry ${index} of term ${term}`, `${type} of ${bytes} bytes`);
    if (index <= commit) this.set(`the term of the committed entry ${index}`, term);
  }
}
