/**
 * Runs a node with its log in a folder, and one HTTP server for peers, clients, the dashboard and
 * health checks.
 */
import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import type { Subscription } from 'rxjs';
import { firstValueFrom, map, merge, mergeMap, race, Subject, take, timer } from 'rxjs';
import type { Action } from '../../lib/action.js';
import { ConfigError } from '../../lib/config.js';
import type { Input } from '../../lib/input.js';
import type { LogIndex, NodeId } from '../../lib/position.js';
import { byteCodec } from '../codec/values.js';
import { initialVotersOf, maxNameLength } from '../network/network.js';
import { limitConnections } from '../network/websocket/fair-limit.js';
import { acceptPeers, websocketNetwork } from '../network/websocket/websocket-network.js';
import type { Application } from '../replica/application.js';
import { batchCodec, BytePool } from '../replica/command-log.js';
import type { NodeOptions, ReplicaStore } from '../replica/options.js';
import { ReplicaNode } from '../replica/node.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from '../replica/protocol.js';
import { nodeProtocol } from '../replica/protocol.js';
import { checkedSnapshots, savedAddresses } from '../replica/snapshots.js';
import type { Identity } from '../rpc/identity.js';
import { connect } from '../rpc/node-connection.js';
import type { Failure } from '../rpc/protocol.js';
import { rpcServer } from '../rpc/server.js';
import type { DiskStore, SnapshotFile } from '../storage/disk/disk-store.js';
import { diskStore } from '../storage/disk/disk-store.js';
import type { SnapshotStore } from '../codec/snapshot-store.js';
import { refusePage } from './access.js';
import { DashboardFeed } from './dashboard/feed.js';
import type { PageAnswer, PageRequest } from './dashboard/requests.js';
import { dashboardServer, framesOf } from './dashboard/server.js';
import { DiskCheck, withHint } from './disk-check.js';
import type { HostEvent } from './events.js';
import { describeEvent } from './events.js';
import type { OnRequest, Route } from './http.js';
import { serveHttp } from './http.js';
import { askNode, askStatus, findCluster } from './join.js';
import { listen, parseAddress } from './listen.js';
import { NodeMetrics } from './monitoring/metrics.js';
import type { Meter } from './monitoring/open-telemetry.js';
import { unreadinessOf } from './monitoring/readiness.js';
import { verdictOf } from './monitoring/verdict.js';
import type { AuditLabels } from './security/audit.js';
import type { Authorize } from './security/rights.js';
import type { SecurityOptions } from './security/security.js';
import { Security } from './security/security.js';

type Bytes = Uint8Array;

export interface HostOptions
  extends
    Pick<NodeOptions, 'id' | 'snapshotEvery' | 'limits' | 'timeoutMs' | 'priority'>,
    Pick<NodeOptions, 'trace' | 'record' | 'recordValues'>,
    SecurityOptions {
  /** The same on all nodes of a cluster. Null: read the name from the folder, or ask a contact. */
  readonly cluster: string | null;
  /** Only for this node. Created if it does not exist. */
  readonly folder: string;
  /** Where this node listens, `host:port`. */
  readonly listen: string;
  /** Where others reach the nodes, also this one, by id. */
  readonly nodes: Readonly<Record<NodeId, string>>;
  /** The voters of a new cluster. `[]`: this node will be added to an existing cluster. */
  readonly initialVoters: readonly NodeId[];
  /** Addresses of members of the cluster that this node joins. Default: none. */
  readonly contacts?: readonly string[];
  /** Returns the address of a node that is not in `nodes`. */
  readonly addressOf?: ((id: NodeId) => string | undefined) | undefined;
  /** The origins of further web pages that may connect. */
  readonly origins?: readonly string[];
  /** Further host names that lead to this node. */
  readonly hosts?: readonly string[];
  /** Checks requests of clients, beside their roles. Default: the role is enough. */
  readonly authorize?: Authorize | undefined;
  /** Names requests in the audit log. Default: by their type. */
  readonly describe?: AuditLabels | undefined;
  /** HTTP paths of the application. */
  readonly route?: ((node: HostedNode) => Route) | undefined;
  /** Answers the put and get requests of the dashboard. */
  readonly onPageRequest?:
    ((request: PageRequest, node: HostedNode, who: Identity) => Promise<PageAnswer>) | undefined;
  /** Handles HTTP requests for all other paths. */
  readonly onRequest?: OnRequest | undefined;
  /** The limit for sending a snapshot to another node. Default 64 MiB per second. */
  readonly maxSnapshotBytesPerSecond?: number;
  /** Gets the metrics of this node. */
  readonly meter?: Meter | undefined;
  readonly onEvent?: (event: HostEvent) => void;
}

