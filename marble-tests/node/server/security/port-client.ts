/** Sends single requests to the port of a node with certificates, in each of its protocols. */
import { on, once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent, request as httpsRequest } from 'node:https';
import { text as textOf } from 'node:stream/consumers';
import { createSecureContext } from 'node:tls';
import { lastValueFrom, takeWhile, toArray } from 'rxjs';
import { WebSocket } from 'ws';
import { errorMessage } from '../../../../adapters/errors.js';
import { openSocket } from '../../../../adapters/network/websocket/connection.js';
import type { DialTls } from '../../../../adapters/network/websocket/options.js';
import type { NodeAnswer, NodeRequest } from '../../../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../../../adapters/node/replica/protocol.js';
import type { Identity } from '../../../../adapters/node/rpc/identity.js';
import type { Connection } from '../../../../adapters/node/rpc/connection.js';
import { connect } from '../../../../adapters/node/server/node-connection.js';
import type { Failure } from '../../../../adapters/node/rpc/protocol.js';
import { encodeAnswer, isFailure } from '../../../../adapters/node/rpc/protocol.js';
import type { DashboardFrame } from '../../../../adapters/node/server/dashboard/protocol.js';
import {
  dashboardPath,
  dashboardProtocol,
} from '../../../../adapters/node/server/dashboard/protocol.js';
import { Certificates } from '../../../../adapters/node/server/security/certificates.js';

export interface Seen {
  readonly isAccepted: boolean;
  /** All that the node has sent, with one character for each byte. */
  readonly text: string;
}

/** The body of an HTTP reply. */
export function jsonOf({ text }: Seen): unknown {
  return JSON.parse(text.slice(text.indexOf('\n')));
}

const protocol = nodeProtocol();

export class PortClient {
  private readonly tls: DialTls;
  private readonly agent = new Agent({ keepAlive: true });
  private readonly cleanups: (() => void)[] = [() => this.agent.destroy()];
  private connection: Promise<Connection<NodeRequest, NodeAnswer> | Seen> | undefined;
  private page: Promise<WebSocket | Seen> | undefined;

  constructor(
    readonly address: string,
    certs: string,
    token?: string,
  ) {
    const tls = new Certificates(certs, token).dial();
    this.tls = Object.assign(tls, { secureContext: createSecureContext(tls) });
  }

  /** `line` is a method and a path. Reads until the reply ends, or matches `end`. */
  async http(line: string, body?: unknown, end?: RegExp): Promise<Seen & { status: number }> {
    const [method, path] = line.split(' ');
    const options = { ...this.tls, method, path, agent: this.agent };
    const request = httpsRequest(`https://${this.address}`, options).end(JSON.stringify(body));
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    let text = `${response.rawHeaders.join(' ')}\n`;
    for await (const piece of response.setEncoding('latin1')) {
      text += piece as string;
      if (end?.test(text)) break;
    }
    const { statusCode: status = 0 } = response;
    return { isAccepted: status < 300, text, status };
  }

  async socket(path: string, ...protocols: string[]): Promise<Seen> {
    const socket = await this.open(path, protocols);
    return socket instanceof WebSocket ? { isAccepted: true, text: '' } : socket;
  }

  /** `claimed`: the client for which it says that it forwards the request. */
  rpc(request: NodeRequest, claimed?: Identity): Promise<Seen> {
    return this.connected(async (connection) => [await connection.ask(request, claimed)]);
  }

  stream(request: NodeRequest, isLast: (answer: NodeAnswer) => boolean): Promise<Seen> {
    const goesOn = (answer: NodeAnswer | Failure): boolean => !isFailure(answer) && !isLast(answer);
    return this.connected(async (connection) => {
      const answer$ = connection.answers(request).pipe(takeWhile(goesOn, true));
      const answers = await lastValueFrom(answer$.pipe(toArray()));
      if (answers.some(isFailure)) return answers;
      // A stream ends only with its connection.
      connection.close();
      this.connection = undefined;
      return answers;
    });
  }

  async dashboard(request: object): Promise<Seen> {
    const page = await (this.page ??= this.open(dashboardPath, [dashboardProtocol]));
    if (!(page instanceof WebSocket)) return page;
    page.send(JSON.stringify({ ...request, id: 1 }));
    let text = '';
    for await (const [data] of on(page, 'message', { close: ['close'] })) {
      text += String(data);
      const frame = JSON.parse(String(data)) as DashboardFrame;
      if (frame.type === 'answer') return { isAccepted: frame.outcome !== 'refused', text };
    }
    throw new Error('the node has closed the dashboard');
  }

  /** The first status that a dashboard gets, which has the end of the log. */
  async feed(): Promise<Seen> {
    let frame: Promise<unknown[]> | undefined;
    const page = await this.open(dashboardPath, [dashboardProtocol], (socket) => {
      frame = once(socket, 'message');
    });
    return page instanceof WebSocket ? { isAccepted: true, text: String(await frame) } : page;
  }

  close(): void {
    for (const cleanup of this.cleanups) cleanup();
  }

  private async connected(
    ask: (connection: Connection<NodeRequest, NodeAnswer>) => Promise<(NodeAnswer | Failure)[]>,
  ): Promise<Seen> {
    const options = { tls: this.tls, connectTimeoutMs: 60_000, pingMs: 60_000 };
    this.connection ??= connect(this.address, protocol, options).then(
      (connection) => {
        this.cleanups.push(() => connection.close());
        return connection;
      },
      (error: unknown) => ({ isAccepted: false, text: errorMessage(error) }),
    );
    const connection = await this.connection;
    if ('text' in connection) return connection;
    const answers = await ask(connection);
    const texts = answers.map((each) =>
      Buffer.from(encodeAnswer(protocol, 1, each)).toString('latin1'),
    );
    return { isAccepted: !answers.some(isFailure), text: texts.join('') };
  }

  private open(
    path: string,
    protocols: string[],
    onOpen?: (socket: WebSocket) => void,
  ): Promise<WebSocket | Seen> {
    const socket = openSocket(this.address + path, protocols, this.tls, {});
    this.cleanups.push(() => socket.terminate());
    return new Promise((resolve, reject) => {
      socket.on('error', reject).on('open', () => {
        onOpen?.(socket);
        resolve(socket);
      });
      socket.on('unexpected-response', (_, response) => {
        resolve(textOf(response).then((text) => ({ isAccepted: false, text })));
      });
    });
  }
}
