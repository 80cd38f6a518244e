/** Nodes, HTTP servers and pages on real sockets. All end with their test. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import type { IncomingMessage, Server } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { first, firstValueFrom, ReplaySubject } from 'rxjs';
import { onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import type { AppClient, ServerFrame } from '../../../adapters/data/app/client/connect.js';
import { connect } from '../../../adapters/data/app/client/connect.js';
import type { AppNode, AppOptions, AttachOptions } from '../../../adapters/data/app/node.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { freeAddresses } from '../../free-addresses.js';
import { notes } from './notes.js';

export type NotesNode = AppNode<typeof notes>;
export const patiently = { timeout: 20_000, interval: 10 };

export function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

export function start(options: AppOptions): NotesNode {
  const node = startApp(notes, { folder: newFolder(), timeoutMs: 20_000, ...options });
  onTestFinished(node.stop);
  return node;
}

export async function startOne(options: AppOptions = {}): Promise<NotesNode> {
  const [listen = ''] = await freeAddresses(1);
  return start({ listen, ...options });
}

/** The name follows the `?`. */
export function authenticate({ url = '' }: IncomingMessage): { name: string } | null {
  const [, name] = url.split('?');
  return name === undefined ? null : { name };
}

export async function listen(server: Server): Promise<string> {
  if (!server.listening) await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export async function serve(
  options: AppOptions = {},
  how: Partial<AttachOptions<{ name: string }>> = {},
): Promise<{ node: NotesNode; server: Server; url: string }> {
  const [node, server] = [await startOne(options), createServer()];
  node.attach(server, { authenticate, ...how });
  await node.read(() => null);
  return { node, server, url: `${await listen(server)}/live` };
}

export function page(url: string): AppClient<typeof notes> {
  const client = connect<typeof notes>(url, { webSocket: WebSocket });
  onTestFinished(client.close);
  return client;
}

/** A client that writes its own frames. */
export class PlainPage {
  readonly frames: ServerFrame[] = [];
  readonly closed: Promise<number>;
  private readonly frame$ = new ReplaySubject<ServerFrame>(Infinity);
  private lastId = 0;

  private constructor(readonly socket: WebSocket) {
    this.closed = new Promise((resolve) => socket.on('close', resolve));
    this.frame$.subscribe((frame) => this.frames.push(frame));
    socket.on('message', (data: Buffer) =>
      this.frame$.next(JSON.parse(String(data)) as ServerFrame),
    );
    onTestFinished(() => socket.terminate());
  }

  static async open(url: string, headers: Record<string, string> = {}): Promise<PlainPage> {
    const opened = new PlainPage(new WebSocket(url, { headers }));
    await once(opened.socket, 'open');
    return opened;
  }

  ask(fields: object): Promise<ServerFrame> {
    const id = (this.lastId += 1);
    this.socket.send(JSON.stringify({ id, ...fields }));
    return firstValueFrom(this.frame$.pipe(first((frame) => frame.id === id)));
  }
}
