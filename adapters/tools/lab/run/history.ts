/** What a run was: the history that the views show, and what the tests ask for. */
import type { Message } from '../../../../lib/index.js';
import type { History, SnapshotMessage, Transmission } from '../../../node/views/internal.js';
import type { Plan } from './plan.js';

export interface SentMessage extends Transmission {
  /** Only a recorded run keeps it. */
  readonly message?: Message<string> | SnapshotMessage;
}

/** The state of a key around a command. */
export interface Change {
  readonly before: string;
  readonly after: string;
}

/** What a client asked for, and what it was told. */
export interface ClientRequest {
  readonly type: 'write' | 'read';
  readonly at: number;
  /** The node that the client is connected to. */
  node: string;
  readonly key: string;
  /** `write`: the new value. `read`: the value that was read. */
  value: string;
  /** `unknown`: the connection was lost, or the leader stepped down. */
  outcome: 'waits' | 'done' | 'unknown';
  endedAt: number | null;
  /** `write`: set when the first node applies it. */
  change?: Change;
}

export interface Run extends History {
  readonly plan: Plan;
  /** The initial state of the user's reducer, as JSON. Null: the run has no reducer. */
  readonly initialState: string | null;
  readonly messages: readonly SentMessage[];
  readonly requests: readonly ClientRequest[];
  /** The writes that clients were told are done, such as `x = 1`. */
  readonly confirmed: readonly string[];
  /** What went wrong. Always empty while the nodes keep all rules. */
  readonly violations: readonly string[];
}