/** Members that need longer count as unreachable: many probes wait only a second for a reply. */
const verdictTimeoutMs = 800;

/** Any client can send addresses. */
const maxContacts = 100;

/** After a stop, the connections that are still open are closed after this time. */
const closeTimeoutMs = 300;

/** Otherwise a request waits for the election, and then for a new connection of its client. */
const followAfterHandOverMs = 150;

export class HostedNode {
  readonly node: ReplicaNode<SnapshotFile>;
  private readonly diskCheck: DiskCheck;
  private readonly security: Security;
  private readonly pool = new BytePool();
  private cluster: string;
  private initialVoters: readonly NodeId[] | undefined;
  /** Nodes that know others: those in the options, and members that have found this node. */
  private readonly contacts: Set<string>;
  private server: Server | null = null;
  private serving: Subscription | null = null;
  private sockets: ReadonlySet<Socket> = new Set();
  private feed: DashboardFeed | null = null;
  private readonly metrics: NodeMetrics;
  /** The verdict in progress, which concurrent requests share. */
  private verdict: Promise<string> | null = null;
  /** Why the node does not take part yet. Null: it does. */
  private startupNotice: string | null = 'is starting';
  private startIndex: LogIndex = 0;
  private snapshots: SnapshotStore<SnapshotFile> | null = null;

  /** Starts the node. Throws a ConfigError. */
  constructor(
    private readonly options: HostOptions,
    application: Application,
  ) {
    const { id, nodes, onEvent } = options;
    const contacts = (this.contacts = new Set(options.contacts));
    const address = nodes[id] ?? options.listen;
    if ((options.cluster?.length ?? 0) > maxNameLength) {
      throw new ConfigError('cluster', `give a name of at most ${maxNameLength} characters`);
    }
    this.security = new Security(options, {
      ...{ id, port: parseAddress(options.listen).port },
      ...{ authorize: options.authorize, describe: options.describe },
      onEvent: (event) => onEvent?.(event),
    });
    const { tls } = this.security;
    this.cluster = options.cluster ?? '';
    const cluster = (): string => this.cluster;
    const metrics = (this.metrics = new NodeMetrics({
      known: () => ({
        ...{ status: this.node.status(), log: this.feed?.log.tail ?? null },
        snapshotFault: this.node.tracker.current.snapshotFault,
      }),
      onAnswered: (elapsedMs, isFailed) => this.feed?.onAnswered(elapsedMs, isFailed),
      meter: options.meter,
    }));
    const notice = (): string | undefined => {
      const { snapshotFault: fault } = this.node.tracker.current;
      return (
        this.startupNotice ??
        (fault === null ? application.notice : `can't take snapshots: ${fault}`)
      );
    };
    const forward = (leader: NodeId) => {
      const options = { cluster: this.cluster, forwarded: true, tls: tls?.dial(leader) };
      return connect(this.addressOf(leader) ?? '', nodeProtocol(), options);
    };
    this.node = new ReplicaNode({
      ...options,
      application,
      pool: this.pool,
      followAfterHandOverMs,
      store: () => this.open(),
      network: (action$) => this.network()(action$),
      connect: forward,
      identity: {
        ...{ address, pid: process.pid },
        get cluster() {
          return cluster();
        },
        get notice() {
          return notice();
        },
        get paused() {
          return metrics.pausedPart;
        },
        get writeMs() {
          return metrics.writeMs;
        },
      },
      addresses: {
        ...{ nodes, contacts, askStatus: (each) => this.find(each) },
        onUnreachable: (peer) => onEvent?.({ type: 'peerUnreachable', ...peer }),
      },
      onAction: (action) => this.onAction(action),
      onInput: (input) => this.onInput(input),
      onRequest: (request) => metrics.onRequest(request),
    });
    const { tracker, stop$ } = this.node;
    this.diskCheck = new DiskCheck({
      ...{ id, address, stop$ },
      initialVoters: () => this.initialVoters ?? [],
      openStore: () => this.openStore(),
      others: () => this.otherNodes(),
      addressOf: (id) => this.addressOf(id),
      findNodes: () => this.node.addresses.refresh(true),
      onFound: ({ id: each, address }) => {
        if (tracker.current.term === 0 && contacts.size < maxContacts) contacts.add(address);
        this.node.addresses.onFound(each, address);
      },
      currentTerm: () => tracker.current.term,
      lastIndex: () => this.feed?.lastIndex ?? 0,
      applied$: tracker.applied$,
      ask: (each, request, timeoutMs) =>
        askNode(each, request, timeoutMs, this.cluster, tls?.dial()),
      onEvent: (event) => {
        if (event.type === 'waitingForNodes')
          this.startupNotice = describeEvent(event, 'its folder');
        onEvent?.(event);
      },
    });
  }

