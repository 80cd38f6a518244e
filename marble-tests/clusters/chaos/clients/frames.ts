/** Requests on one WebSocket connection to one node. */
import type { Answer, Request } from '../../../../adapters/data/key-value/protocol.js';
import { nodeProtocol } from '../../../../adapters/node/replica/protocol.js';
import { connect } from '../../../../adapters/node/server/node-connection.js';
import type { NodeConnection } from '../../processes/load.js';
import { askOn, get, put } from '../../processes/load.js';
import type {
  ClientRequest,
  ClientConnection,
  ClientOptions,
  Outcome,
  ClientInterface,
} from './client-interface.js';
import { timeoutMs, NodeRotation } from './client-interface.js';

const open = (options: ClientOptions): ClientConnection => new FrameConnection(options);

/** One request after the other, each in its own frame. */
export const frames: ClientInterface = {
  name: 'frames',
  open,
  sequences: 1,
  maxConcurrent: 1,
  maxPauseMs: 30,
};

/** Several requests share a frame. */
export const batches: ClientInterface = {
  name: 'batches',
  open,
  sequences: 2,
  maxConcurrent: 5,
  maxPauseMs: 60,
};

/** A connection and the number of its pending requests. */
interface PendingConnection {
  readonly connection: NodeConnection;
  pending: number;
}

class FrameConnection implements ClientConnection {
  private readonly nodes: NodeRotation;
  private current: Promise<PendingConnection | null> | null = null;
  /** Connections that are closed after their last answer. */
  private readonly retired = new Set<PendingConnection>();

  constructor(options: ClientOptions) {
    this.nodes = new NodeRotation(options);
  }

  async send(request: ClientRequest): Promise<Outcome | null> {
    const opening = (this.current ??= this.open());
    const connected = await opening;
    if (connected?.connection.isOpen !== true) {
      if (this.current === opening) this.current = null;
      return null;
    }
    connected.pending += 1;
    const answer = await answerOf(connected.connection, requestOf(request));
    connected.pending -= 1;
    const hasFailed = answer.type === 'unknown' || answer.type === 'refused';
    if (hasFailed && this.current === opening) {
      this.current = null;
      this.retired.add(connected);
    }
    if (connected.pending === 0 && this.retired.delete(connected)) connected.connection.close();
    return outcomeOf(request, answer);
  }

  disconnect(): void {
    void this.current?.then((connected) => connected?.connection.close());
    this.current = null;
    for (const { connection } of this.retired) connection.close();
    this.retired.clear();
  }

  private async open(): Promise<PendingConnection | null> {
    try {
      const connection = await connect(this.nodes.next(), nodeProtocol(), {
        connectTimeoutMs: 500,
      });
      return { connection, pending: 0 };
    } catch {
      return null;
    }
  }
}

function requestOf({ op, key, value, expected, isStale }: ClientRequest): Request {
  const condition = typeof expected === 'string' ? Buffer.from(expected) : null;
  switch (op) {
    case 'get':
      return get(key, isStale === true);
    case 'put':
      return put(key, value ?? '');
    case 'cas':
      return put(key, value ?? '', condition ?? 'absent');
    case 'delete':
      return { type: 'command', command: { type: 'delete', key: Buffer.from(key), condition } };
  }
}

async function answerOf(connection: NodeConnection, request: Request): Promise<Answer> {
  const late = setTimeout(() => connection.close('it did not answer in time'), timeoutMs);
  try {
    return await askOn(connection, request);
  } catch (error) {
    return { type: 'unknown', text: String(error) };
  } finally {
    clearTimeout(late);
  }
}

function outcomeOf({ op, expected }: ClientRequest, answer: Answer): Outcome {
  if (answer.type === 'unknown') return { outcome: 'unknown' };
  if (answer.type === 'refused') return { outcome: 'fail' };
  if (op === 'get' && answer.type === 'value') {
    return { outcome: 'ok', result: Buffer.from(answer.value).toString() };
  }
  const mayMiss = op === 'get' || (op === 'delete' && expected === undefined);
  if (mayMiss && answer.type === 'missing') return { outcome: 'ok', result: null };
  if (expected !== undefined && answer.type === 'conflict') return { outcome: 'fail' };
  if (op !== 'get' && answer.type === 'done') return { outcome: 'ok' };
  throw new Error(`unexpected answer to a ${op}: ${answer.type}`);
}
