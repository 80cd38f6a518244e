/**
 * Three ways to watch keys from an index on: the client of the package, a plain WebSocket, and the
 * command line.
 */
import type { ChildProcess } from 'node:child_process';
import { WebSocket } from 'ws';
import { RequestManager } from '../../../adapters/node/rpc/request-manager.js';
import { clientPath } from '../../../adapters/node/rpc/protocol.js';
import type { Answer } from '../../../adapters/data/key-value/protocol.js';
import { toNodeRequest, toStoreAnswer } from '../../../adapters/data/key-value/protocol.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import type { KeyChange } from '../../../adapters/data/store/commit.js';
import type { WatchEvent as ClientEvent } from '../../../adapters/data/key-value/client.js';
import { keyValueClient } from '../../../adapters/data/key-value/client.js';
import { startProcess } from '../processes/cluster.js';
import type { Pair, Scope, WatchEvent } from '../../data/watches/recording.js';
import type { PausableConnection } from './keep-open.js';
import { WatchOutputParser } from './watch-output.js';

export interface WatchOptions extends Scope {
  /** Null: from now on. */
  readonly from: number | null;
  /** The addresses of all nodes, in the order in which they are tried. */
  readonly nodes: readonly string[];
  readonly onEvent: (event: WatchEvent) => void;
  /** Receives violations. */
  readonly onViolation: (text: string) => void;
}

export type OpenWatch = (options: WatchOptions) => PausableConnection;

/** A connection counts as lost after this. A node sends something every 5,000 ms. */
const idleTimeoutMs = 15_000;

/** Uses the client of the package, which reconnects by itself. */
export const watchByClient: OpenWatch = ({ nodes, key, isPrefix, from, onEvent, onViolation }) => {
  const client = keyValueClient(nodes, { webSocket: WebSocket });
  const watched = isPrefix ? { prefix: key, all: true as const } : { key };
  let close = (): void => undefined;
  const closed = new Promise<void>((resolve) => (close = resolve));
  client.watch$(watched, from === null ? {} : { from }).subscribe({
    next: (event) => onEvent(fromClientEvent(event)),
    error: (error: unknown) => {
      onViolation(`the watch of the client failed: ${String(error)}`);
      close();
    },
    complete: close,
  });
  return { closed, pause: () => undefined, close: client.close };
};

/** Uses a plain WebSocket to one node. */
export const watchBySocket: OpenWatch = ({ nodes, key, isPrefix, from, onEvent, onViolation }) => {
  const address = nodes[0] ?? '';
  const protocol = nodeProtocol();
  const socket = new WebSocket(`ws://${address}${clientPath}`, protocol.name, {
    perMessageDeflate: false,
    handshakeTimeout: 1500,
    maxPayload: protocol.maxFrameBytes,
  });
  const send = (frames: readonly Uint8Array[]): void => frames.forEach((each) => socket.send(each));
  const requests = new RequestManager(protocol, { address, send });
  const closeWatch = (): void => socket.terminate();
  let idleTimer = setTimeout(closeWatch, idleTimeoutMs);
  const closed = new Promise<void>((resolve) => socket.on('close', () => resolve()));
  void closed.then(() => clearTimeout(idleTimer));
  socket.on('error', () => undefined);
  socket.on('message', (data) => requests.onFrame(data as Buffer));
  socket.on('open', () => {
    const request = { type: 'watch', key: Buffer.from(key), isPrefix, from } as const;
    requests.answers(toNodeRequest(request)).subscribe((received) => {
      const answer = toStoreAnswer(received);
      clearTimeout(idleTimer);
      idleTimer = setTimeout(closeWatch, idleTimeoutMs);
      const event = fromAnswer(answer);
      if (event !== null) onEvent(event);
      else if (answer.type === 'refused' || answer.type === 'unknown') closeWatch();
      else onViolation(`unexpected answer to a watch: ${answer.type}`);
    });
  });
  const pause = (isPaused: boolean): void => {
    if (isPaused && socket.readyState === WebSocket.OPEN) socket.pause();
    if (!isPaused) socket.resume();
    clearTimeout(idleTimer);
    if (!isPaused) idleTimer = setTimeout(closeWatch, idleTimeoutMs);
  };
  return { closed, pause, close: closeWatch };
};