  /** Answers a client, or with `isForwarded` another node for its client. Never rejects. */
  answer(request: NodeRequest, who: Identity, isForwarded = false): Promise<NodeAnswer | Failure> {
    const answer = this.answerAllowed(request, who, isForwarded);
    if (!isForwarded) this.security.record(who, request, answer);
    return answer;
  }

  private answerAllowed(
    request: NodeRequest,
    who: Identity,
    isForwarded: boolean,
  ): Promise<NodeAnswer | Failure> {
    const refusal = this.security.refuse(who, request, isForwarded);
    if (refusal !== null) return Promise.resolve(refusal);
    if (request.type === 'start') return Promise.resolve(this.diskCheck.answer(request));
    return this.node.answer(request, isForwarded, who);
  }

  /** Resolves when the node and its server have ended. Rejects with the error that ended them. */
  async end(ended: Promise<void> = this.node.ended): Promise<void> {
    try {
      await ended;
    } catch (error) {
      throw withHint(error, this.options.folder);
    } finally {
      await this.close();
    }
  }

  /** Opens the port first: a node whose port is taken must not touch the folder. */
  private async open(): Promise<ReplicaStore<SnapshotFile> | null> {
    const { folder, listen: address, contacts = [], onEvent } = this.options;
    const { tls } = this.security;
    this.server = await listen(address, tls?.serverOptions());
    this.serve(this.server);
    const cluster =
      this.options.cluster ??
      (await findCluster({
        ...{ folder, contacts, stop$: this.node.stop$, tls: tls?.dial() },
        onNoAnswer: () => onEvent?.({ type: 'contactsUnreachable', contacts }),
      }));
    if (cluster === null) return null;
    this.cluster = cluster;
    const store = await this.diskCheck.open();
    if (store === null) return null;
    this.startupNotice = null;
    const { recovered } = store;
    // Release the recovered entries after the first apply: the core has them by then.
    const applied$ = this.node.tracker.applied$.pipe(take(1));
    applied$.subscribe(() => Object.assign(recovered, { entries: null }));
    this.startIndex = recovered.snapshot?.position.index ?? 0;
    this.feed = new DashboardFeed({ recovered, status: () => this.node.status() });
    return store;
  }

