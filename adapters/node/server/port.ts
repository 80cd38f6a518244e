/** What a node offers to clients on its port: HTTP, requests over WebSockets, and the dashboard. */
import type { Server } from 'node:http';
import type { Observable } from 'rxjs';
import { EMPTY, merge } from 'rxjs';
import type { NodeId } from '../../../lib/index.js';
import { limitConnections } from '../../network/websocket/internal.js';
import type { NodeAnswer, NodeRequest } from '../replica/protocol.js';
import { nodeProtocol } from '../replica/protocol.js';
import { highestMaxCommandBytes } from '../rpc/admission.js';
import type { RpcServerOptions } from '../rpc/server-options.js';
import { rpcServer } from '../rpc/server.js';
import { refusePage } from './access.js';
import { withForwarding } from './dashboard/forwarding.js';
import type { DashboardRequest } from './dashboard/requests.js';
import { dashboardServer, framesOf } from './dashboard/server.js';
import { serveHttp } from './http.js';
import type { NodeMetrics } from './monitoring/metrics.js';
import { unreadinessOf } from './monitoring/readiness.js';
import type { Security } from './security/security.js';
import type { HostOptions, RequestHandler, RouteHost } from './options.js';
import type { OtherNodes } from './other-nodes.js';

/** After a stop, the connections that are still open are closed after this time. */
const closeTimeoutMs = 300;

interface Host extends RouteHost {
  readonly answerWith: RpcServerOptions<NodeRequest, NodeAnswer>['answer'];
  readonly security: Security;
  readonly metrics: NodeMetrics;
  readonly others: OtherNodes;
  readonly frame$: Observable<string>;
}

/** Returns a function that closes the server and its connections. */
export function servePort(server: Server, host: Host, options: HostOptions): () => Promise<void> {
  const { id, origins = [], hosts = [], listen } = options;
  const { onRequest, onPageRequest, onAppRequest } = options;
  const { node, security, metrics, others } = host;
  const { handshakes, identify, login, refuseNarrow, tls } = security;
  if (tls !== undefined) handshakes.protect(server);
  const sockets = limitConnections(server);
  const addresses = (): string[] => [listen, ...hosts, ...node.members().values()];
  const access = { origins, addresses, isSecure: tls !== undefined };
  const { tracker } = node;
  const { admission } = node;
  const { machine } = node.options;
  const protocol = nodeProtocol(
    (command) => admission.validate(command) ?? machine.validate(command),
  );
  // The dashboard lists its rows every second, which must not show as load in its own charts.
  const unmeasured: RequestHandler = {
    answer: (request, who) =>
      security.refuse(who, request) === null
        ? new Promise((resolve) => node.requests.answer(request, false, resolve, who))
        : host.answer(request, who),
  };
  const framesFrom = (to: NodeId, request?: DashboardRequest): Observable<string> =>
    framesOf(others.addressOf(to), tls?.dial(to), others.statusTimeoutMs, request);
  const askMember = (to: NodeId, request: DashboardRequest): Observable<string> =>
    node.members().has(to) ? framesFrom(to, request) : EMPTY;
  const serving = merge(
    serveHttp(server, {
      ...access,
      admission,
      identify: security.credentialOf,
      refuseNarrow,
      login,
      onRequest,
      routes: options.routes?.(host),
      onRefused: metrics.onRefused,
      status: () => node.status(),
      isKnown: ({ socket }) => handshakes.isKnown(socket),
      verdict: () => others.verdict(),
      metrics: () => metrics.text(),
      migrations: () => {
        const { unreadiness } = machine.status();
        return unreadiness === undefined ? null : `${id} ${unreadiness}`;
      },
      unreadiness: () =>
        unreadinessOf({
          id,
          leader: () => tracker.leader$.value,
          applied: () => node.appliedIndex,
          loaded: () => node.loaded,
          isVoter: () => tracker.current.config.voters.includes(id),
          isReady: () => tracker.isReadyNow,
          committed: () => tracker.knownCommitIndex,
          read: () => node.confirm(),
        }),
    }),
    rpcServer<NodeRequest, NodeAnswer>(server, {
      cluster: () => others.cluster,
      history$: tracker.history$,
      // Clients don't know `maxCommandBytes`. Read a longer command too, to refuse it with a
      // reason.
      protocol: { ...protocol, maxFrameBytes: highestMaxCommandBytes + (64 << 10) },
      admission,
      // A full node must answer these, or the requests that wait for a leader would prevent one.
      isImmediate: ({ type }) => type === 'status' || type === 'start',
      refusePage: (headers) => refusePage(headers, access),
      identify,
      refuseNarrow,
      onRefused: metrics.onRefused,
      answer: (request, isForwarded, onAnswer, who) =>
        host.answerWith(request, isForwarded, onAnswer, who),
      watch: (request, signal, who) => host.watch(request, who, signal),
    }),
    dashboardServer(server, {
      frame$: (to) => {
        if (to === null || to === id) return host.frame$;
        return others.isKnown(to) ? framesFrom(to) : EMPTY;
      },
      refusePage: (headers) => refusePage(headers, access),
      identify,
      refuseNarrow,
      answer: (request, who) =>
        onPageRequest?.(request, request.type === 'list' ? unmeasured : host, who) ??
        Promise.resolve({ outcome: 'refused', text: 'this program is not a key-value store' }),
      answerApp: onAppRequest && withForwarding(id, onAppRequest, askMember),
    }),
    metrics.watch(node.scheduler),
    security.renewal$(server),
  ).subscribe();
  return async () => {
    // Send the answers to pending requests before the sockets close.
    await new Promise(setImmediate);
    serving.unsubscribe();
    const closed = new Promise((resolve) => server.close(resolve));
    const closeTimer = setTimeout(
      () => sockets.forEach((socket) => socket.destroy()),
      closeTimeoutMs,
    );
    await closed;
    clearTimeout(closeTimer);
  };
}
