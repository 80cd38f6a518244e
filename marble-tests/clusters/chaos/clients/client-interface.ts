/** The interfaces of the server that the clients of a campaign use. */
import type { Operation } from '../../../../adapters/tools/testing/linearizability/history.js';

export interface ClientRequest extends Pick<Operation, 'op' | 'key' | 'value' | 'expected'> {
  /** A read from the state of this node, without the leader. */
  readonly isStale?: boolean;
}

export type Outcome = Pick<Operation, 'outcome' | 'result'>;

/** The connection of one client, for many concurrent calls. */
export interface ClientConnection {
  /**
   * The outcome that the server or its client reports. Null: no node was reachable. Rejects when
   * the answer does not fit the request.
   */
  send(request: ClientRequest): Promise<Outcome | null>;
  /** Closes the connection at once. The next call goes to the next node. */
  disconnect(): void;
}

export interface ClientOptions {
  /** The current addresses, as `host:port`. */
  readonly nodes: () => readonly string[];
  /** The index of the address to begin with. */
  readonly first: number;
  /** The program under test. */
  readonly program: string;
}

export interface ClientInterface {
  readonly name: string;
  readonly open: (options: ClientOptions) => ClientConnection;
  /** The number of concurrent sequences of calls of one client. */
  readonly sequences: number;
  /** The most calls that a sequence makes at once. */
  readonly maxConcurrent: number;
  /** The longest pause between the calls of a sequence. */
  readonly maxPauseMs: number;
  /** It only supports put and get. */
  readonly onlyPutAndGet?: boolean;
}

/** After this time without an answer, the outcome of a call is unknown. */
export const timeoutMs = 3000;

/** Returns the nodes in turn. */
export class NodeRotation {
  private index: number;

  constructor(private readonly options: ClientOptions) {
    this.index = options.first;
  }

  next(): string {
    const nodes = this.options.nodes();
    return nodes[this.index++ % nodes.length] ?? '';
  }
}