  private async openStore(): Promise<DiskStore<Bytes>> {
    const { id, folder, listen: address, initialVoters, addressOf, onEvent } = this.options;
    const { cluster } = this;
    const commands = { ...byteCodec, decode: (batch: Bytes) => this.pool.copy(batch) };
    const store = await diskStore({ folder, cluster, node: id, commands });
    const { recovered, snapshots } = store;
    this.initialVoters = initialVotersOf({ ...recovered, initialVoters });
    const missing =
      this.initialVoters === initialVoters && addressOf === undefined
        ? initialVoters.find((voter) => this.addressOf(voter) === undefined)
        : undefined;
    if (missing !== undefined) {
      await store.close();
      const text = `${JSON.stringify(missing)} has no address: add it to nodes`;
      throw new ConfigError('initialVoters', text);
    }
    this.node.addresses.readLog(recovered.entries, await savedAddresses(store));
    if (this.snapshots === null) onEvent?.({ type: 'listening', address });
    this.snapshots = snapshots;
    return store;
  }

  private otherNodes(): ReadonlyMap<string, NodeId | null> {
    const { id, listen, nodes, initialVoters } = this.options;
    const others = new Map<string, NodeId | null>();
    const { addresses } = this.node;
    // A node that has moved must be asked, too: it may know that this disk is an older copy.
    const possible = addresses.known.flatMap((each) =>
      each === id ? [] : addresses.addressesOf(each),
    );
    for (const address of [...this.contacts, ...possible]) others.set(address, null);
    for (const each of [...addresses.known, ...initialVoters]) {
      const address = each === id ? undefined : this.addressOf(each);
      if (address !== undefined) others.set(address, each);
    }
    for (const own of [listen, nodes[id] ?? '']) others.delete(own);
    return others;
  }

  private serve(server: Server): void {
    const { id, origins = [], hosts = [], listen } = this.options;
    const { route, onRequest, onPageRequest } = this.options;
    const { node } = this;
    const { handshakes, identify, login, tls } = this.security;
    if (tls !== undefined) handshakes.protect(server);
    this.sockets = limitConnections(server);
    const addresses = (): string[] => [listen, ...hosts, ...Object.values(node.status().members)];
    const access = { origins, addresses, isSecure: this.security.tls !== undefined };
    const { tracker } = node;
    this.serving = merge(
      serveHttp(server, {
        ...{
          ...access,
          identify,
          login,
          onRequest,
          route: route?.(this),
          status: () => node.status(),
        },
        isKnown: ({ socket }) => handshakes.isKnown(socket),
        verdict: () => (this.verdict ??= this.askMembers().finally(() => (this.verdict = null))),
        metrics: () => this.metrics.text(),
        unreadiness: () =>
          unreadinessOf({
            ...{ id, leader: () => tracker.leader$.value, applied: () => node.appliedIndex },
            ...{
              loaded: () => node.loaded,
              committed: () => tracker.leaderCommitIndex,
              read: () => node.confirm(),
            },
          }),
      }),
      rpcServer<NodeRequest, NodeAnswer>(server, {
        cluster: () => this.cluster,
        protocol: nodeProtocol((command) => node.validate(command)),
        refusePage: (headers) => refusePage(headers, access),
        identify,
        answer: (request, isForwarded, who) => this.answer(request, who, isForwarded),
        watch: (request, signal, who) => {
          const answers = node.watch(request, signal);
          // `answer` refuses it.
          if (answers === null || this.security.refuse(who, request) !== null) return null;
          this.security.record(who, request, Promise.resolve(null));
          return answers;
        },
      }),
      dashboardServer(server, {
        frame$: (to) => {
          if (to === null || to === id) return DashboardFeed.whenReady(() => this.feed);
          return framesOf(this.addressOf(to), this.security.tls?.dial(to));
        },
        refusePage: (headers) => refusePage(headers, access),
        identify,
        answer: (request, who) =>
          onPageRequest?.(request, this, who) ??
          Promise.resolve({ outcome: 'refused', text: 'this program is not a key-value store' }),
      }),
      this.metrics.watching$,
      this.security.renewal$(server),
    ).subscribe();
  }

