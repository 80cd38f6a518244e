/** What a run was: the history that the views show, and what the tests ask for. */
import type { Message } from '../../../lib/index.js';
import type { History, Transmission } from '../../views/history.js';
import type { SnapshotMessage } from '../../views/message-kinds.js';
import type { Plan } from './plan.js';

export interface SentMessage extends Transmission {
  readonly message: Message<string> | SnapshotMessage;
}

/** What a client asked for, and what it was told. */
export interface ClientRequest {
  readonly type: 'write' | 'read';
  readonly at: number;
  /** The node that the client is connected to. */
  node: string;
  /** `write`: the new value. `read`: the value that was read. */
  value: string;
  /** `unknown`: the connection was lost, or the leader stepped down. */
  outcome: 'waits' | 'done' | 'unknown';
  endedAt: number | null;
}

export interface Run extends History {
  readonly plan: Plan;
  /** The nodes replicate the state of a reducer, not the value x. A link does not have it. */
  readonly hasReducer: boolean;
  readonly messages: readonly SentMessage[];
  readonly requests: readonly ClientRequest[];
  /** The values of x that clients were told are written. */
  readonly confirmed: readonly string[];
  /** What went wrong. Always empty while the nodes keep all rules. */
  readonly violations: readonly string[];
}
