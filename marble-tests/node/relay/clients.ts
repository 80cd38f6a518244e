/** A relay and its clients on real sockets, which end with the test. */
import { once } from 'node:events';
import type { RequestListener, Server } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { Subscription } from 'rxjs';
import { onTestFinished, vi } from 'vitest';
import type { ClientOptions } from 'ws';
import { WebSocket } from 'ws';
import type { RelayEvent, RelayOptions } from '../../../adapters/node/relay/relay.js';
import { relay } from '../../../adapters/node/relay/relay.js';

export function until(holds: () => boolean): Promise<unknown> {
  return vi.waitUntil(holds, { timeout: 60_000, interval: 2 });
}

export class TestRelay {
  readonly events: RelayEvent[] = [];
  readonly running: Subscription;
  url = '';

  private constructor(options: RelayOptions) {
    const where = options.server ? {} : { listen: '127.0.0.1:0' };
    this.running = relay({ ...where, ...options }).subscribe((event) => {
      if (event.type === 'listening') this.url = event.url;
      this.events.push(event);
    });
    onTestFinished(() => this.running.unsubscribe());
  }

  static async start(options: RelayOptions = {}): Promise<TestRelay> {
    const started = new TestRelay(options);
    await until(() => started.url !== '');
    return started;
  }

  /** The reasons of the refusals so far. */
  get reasons(): string[] {
    return this.events.flatMap((event) => (event.type === 'refused' ? [event.reason] : []));
  }

  count(type: RelayEvent['type']): number {
    return this.events.filter((event) => event.type === type).length;
  }

  join(path = '/', options: ClientOptions = {}): Promise<Client> {
    return join(this.url + path, options);
  }

  answer(path = '/', options: ClientOptions = {}): Promise<string> {
    return answer(this.url + path, options);
  }
}

export class Client extends WebSocket {
  /** Texts as strings, and binary frames as Buffers. */
  readonly frames: (string | Buffer)[] = [];
  /** The close code and its reason. */
  readonly closed = new Promise<string>((resolve) => {
    this.on('close', (code, reason) => resolve(`${code} ${String(reason)}`.trim()));
  });

  constructor(url: string, options: ClientOptions = {}) {
    super(url, options);
    this.on('error', () => undefined);
    this.on('message', (data, isBinary) => {
      this.frames.push(isBinary ? (data as Buffer) : (data as Buffer).toString());
    });
    onTestFinished(() => this.terminate());
  }

  async received(count: number): Promise<(string | Buffer)[]> {
    await until(() => this.frames.length >= count);
    return this.frames;
  }
}

export async function join(url: string, options: ClientOptions = {}): Promise<Client> {
  const client = new Client(url, options);
  await once(client, 'open');
  return client;
}

/** `open`, `cut`, or the status and text of the refusal. */
export function answer(url: string, options: ClientOptions = {}): Promise<string> {
  return new Promise((resolve) => {
    new Client(url, options)
      .on('open', () => resolve('open'))
      .on('error', () => resolve('cut'))
      .on('unexpected-response', (_, response) => {
        resolve(text(response).then((body) => `${response.statusCode} ${body.trim()}`));
      });
  });
}

/** A server of the user. */
export async function userServer(
  onRequest: RequestListener = (_, response) => response.end('a page'),
  host = '127.0.0.1',
): Promise<{ server: Server; address: string }> {
  const server = createServer(onRequest).listen(0, host);
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return { server, address: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}
