/** Only the page of this server may stop and start nodes, and only with the secret. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import type { PageServer } from '../../../adapters/tools/cli/serve/page-server.js';
import { pageServer } from '../../../adapters/tools/cli/serve/page-server.js';
import { Processes } from '../../../adapters/tools/cli/serve/child-process.js';

const members = { n1: '127.0.0.1:7101', n2: '127.0.0.1:7102' };
let processes: Processes;
let page: PageServer;
const sockets: WebSocket[] = [];

beforeEach(async () => {
  processes = new Processes(Object.keys(members));
  page = await pageServer({ port: 0, members, processes });
});
afterEach(() => {
  for (const socket of sockets.splice(0)) socket.terminate();
  page.close();
});

function connect(token: string, origin?: string, path = '/control'): WebSocket {
  const headers = origin === undefined ? {} : { origin };
  const url = new URL(page.url);
  const socket = new WebSocket(`ws://${url.host}${path}?token=${token}`, { headers });
  socket.on('error', () => undefined);
  sockets.push(socket);
  return socket;
}

const secret = (): string => new URL(page.url).hash.slice(1);

function outcome(socket: WebSocket): Promise<string> {
  return new Promise((resolve) => {
    socket.on('message', (data) => resolve((data as Buffer).toString()));
    socket.on('unexpected-response', (_, response) => resolve(String(response.statusCode)));
    socket.on('close', (code, reason) => resolve(`${code} ${reason.toString()}`));
  });
}

describe('the page server', () => {
  it('accepts its own page with the secret, and sends the state of the processes', async () => {
    for (const origin of [...page.origins, undefined]) {
      expect(JSON.parse(await outcome(connect(secret(), origin)))).toEqual({
        type: 'processes',
        processes: { n1: 'ended', n2: 'ended' },
      });
    }
  });

  it('rejects a missing or wrong secret, and the right one from another page', async () => {
    for (const token of ['', 'x', secret().slice(1), `${secret()}x`]) {
      expect(await outcome(connect(token, page.origins[0])), token).toBe('403');
    }
    const { port } = new URL(page.url);
    const otherOrigins = [
      'http://evil.example',
      `http://evil.example:${port}`,
      'http://127.0.0.1:7101',
    ];
    for (const origin of [...otherOrigins, 'null']) {
      expect(await outcome(connect(secret(), origin)), origin).toBe('403');
    }
    expect(await outcome(connect(secret(), page.origins[0], '/other'))).toBe('404');
  });

  it('answers 404 to a path that is not a valid URL', async () => {
    for (const path of ['//', '//[', '///']) {
      expect(await outcome(connect(secret(), 'http://evil.example', path)), path).toBe('404');
    }
  });

  it('closes the connection after an unknown request', async () => {
    for (const frame of ['{', '7', '{"type":"stop"}', '{"type":"stop","node":"n1","x":1}']) {
      const socket = connect(secret());
      await outcome(socket);
      const end = new Promise((resolve) => socket.on('close', resolve));
      socket.send(frame);
      expect(await end, frame).toBe(1007);
    }
  });

  it('serves only the page and the addresses of the nodes', async () => {
    const { origin } = new URL(page.url);
    expect((await fetch(`${origin}/`)).status).toBe(200);
    expect(await (await fetch(`${origin}/cluster.json`)).json()).toEqual({ members });
    expect((await fetch(`${origin}/package.json`)).status).toBe(404);
    expect((await fetch(`${origin}/`, { method: 'POST' })).status).toBe(404);
  });

  it('takes another port if the given one is in use', async () => {
    const port = Number(new URL(page.url).port);
    const other = await pageServer({ port, members, processes });
    expect(new URL(other.url).port).not.toBe(String(port));
    other.close();
  });
});

describe('the processes', () => {
  const state = (): unknown => processes.state$.value['n1'];
  const ended = { type: 'ended', cause: '', retryDelayMs: null } as const;

  it('run until the page stops them, and again when it starts them', () => {
    const wanted: boolean[] = [];
    processes.wanted('n1').subscribe((each) => wanted.push(each));
    processes.onEvent('n1', { type: 'started', pid: 1 << 30 });
    expect(state()).toBe('running');
    processes.onRequest({ type: 'stop', node: 'n1' });
    processes.onEvent('n1', ended);
    expect(state()).toBe('stopped');
    processes.onRequest({ type: 'start', node: 'n1' });
    expect(state()).toBe('ended');
    expect(wanted).toEqual([true, false, true]);
  });

  it('that end by themselves are restarted', () => {
    const wanted: boolean[] = [];
    processes.wanted('n1').subscribe((each) => wanted.push(each));
    processes.onEvent('n1', { type: 'started', pid: 1 << 30 });
    processes.onEvent('n1', { ...ended, retryDelayMs: 2000 });
    expect(state()).toBe('ended');
    expect(wanted).toEqual([true]);
  });

  it('that have ended can not be frozen, and unknown ids are ignored', () => {
    processes.onEvent('n1', { type: 'started', pid: 1 << 30 });
    processes.onRequest({ type: 'freeze', node: 'n1' });
    expect(state()).toBe('running');
    for (const node of ['n9', 'constructor', '__proto__']) {
      processes.onRequest({ type: 'stop', node });
    }
    expect(processes.state$.value).toEqual({ n1: 'running', n2: 'ended' });
  });
});