  private network(): ReturnType<typeof websocketNetwork<Bytes, SnapshotFile>> {
    const { id, maxSnapshotBytesPerSecond, onEvent } = this.options;
    const { cluster, initialVoters, server, snapshots } = this;
    if (server === null || snapshots === null) throw new Error('the node has no store');
    const isPeer = (request: IncomingMessage): boolean =>
      this.security.identify(request)?.role === 'node';
    // Followers connect to each other too, so that a transfer of the leadership is fast.
    const voter$ = this.node.tracker.config$.pipe(mergeMap(({ config }) => config.voters));
    const accepted$ = new Subject<NodeId>();
    return websocketNetwork<Bytes, SnapshotFile>({
      ...{ cluster, id, initialVoters, tls: this.security.tls },
      ...(maxSnapshotBytesPerSecond !== undefined && { maxSnapshotBytesPerSecond }),
      sockets: acceptPeers(server, { isPeer }),
      connect$: merge(voter$, accepted$),
      address: this.node.addresses.own,
      peers: (peer) => this.addressOf(peer),
      commands: batchCodec(this.pool),
      snapshots: checkedSnapshots(snapshots),
      onEvent: (event) => {
        this.node.addresses.onEvent(event);
        if (event.type === 'accepted') accepted$.next(event.from);
        onEvent?.({ type: 'network', event });
      },
    });
  }

  private addressOf(id: NodeId): string | undefined {
    const known = this.node.addresses.dialAddressOf(id);
    if (known !== undefined) return known;
    try {
      return this.options.addressOf?.(id);
    } catch {
      // An error must not end the node: the member is in the log, so every leader would end.
      return undefined;
    }
  }

  private async ask(address: string): Promise<NodeStatus | null> {
    const status = await askStatus(address, 1500, this.cluster, this.security.tls?.dial());
    return status instanceof Error ? null : status;
  }

  /** Asks for the status. A node that has not joined yet also gets the address of this one. */
  private async find(address: string): Promise<NodeStatus | null> {
    const status = await this.ask(address);
    if (status?.term === 0) await this.diskCheck.announce(address);
    return status;
  }

  private async askMembers(): Promise<string> {
    const own = this.node.status();
    const others = Object.entries(own.members).filter(([id]) => id !== own.id);
    const late$ = timer(verdictTimeoutMs).pipe(map(() => null));
    const answers = await Promise.all(
      others.map(([, address]) => firstValueFrom(race(this.ask(address), late$))),
    );
    return verdictOf([own, ...answers.filter((each) => each !== null)]);
  }

  private onInput(input: Input<Bytes, SnapshotFile>): void {
    this.metrics.onInput(input);
    this.feed?.onInput(input);
    if (input.type !== 'received' || input.message.type !== 'appendEntriesReply') return;
    const own = { term: this.node.tracker.current.term, index: this.feed?.lastIndex ?? 0 };
    this.diskCheck.disks.onReply(input.message, own);
  }

  private onAction(action: Action<Bytes, SnapshotFile>): void {
    const { onEvent } = this.options;
    this.metrics.onAction(action);
    this.feed?.onAction(action);
    if (action.type === 'roleChanged') {
      const { role, currentTerm, leaderId } = action;
      onEvent?.({ type: 'roleChanged', role, currentTerm, leaderId });
    } else if (action.type === 'restore') {
      const { index } = action.snapshot.position;
      if (index > this.startIndex) onEvent?.({ type: 'snapshotInstalled', index });
    }
  }

  private async close(): Promise<void> {
    const { server, sockets } = this;
    this.security.close();
    if (server === null) return;
    // Send the answers to pending requests before the sockets close.
    await new Promise(setImmediate);
    this.serving?.unsubscribe();
    const closed = new Promise((resolve) => server.close(resolve));
    const closeTimer = setTimeout(
      () => sockets.forEach((socket) => socket.destroy()),
      closeTimeoutMs,
    );
    await closed;
    clearTimeout(closeTimer);
  }
}
