/**
 * The protocol between a node and the dashboard page, on WebSockets at the path `/live`. Each text
 * frame is a JSON object.
 *
 *     page      ---p------g----          put, get: see requests.ts
 *     node      s--e--s-ea-es-ae-        status, events, answer
 *
 * All times are milliseconds of the node's own clock. Do not compare times of different nodes.
 */
import type {
  ClusterConfig,
  LogIndex,
  NodeId,
  Progress,
  Role,
  Term,
} from '../../../../lib/index.js';
import type { Health } from '../../replica/health.js';
import type { PendingWork, TriggerStatus } from '../../replica/node-status.js';
import type { ErrorText, ProcedureFigures } from '../../replica/procedure-figures.js';
import type { MessageKind } from '../../views/message-kinds.js';
import type { LogTail } from '../../replica/log-tail.js';

export const dashboardPath = '/live';

/** The name of the WebSocket subprotocol. Change it with every incompatible version. */
export const dashboardProtocol = 'rxraft.live.1';

export type DashboardFrame = StatusFrame | EventsFrame | AnswerFrame;

/** The first frame, and then sent at a steady rate. */
export interface StatusFrame {
  readonly type: 'status';
  /** Only the commands of the app change the data. */
  readonly isApp?: boolean;
  /** No timer, task or cron of the app begins. */
  readonly isHeld?: boolean;
  readonly at: number;
  readonly node: NodeId;
  readonly cluster: string;
  readonly pid: number;
  readonly role: Role;
  readonly term: Term;
  readonly leader: NodeId | null;
  readonly commit: LogIndex;
  readonly applied: LogIndex;
  /** The number of keys. Only key-value stores have it. */
  readonly keys?: number;
  /** The addresses of the known nodes, by id. */
  readonly members: Readonly<Record<NodeId, string>>;
  readonly config: ClusterConfig;
  /** See `NodeStatus`. */
  readonly paused?: number | undefined;
  readonly writeMs?: number | undefined;
  readonly activePeers?: readonly NodeId[] | undefined;
  readonly timesDeposed?: number | undefined;
  readonly notice?: string | undefined;
  readonly history?: string | undefined;
  readonly health?: Health | undefined;
  readonly log: LogTail;
  /** The progress of the followers. Empty unless this node leads. */
  readonly peers: readonly Progress[];
  readonly load: Load;
  /** The code of an app that has run on this node. In the first and every third status. */
  readonly procedures?: readonly ProcedureFigures[];
  readonly triggers?: readonly TriggerStatus[];
}

/** Client requests that this node has answered since the previous status. */
export interface Load {
  readonly elapsedMs: number;
  readonly answered: number;
  /** The number of them that were refused or have an unknown outcome. */
  readonly failed: number;
  /** Response times of a sample. Null if there were no requests. */
  readonly medianMs: number | null;
  readonly p99Ms: number | null;
}

/** The events since the previous frame. Their order is exact to a few milliseconds. */
export interface EventsFrame {
  readonly type: 'events';
  readonly at: number;
  readonly events: readonly DashboardEvent[];
  /** The number of events that exceeded the limit of a frame. */
  readonly omitted: number;
}

export type DashboardEvent =
  | MessagesSeen
  | {
      readonly type: 'role';
      readonly at: number;
      readonly role: Role;
      readonly term: Term;
      readonly leader: NodeId | null;
    }
  /** The latest commit index, if it has changed. */
  | { readonly type: 'commit'; readonly at: number; readonly index: LogIndex };

/**
 * One message, or several of the same kind between the same nodes within one frame.
 */
export interface MessagesSeen {
  readonly type: 'sent' | 'received';
  /** Time of the first message. */
  readonly at: number;
  readonly kind: MessageKind;
  /** The receivers, or the one sender. */
  readonly peers: readonly NodeId[];
  readonly term: Term;
  readonly count: number;
  /** Rounds of the first and the last message, to match answers to calls. 0: no round. */
  readonly rounds: readonly [number, number];
  /** The number of log entries in all messages. */
  readonly entries: number;
  /** The last index that the last message contains or acknowledges. */
  readonly index: LogIndex;
}

