/** A dashboard without a browser: its code except for the rendering, connected to real nodes. */
import type { Observable, Subscription } from 'rxjs';
import { BehaviorSubject, merge, share, tap } from 'rxjs';
import { WebSocket } from 'ws';
import type { Members } from '../../../adapters/node/server/dashboard/page/members.js';
import { connectToMembers } from '../../../adapters/node/server/dashboard/page/members.js';
import type {
  ConnectionOptions,
  ConnectionEvent,
} from '../../../adapters/node/server/dashboard/page/connection.js';
import { connectToNode } from '../../../adapters/node/server/dashboard/page/connection.js';
import { Model } from '../../../adapters/node/server/dashboard/page/model.js';
import { Requests } from '../../../adapters/node/server/dashboard/page/requests.js';
import type { DashboardConnection, DashboardChecker } from '../../node/views/checker.js';

export interface PageOptions {
  readonly name: string;
  readonly checker: DashboardChecker;
  readonly members: Members;
  /** The host of its links to the nodes. Default: it connects directly. */
  readonly links?: string;
  /** Whether it follows membership changes, as a page does. */
  readonly followsMembers: boolean;
  /** Called for each frame that no other connection has received before. */
  readonly onNewFrame: (connection: string, text: string) => void;
}

/** The interval in which a page draws. */
const drawMs = 120;

export class DashboardPage {
  readonly model = new Model();
  readonly requests: Requests;
  private readonly sockets = new Set<WebSocket>();
  private readonly running: Subscription;
  private readonly timer: NodeJS.Timeout;

  constructor(private readonly options: PageOptions) {
    const { members, followsMembers: follows } = options;
    const { model } = this;
    const open = (url: string, protocols: string | string[] | undefined): WebSocket =>
      this.connectionOptions(url, protocols);
    // `new` returns the object that the constructor returns.
    const WebSocketCtor = function (url: string, protocols?: string | string[]) {
      return open(url, protocols);
    } as unknown as ConnectionOptions['WebSocketCtor'];
    const openSocket: ConnectionOptions = {
      secureHost: null,
      ...(WebSocketCtor && { WebSocketCtor }),
    };
    const event$ = follows
      ? connectToMembers(model, new BehaviorSubject(members), openSocket)
      : connectToFixedMembers(model, members, openSocket);
    this.requests = new Requests(model, event$);
    this.running = event$.subscribe();
    this.timer = setInterval(() => {
      model.checkTimeouts(performance.now());
      model.timeline.prune(performance.now());
    }, drawMs);
  }

  pause(isPaused: boolean): void {
    for (const socket of this.sockets) {
      if (!isPaused) socket.resume();
      else if (socket.readyState === WebSocket.OPEN) socket.pause();
    }
  }

  /** Closes all connections at once. */
  close(): void {
    clearInterval(this.timer);
    for (const socket of this.sockets) socket.terminate();
    this.running.unsubscribe();
  }

  private connectionOptions(url: string, protocols: string | string[] | undefined): WebSocket {
    const { name, checker, links = '127.0.0.1', onNewFrame: onNew } = this.options;
    const connection: DashboardConnection = checker.addConnection(`${name}, line`, (text) =>
      onNew(connection.name, text),
    );
    const target = url.replace('127.0.0.1', links);
    const socket = new ObservedWebSocket(target, protocols, (text) => {
      connection.onRequest((JSON.parse(text) as { readonly id: number }).id);
    });
    this.sockets.add(socket);
    socket.on('message', (data, isBinary) => {
      if (isBinary) checker.reportViolation(`${connection.name} received a binary frame`);
      connection.onFrame((data as Buffer).toString());
    });
    socket.on('error', ({ message }) => {
      // While a node starts or stops, it has no such path (404).
      if (/response: 40[03]/.test(message))
        checker.reportViolation(`${connection.name} was rejected: ${message}`);
    });
    socket.on('close', (code, reason) => {
      this.sockets.delete(socket);
      connection.onClose(code, reason.toString());
    });
    return socket;
  }
}

/** Calls `onSend` for each frame that it sends. */
class ObservedWebSocket extends WebSocket {
  constructor(
    url: string,
    protocols: string | string[] | undefined,
    private readonly onSend: (text: string) => void,
  ) {
    super(url, protocols, { perMessageDeflate: false });
  }

  override send(data: string): void {
    this.onSend(data);
    super.send(data);
  }
}

/** Connects to each of these members, and ignores membership changes. */
function connectToFixedMembers(
  model: Model,
  members: Members,
  connectionOptions: ConnectionOptions,
): Observable<ConnectionEvent> {
  model.setMembers(members);
  return merge(
    ...Object.entries(members).map(([id, address]) =>
      connectToNode(id, address, connectionOptions),
    ),
  ).pipe(
    tap((event) => model.onConnectionEvent(event, performance.now())),
    share(),
  );
}

/** The addresses of the members that a page gets from this node; null: it is not reachable. */
export async function fetchMembers(address: string): Promise<Members | null> {
  try {
    const url = `http://${address}/cluster.json`;
    const answer = await fetch(url, { signal: AbortSignal.timeout(3000) });
    return ((await answer.json()) as { readonly members: Members }).members;
  } catch {
    return null;
  }
}
