/**
 * Asks the nodes of a cluster for their status. A distant node needs four round trips to answer,
 * and a hung node must not delay the result for so long. So a survey waits beyond its usual time
 * only for a node that has accepted the connection, or from which another node receives messages.
 */
import { timer } from 'rxjs';
import type { NodeId } from '../../../../lib/index.js';
import { errorMessage } from '../../../errors.js';
import type { DialTls } from '../../../network/websocket/internal.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from '../../replica/protocol.js';
import { nodeProtocol } from '../../replica/protocol.js';
import { SocketConnection } from '../../rpc/connection.js';
import { nodeDialer } from '../node-connection.js';

/** A survey that is overdue checks this often whether the late nodes still run. */
const recheckMs = 400;

export interface SurveyOptions {
  /** The usual wait. */
  readonly waitMs: number;
  /** The longest wait for a connection, and then for its answer. */
  readonly limitMs: number;
  /** The status of the node that asks. */
  readonly own?: () => NodeStatus;
  /** Nodes of other clusters refuse. Default: any cluster. */
  readonly cluster?: string;
  readonly tls?: DialTls | undefined;
}

type Connection = SocketConnection<NodeRequest, NodeAnswer>;

export class Survey {
  /** The newest answer from each address. */
  readonly answers = new Map<string, NodeStatus | Error>();
  /** The addresses that have not answered yet. */
  private readonly pending = new Map<string, Connection>();
  /** The addresses that are asked again, because their answer shows that a late node runs. */
  private readonly rechecks = new Map<string, Connection>();

  constructor(private readonly options: SurveyOptions) {}

  /** Those of all nodes that have answered, after that of the node that asks. */
  get statuses(): NodeStatus[] {
    const all = [this.options.own?.(), ...this.answers.values()];
    return all.flatMap((each) => (each === undefined || each instanceof Error ? [] : [each]));
  }

  /** Adds an answer for each address that has none. One call at a time. Never rejects. */
  async ask(addresses: readonly string[]): Promise<void> {
    const { answers, pending, rechecks } = this;
    const overdue = timer(this.options.waitMs, recheckMs).subscribe(() => {
      this.giveUpUnlessAwaited();
      for (const [address, answer] of answers) {
        if (answer instanceof Error || rechecks.has(address)) continue;
        if (this.lateNodes().some((id) => showsActive(answer, id))) void this.recheck(address);
      }
    });
    const unasked = [...new Set(addresses)].filter((address) => !answers.has(address));
    await Promise.all(
      unasked.map(async (address) => answers.set(address, await this.statusAt(address, pending))),
    );
    overdue.unsubscribe();
    for (const connection of rechecks.values()) connection.close();
  }

  private async recheck(address: string): Promise<void> {
    const answer = await this.statusAt(address, this.rechecks);
    if (answer instanceof Error) return;
    this.answers.set(address, answer);
    this.giveUpUnlessAwaited();
  }

  private giveUpUnlessAwaited(): void {
    const { statuses } = this;
    const late = [...this.pending.values()];
    const isAwaited =
      // Without any answer, all nodes may be far away.
      statuses.length === 0 ||
      late.some(({ requests }) => !requests.isHeld) ||
      this.lateNodes().some((id) => statuses.some((each) => showsActive(each, id)));
    if (!isAwaited) for (const connection of late) connection.close('no connection in time');
  }

  /** The pending nodes, except those that the asking node can't reach for Raft either. */
  private lateNodes(): NodeId[] {
    const unreachable = this.options.own?.().health?.unreachable ?? [];
    return this.statuses
      .flatMap(({ members }) => Object.entries(members))
      .filter(([id, address]) => this.pending.has(address) && !unreachable.includes(id))
      .map(([id]) => id);
  }

  /** Keeps the connection in `open` while it waits. */
  private async statusAt(
    address: string,
    open: Map<string, Connection>,
  ): Promise<NodeStatus | Error> {
    const { limitMs } = this.options;
    let limit: ReturnType<typeof setTimeout> | undefined;
    const connection: Connection = new SocketConnection(
      address,
      nodeProtocol(),
      nodeDialer(this.options),
      {
        connectTimeoutMs: limitMs,
        pingMs: limitMs,
        onOpen: () => (limit = setTimeout(() => connection.close('no answer in time'), limitMs)),
      },
    );
    open.set(address, connection);
    try {
      const answer = await connection.ask({ type: 'status' });
      if (answer.type === 'status') return answer.status;
      return new Error(`${address}: the answer is not a status`);
    } catch (error) {
      return error instanceof Error ? error : new Error(errorMessage(error));
    } finally {
      open.delete(address);
      clearTimeout(limit);
      connection.close();
    }
  }
}

/** Whether a status shows that another node runs. */
function showsActive({ activePeers = [] }: NodeStatus, id: NodeId): boolean {
  return activePeers.includes(id);
}
