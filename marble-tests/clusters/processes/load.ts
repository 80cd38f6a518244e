/** Clients that write constantly, and check later that all acknowledged writes are still there. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Answer, Request } from '../../../adapters/data/key-value/protocol.js';
import { toNodeRequest, toStoreAnswer } from '../../../adapters/data/key-value/protocol.js';
import type { NodeAnswer, NodeRequest } from '../../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import type { Connection } from '../../../adapters/node/rpc/connection.js';
import { connect } from '../../../adapters/node/server/node-connection.js';
import type { Condition } from '../../../adapters/data/store/commands.js';
import { until } from './cluster.js';

export type NodeConnection = Connection<NodeRequest, NodeAnswer>;

export function put(key: string, value: string, condition: Condition = null): Request {
  const bytes = { key: Buffer.from(key), value: Buffer.from(value) };
  return { type: 'command', command: { type: 'put', ...bytes, condition } };
}

export function get(key: string, stale = false): Request {
  return { type: 'get', key: Buffer.from(key), stale };
}

/** Sends a request once, and leaves its validation to the node. Rejects if the connection ends. */
export async function askOn(connection: NodeConnection, request: Request): Promise<Answer> {
  return toStoreAnswer(await connection.ask(toNodeRequest(request)));
}

/** Sends requests to one node, and to the next one when the connection is lost. Repeats nothing. */
export class LoadClient {
  private connection: NodeConnection | null = null;
  private turn: number;

  constructor(
    private readonly nodes: readonly string[],
    first = 0,
  ) {
    this.turn = first;
  }

  async ask(request: Request): Promise<Answer> {
    try {
      if (this.connection?.isOpen !== true) {
        const address = this.nodes[this.turn++ % this.nodes.length] ?? '';
        this.connection = await connect(address, nodeProtocol(), { connectTimeoutMs: 500 });
      }
    } catch (error) {
      await sleep(20);
      return { type: 'refused', reason: 'unreachable', text: String(error) };
    }
    try {
      return await askOn(this.connection, request);
    } catch (error) {
      return { type: 'unknown', text: String(error) };
    }
  }

  close(): void {
    this.connection?.close();
  }
}

/** Reads a key. Retries, because on a busy machine the leader may change. */
async function read(client: LoadClient, key: string): Promise<Answer> {
  let answer = await client.ask(get(key));
  for (let more = 10; more > 0 && !['value', 'missing'].includes(answer.type); more -= 1) {
    await sleep(500);
    answer = await client.ask(get(key));
  }
  return answer;
}

/** Without a pause between requests, the clients would take the processor from other tests. */
const pauseMs = 10;

/** Writers that write each key once, and adders that increment one counter. */
export class Load {
  /** The values of all acknowledged puts, by key. */
  readonly acknowledged = new Map<string, string>();
  /** The counter values of acknowledged increments. */
  readonly added: number[] = [];
  uncertain = 0;
  /** When the newest of the acknowledged writes was sent. */
  sentAt = 0;
  private readonly clients: LoadClient[];
  private readonly work: Promise<void>[];
  private isStopped = false;

  constructor(
    private readonly nodes: readonly string[],
    private readonly name: string,
    writers = 8,
    adders = 3,
  ) {
    this.clients = Array.from({ length: writers + adders }, (_, i) => new LoadClient(nodes, i));
    this.work = this.clients.map((client, i) =>
      i < writers ? this.write(client, `${name}-${i}`) : this.add(client),
    );
  }

  /** Waits for this many further acknowledged writes. */
  more(count: number): Promise<void> {
    const wanted = this.acknowledged.size + count;
    return until(`${count} more writes`, async () => this.acknowledged.size >= wanted);
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await Promise.all(this.work);
    for (const client of this.clients) client.close();
  }

  /** Reads all acknowledged keys from these nodes, and returns the differences as text. */
  async check(nodes = this.nodes): Promise<string[]> {
    const faults: string[] = [];
    const client = new LoadClient(nodes);
    for (const [key, value] of this.acknowledged) {
      const found = await read(client, key);
      const text = found.type === 'value' ? Buffer.from(found.value).toString() : found.type;
      if (text !== value) faults.push(`${key}: ${text} instead of ${value}`);
    }
    const duplicates = this.added.filter((value, i) => this.added.indexOf(value) !== i);
    if (duplicates.length > 0) faults.push(`added twice: ${duplicates.join()}`);
    const answer = await read(client, `${this.name}-counter`);
    const sum = answer.type === 'value' ? Number(Buffer.from(answer.value).toString()) : 0;
    const [least, most] = [this.added.length, this.added.length + this.uncertain];
    if (sum < least || sum > most) faults.push(`counted ${sum}, not ${least} to ${most}`);
    client.close();
    return faults;
  }

  private async write(client: LoadClient, name: string): Promise<void> {
    for (let number = 0; !this.isStopped; number += 1) {
      await sleep(pauseMs);
      const [key, value] = [`${name}-${number}`, `value ${number} of ${name}`];
      const sentAt = performance.now();
      const answer = await client.ask(put(key, value));
      if (answer.type !== 'done') continue;
      this.acknowledged.set(key, value);
      this.sentAt = Math.max(this.sentAt, sentAt);
    }
  }

  /**
   * Increments the counter with compare-and-set, so that only one of two concurrent adders
   * succeeds.
   */
  private async add(client: LoadClient): Promise<void> {
    const key = `${this.name}-counter`;
    while (!this.isStopped) {
      await sleep(pauseMs);
      const current = await client.ask(get(key));
      if (current.type !== 'value' && current.type !== 'missing') continue;
      const value = current.type === 'value' ? Number(Buffer.from(current.value).toString()) : 0;
      const condition = current.type === 'value' ? current.value : 'absent';
      const answer = await client.ask(put(key, String(value + 1), condition));
      if (answer.type === 'done') this.added.push(value + 1);
      if (answer.type === 'unknown') this.uncertain += 1;
    }
  }
}