/** The lines of an entry arrive together, so after this time the entry is complete. */
const quietMs = 5000;

/** Runs the command `watch` of a program. `isKilled`: whether to end it with SIGKILL. */
export function watchByCommand(program: string, isKilled: () => boolean): OpenWatch {
  return ({ nodes, key, isPrefix, from, onEvent, onViolation }) => {
    const args = [
      ...['watch', '--nodes', nodes.join(), '--json', '--timeout', '20'],
      ...(from === null ? [] : ['--from', String(from)]),
      ...(!isPrefix ? [key] : key === '' ? [] : ['--prefix', key]),
    ];
    const child = startProcess(args, { program });
    const parser = new WatchOutputParser(onEvent, onViolation);
    const startTimer = (): NodeJS.Timeout => setTimeout(() => parser.flush(), quietMs);
    let quietTimer = startTimer();
    let isReading = true;
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      parser.onText(text);
      if (isReading) quietTimer.refresh();
    });
    let errorOutput = '';
    child.stderr.on('data', (text) => (errorOutput = `${errorOutput}${text}`.slice(-1000)));
    let isEnding = false;
    const closed = new Promise<void>((resolve) =>
      child.on('close', (code, signal) => {
        clearTimeout(quietTimer);
        // SIGKILL may have cut the last line.
        parser.end(signal !== 'SIGKILL');
        const isExpected = code === 1 || (isEnding && (code === 0 || signal !== null));
        if (!isExpected)
          onViolation(`the command "watch" ended with ${code ?? signal}: ${errorOutput}`);
        resolve();
      }),
    );
    const closeWatch = (): void => {
      isEnding = true;
      endProcess(child, isKilled());
    };
    const pause = (isPaused: boolean): void => {
      isReading = !isPaused;
      clearTimeout(quietTimer);
      if (isPaused) child.stdout.pause();
      else child.stdout.resume();
      if (!isPaused) quietTimer = startTimer();
    };
    return { closed, pause, close: closeWatch };
  };
}

/** For a graceful end, on a busy machine. */
const endMs = 20_000;

function endProcess(child: ChildProcess, isKilled: boolean): void {
  child.stdout?.resume();
  child.kill(isKilled ? 'SIGKILL' : 'SIGTERM');
  const killTimer = setTimeout(() => child.kill('SIGKILL'), endMs);
  child.on('close', () => clearTimeout(killTimer));
}

function fromClientEvent(event: ClientEvent<string, string>): WatchEvent {
  const pairs = (list: readonly { readonly key: string; readonly value: string | undefined }[]) =>
    list.map(({ key, value }): Pair => [key, value ?? null]);
  switch (event.type) {
    case 'lost':
      return { type: 'lost' };
    case 'watching':
      return event;
    case 'changes':
      return { type: 'changes', index: event.index, pairs: pairs(event.changes) };
    case 'current': {
      const { index, isLast, values } = event;
      return { type: 'current', index, isLast, pairs: pairs(values) };
    }
  }
}

function fromAnswer(answer: Answer): WatchEvent | null {
  const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
  const pairs = (list: readonly KeyChange[]): Pair[] =>
    list.map(({ key, value }) => [textOf(key), value === null ? null : textOf(value)]);
  if (answer.type === 'watching') return answer;
  if (answer.type === 'changes') {
    return { type: 'changes', index: answer.index, pairs: pairs(answer.changes) };
  }
  if (answer.type !== 'current') return null;
  const { index, isLast, values } = answer;
  return { type: 'current', index, isLast, pairs: pairs(values) };
}