/** The answer to the request with this id. */
export interface AnswerFrame {
  readonly type: 'answer';
  readonly id: number;
  readonly outcome: 'done' | 'value' | 'missing' | 'refused' | 'unknown';
  /** The value, or the reason why there is none. */
  readonly text: string;
  /** The answer to `list`. */
  readonly tables?: readonly DataTable[];
  /** The answer to `browse`. It is also there if the search is refused. */
  readonly sheet?: Sheet;
  /** Of the record that `open` has returned as `text`. A write must name it. */
  readonly revision?: number;
  /** How that record breaks its schema. */
  readonly fault?: string;
  /** The answer to `errors`. Never put them into a status: nodes pass that on to every role. */
  readonly errors?: readonly ErrorText[];
  /** The answer to `cancelAll`. */
  readonly cancelled?: Cancelled;
}

/** One batch of the timers and tasks of a name. */
export interface Cancelled {
  readonly count: number;
  /** The crons of that name, which stay. */
  readonly crons: number;
  /** The `after` of the next batch. Undefined: this was the last. */
  readonly next?: string | undefined;
}

/** One page of a table of an app. */
export interface Sheet {
  /** Those that the client may read, with the timers. */
  readonly tables: readonly TableSummary[];
  /** The timers in each queue. Null: the client may not read all of them. */
  readonly queues: Readonly<Record<string, number>> | null;
  /** Absent if the client may not read all timers. */
  readonly work?: readonly PendingWork[];
  readonly canWrite: boolean;
  /** The client may hold, resume and cancel by name. */
  readonly isAdmin: boolean;
  readonly columns: readonly string[];
  readonly rows: readonly SheetRow[];
  /** The number of all rows that match. Null: counting them would take long. */
  readonly total: number | null;
  /** The `after` of the next page. Null: this is the last. */
  readonly next: Cursor | null;
}

export interface TableSummary {
  readonly name: string;
  readonly count: number;
  /** The table is secret, and the client is no admin. */
  readonly isLocked?: true;
  readonly indexes: readonly { readonly name: string; readonly fields: readonly string[] }[];
}

export interface SheetRow {
  readonly key: string;
  readonly cells: readonly string[];
  /** What an operator can do with this timer. */
  readonly actions?: readonly ('retry' | 'cancel' | 'skip')[];
}

/** The key of a row, and the start of its place in the order. */
export interface Cursor {
  readonly key: string;
  readonly place: string;
}

export const timersName = '$timers';

/** The page shows each cell as text. The node limits the rows and their length. */
export interface DataTable {
  readonly name: string;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly string[])[];
  /** The number of all rows that match. */
  readonly total: number;
}

/**
 * The path of the WebSocket on which the page controls the processes of `rxraft start`. Each text
 * frame is a JSON object. The connection requires a secret.
 */
export const controlPath = '/control';

export type ProcessState =
  | 'running'
  /** The process ended by itself, and will be restarted. */
  | 'ended'
  /** Killed on the page, until it is started there again. */
  | 'stopped'
  /** Paused: its sockets stay open, but it does not answer. */
  | 'frozen';

/** Sent first, and after every change. */
export interface ControlFrame {
  readonly type: 'processes';
  readonly processes: Readonly<Record<NodeId, ProcessState>>;
}

export interface ControlRequest {
  /** `stop` sends SIGKILL, `freeze` SIGSTOP and `thaw` SIGCONT. */
  readonly type: 'stop' | 'start' | 'freeze' | 'thaw';
  readonly node: NodeId;
}

/** A longer request closes its connection. */
export const maxRequestBytes = 64 << 10;

/** The same on the node of an app, where a request or an answer can have a whole record. */
export const maxAppFrameBytes = 2 << 20;
