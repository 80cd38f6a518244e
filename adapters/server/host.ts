/**
 * Runs a node with its log in a folder, and one HTTP server for peers, clients, the dashboard and
 * health checks.
 */
import type { IncomingMessage, Server } from 'node:http';
import type { Observable } from 'rxjs';
import { AsyncSubject, first, interval, merge, mergeMap, Subject, switchMap, take } from 'rxjs';
import { ConfigError } from '../../lib/config.js';
import type { NodeId } from '../../lib/position.js';
import type { Codec } from '../codec/values.js';
import { initialVotersOf, maxNameLength } from '../network/network.js';
import { acceptPeers, websocketNetwork } from '../network/websocket/websocket-network.js';
import type { Application } from '../reducer/machine.js';
import { mayHaveAddresses } from '../replica/requests/command-log.js';
import type { NodeIdentity, ReplicaStore } from '../replica/options.js';
import { ReplicaNode } from '../replica/replica-node.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from '../replica/protocol.js';
import { Guard } from '../replica/start/guard.js';
import { checkedSnapshots, savedHead } from '../replica/state/snapshots.js';
import type { Batch } from '../replica/operators/unloading.js';
import { placeholderOf } from '../replica/operators/unloading.js';
import type { OnAnswer } from '../rpc/forwarding.js';
import type { Identity } from '../rpc/identity.js';
import type { Failure } from '../rpc/protocol.js';
import type { DiskStore, SnapshotFile } from '../storage/disk/disk-store.js';
import { diskStore, StoreError } from '../storage/disk/disk-store.js';
import type { SnapshotStore } from '../codec/snapshot-store.js';
import { batchCodec } from './batch-codec.js';
import { DashboardFeed } from './dashboard/feed.js';
import { findCluster } from './join.js';
import { listen, parseAddress } from './listen.js';
import type { DiskSpace } from './monitoring/disk-space.js';
import { diskSpace$, diskWarning } from './monitoring/disk-space.js';
import { NodeMetrics } from './monitoring/metrics.js';
import { Security } from './security/security.js';
import type { HostOptions } from './options.js';
import { OtherNodes } from './other-nodes.js';
import { servePort } from './port.js';
import { completeRecovery } from './recovery.js';
import { SlowReads } from './slow-reads.js';
import type { Duty } from '../replica/duties/duty.js';
import { observedBy, onEach } from '../replica/duties/duty.js';
import type { StatusReport } from '../replica/status-report.js';
import type { Warnings } from './notices.js';
import { Notices, withCause } from './notices.js';

type Bytes = Uint8Array;

/**
 * How long a stopping leader forwards requests after the transfer. Without this delay, a request
 * would wait for the election, and then for a new connection of its client.
 */
const followAfterHandOverMs = 150;

const redialMs = 2000;

/** What the network needs of the open port and store. */
interface Opened {
  readonly server: Server;
  readonly snapshots: SnapshotStore<SnapshotFile>;
  readonly initialVoters: readonly NodeId[] | undefined;
}

export class HostedNode {
  readonly node: ReplicaNode<SnapshotFile>;
  readonly security: Security;
  readonly metrics: NodeMetrics;
  readonly others: OtherNodes;
  /** The frames for the dashboard. They begin when the node takes part. */
  readonly frame$: Observable<string>;
  /** Set by the owner of a trace or recording that has ended. */
  traceWarning: string | undefined;
  private disk: DiskSpace | undefined;
  private readonly notices: Notices;
  private readonly slowReads: SlowReads;
  private readonly guard: Guard<SnapshotFile>;
  private readonly opened$ = new AsyncSubject<Opened>();
  /** Run in this order when the node has ended. */
  private readonly cleanups: (() => Promise<void> | void)[] = [() => this.security.close()];
  private hasReportedListening = false;

  /** Starts the node. Throws a ConfigError. */
  constructor(
    private readonly options: HostOptions,
    private readonly application: Application,
    moreDuties: readonly Duty<SnapshotFile>[] = [],
  ) {
    const { id, nodes, initialVoters, onEvent } = options;
    const address = nodes[id] ?? options.listen;
    if ((options.cluster?.length ?? 0) > maxNameLength) {
      throw new ConfigError('cluster', `give a name of at most ${maxNameLength} characters`);
    }
    this.security = new Security(options, {
      ...{ id, port: parseAddress(options.listen).port },
      ...{ authorize: options.authorize, describe: options.describe },
      onEvent: (event) => onEvent?.(event),
    });
    const others = (this.others = new OtherNodes(options, this.security.tls, this));
    const notices = (this.notices = new Notices((event) => onEvent?.(event)));
    const report = (): StatusReport => this.node.report();
    const feed = new DashboardFeed({ report, isApp: application.propose !== undefined });
    const metrics = (this.metrics = new NodeMetrics({
      known: report,
      resources: () => ({
        ...{ warnings: this.warnings, budget: application.budget },
        ...{ disk: this.disk, tls: this.security.tls },
      }),
      onAnswered: (elapsedMs, isFailed) => feed.onAnswered(elapsedMs, isFailed),
      meter: options.meter,
    }));
    const duties: Duty<SnapshotFile>[] = [
      observedBy(metrics),
      observedBy<SnapshotFile>(feed),
      (node) => this.guard.watch(node),
      (node) => this.guard.endIfSuperseded(node),
      (node) => notices.reportEvents(node),
      () => onEach(diskSpace$(options.folder), (space) => void (this.disk = space)),
      ...moreDuties,
    ];
    this.node = new ReplicaNode(
      {
        ...options,
        application,
        followAfterHandOverMs,
        store: () => this.open(),
        network: (action$) =>
          this.opened$.pipe(switchMap((opened) => this.network(opened)(action$))),
        connect: (each) => others.connect(each),
        identity: () => this.identity(address),
        addresses: {
          ...{ nodes, contacts: others.contacts, askStatus: (each) => this.find(each) },
          onUnreachable: (peer) => onEvent?.({ type: 'peerUnreachable', ...peer }),
        },
        onRequest: (request) => metrics.measure(request),
      },
      duties,
    );
    this.frame$ = this.node.tracker.config$.pipe(
      first(() => report().log !== null),
      switchMap(() => feed.frame$),
    );
    this.slowReads = new SlowReads(() => this.stopLeading(), this.node.scheduler);
    this.guard = new Guard(this.node, {
      ...{ id, address },
      initialVoters: (recovered) => initialVotersOf({ ...recovered, initialVoters }) ?? [],
      openStore: () => this.openStore(),
      others: () => others.all(),
      addressOf: (each) => others.addressOf(each),
      findNodes: () => this.node.addresses.refresh(true),
      onFound: (found) => others.onFound(found.id, found.address),
      ask: (each, request, timeoutMs) => others.ask(each, request, timeoutMs),
      onEvent: (event) => notices.onDiskEvent(event),
    });
  }

  /** Answers a client. Never rejects. */
  answer(request: NodeRequest, who: Identity): Promise<NodeAnswer | Failure> {
    return new Promise((resolve) => this.answerWith(request, false, resolve, who));
  }

  /** Answers a client, or with `isForwarded` another node for its client. */
  answerWith(
    request: NodeRequest,
    isForwarded: boolean,
    onAnswer: OnAnswer<NodeAnswer>,
    who: Identity,
  ): void {
    const { security, metrics, guard } = this;
    const refusal = security.refuse(who, request, isForwarded);
    const { type } = request;
    const begin = isForwarded || refusal !== null ? null : metrics.startRequest(type);
    const finish: OnAnswer<NodeAnswer> = (answer) => {
      if (begin !== null) metrics.onAnswer(type, begin, answer);
      if (!isForwarded) security.record(who, request, answer);
      if (request.type === 'barrier') guard.start.onBarrierAnswer(request.id, answer);
      onAnswer(withCause(answer, this.node.tracker));
    };
    if (refusal !== null) {
      metrics.onRefused('forbidden');
      finish(refusal);
    } else if (request.type === 'start') finish(guard.start.exchange.answer(request));
    else this.node.requests.answer(request, isForwarded, finish, who);
  }

  /** Resolves when the node and its server have ended. Rejects with the error that ended them. */
  async end(ended: Promise<void> = this.node.ended): Promise<void> {
    try {
      await ended;
    } catch (error) {
      throw withHint(error, this.options.folder);
    } finally {
      for (const cleanup of this.cleanups) await cleanup();
    }
  }

  /** Opens the port first: a node whose port is taken must not touch the folder. */
  private async open(): Promise<ReplicaStore<SnapshotFile> | null> {
    const { folder, listen: address, contacts = [], initialVoters, onEvent } = this.options;
    const { tls } = this.security;
    const server = await listen(address, tls?.serverOptions());
    this.cleanups.push(servePort(server, this, this.options));
    const cluster =
      this.options.cluster ??
      (await findCluster({
        ...{ folder, contacts, stop$: this.node.stop$, tls: tls?.dial() },
        onNoAnswer: () => onEvent?.({ type: 'contactsUnreachable', contacts }),
      }));
    if (cluster === null) return null;
    this.others.cluster = cluster;
    // The start rules return the last store of `openStore`.
    const store = (await this.guard.start.open()) as DiskStore<Batch> | null;
    if (store === null) return null;
    const { recovered } = store;
    this.opened$.next({
      server,
      snapshots: this.slowReads.ofSnapshots(store.snapshots),
      initialVoters: initialVotersOf({ ...recovered, initialVoters }),
    });
    this.opened$.complete();
    // Release the recovered entries after the first apply: the core has them by then.
    const applied$ = this.node.tracker.applied$.pipe(take(1));
    applied$.subscribe(() => Object.assign(recovered, { entries: null }));
    return store;
  }

  private async openStore(): Promise<DiskStore<Batch>> {
    const { id, folder, listen: address, initialVoters, addressOf, trace, onEvent } = this.options;
    const { cluster } = this.others;
    const commands: Codec<Batch> = {
      encode: (batch) => batch as Bytes,
      // Keep the batches that may contain addresses: the node reads them at its start.
      decode: (batch) =>
        mayHaveAddresses(batch) ? new Uint8Array(batch) : placeholderOf(batch, !!trace),
    };
    await completeRecovery({ folder, cluster, id }, this.application);
    const store = await diskStore({ folder, cluster, node: id, commands });
    const { recovered } = store;
    const missing =
      initialVotersOf({ ...recovered, initialVoters }) === initialVoters && addressOf === undefined
        ? initialVoters.find((voter) => this.others.addressOf(voter) === undefined)
        : undefined;
    if (missing !== undefined) {
      await store.close();
      const text = `${JSON.stringify(missing)} has no address: add it to nodes`;
      throw new ConfigError('initialVoters', text);
    }
    this.node.addresses.readLog(recovered.entries, (await savedHead(store)).addresses);
    if (!this.hasReportedListening) onEvent?.({ type: 'listening', address });
    this.hasReportedListening = true;
    return { ...store, reader: this.slowReads.ofLog(store.reader) };
  }

  private stopLeading(): void {
    if (this.node.tracker.current.role !== 'leader') return;
    void this.node.answer({ type: 'transfer', to: null }, true);
  }

  private get warnings(): Warnings {
    return {
      application: this.application.notice,
      ...this.security.warnings,
      disk: this.disk && diskWarning(this.disk, this.metrics.snapshotBytes),
      trace: this.traceWarning,
    };
  }

  private identity(address: string): NodeIdentity {
    const notice = this.notices.current(this.node.tracker, this.warnings);
    const { pausedPart: paused, writeMs } = this.metrics;
    const { history } = this.guard;
    const { cluster } = this.others;
    return {
      address,
      pid: process.pid,
      cluster,
      notice,
      paused,
      writeMs,
      ...(history && { history }),
    };
  }

  private network(opened: Opened): ReturnType<typeof websocketNetwork<Bytes, SnapshotFile>> {
    const { id, maxSnapshotBytesPerSecond, onEvent } = this.options;
    const { others, guard } = this;
    const { server, snapshots, initialVoters } = opened;
    const isPeer = (request: IncomingMessage): boolean =>
      this.security.identify(request)?.role === 'node';
    // Followers connect to each other too, so that a transfer of the leadership is fast.
    const voter$ = this.node.tracker.config$.pipe(mergeMap(({ config }) => config.voters));
    // An idle link is not dialled again, so the status would not show that a partition has ended.
    const { health } = this.node.tracker;
    const unreachable$ = interval(redialMs, this.node.scheduler).pipe(
      mergeMap(() => health.unreachable),
    );
    const accepted$ = new Subject<NodeId>();
    return websocketNetwork<Bytes, SnapshotFile>({
      ...{ cluster: others.cluster, id, initialVoters, tls: this.security.tls },
      ...(maxSnapshotBytesPerSecond !== undefined && { maxSnapshotBytesPerSecond }),
      sockets: acceptPeers(server, { isPeer }),
      connect$: merge(voter$, accepted$, unreachable$),
      address: this.node.addresses.own,
      peers: (peer) => others.addressOf(peer),
      commands: batchCodec,
      snapshots: checkedSnapshots(snapshots, ({ notes }) => guard.log.onSnapshot(notes)),
      lineage: guard,
      isPatient: (peer) => this.node.patience.remainingMs(peer) > 0,
      onEvent: (event) => {
        this.node.addresses.onEvent(event);
        health.onNetworkEvent(event);
        if (event.type === 'accepted') accepted$.next(event.from);
        if (event.type === 'refused' && event.address) others.onStranger(event.address);
        onEvent?.({ type: 'network', event });
        if (event.type === 'disconnected' && event.cause === 'refused: replaced')
          guard.onReplaced();
      },
    });
  }

  /** Asks for the status. A node that has not joined yet also gets the address of this one. */
  private async find(address: string): Promise<NodeStatus | null> {
    const status = await this.others.statusAt(address);
    const { history } = this.guard;
    if (history !== null && history !== (status?.history ?? history)) return null;
    if (status?.term === 0) await this.guard.start.exchange.announce(address);
    return status;
  }
}

/** Adds to the error of a damaged folder that the node can get its data from the others. */
function withHint(error: unknown, folder: string): unknown {
  if (!(error instanceof StoreError)) return error;
  const { reason, location } = error;
  if (reason !== 'damaged' && reason !== 'missing' && reason !== 'gap') return error;
  const text =
    `data is damaged or missing. If other nodes have it, run "rxraft resync --data ${folder}", ` +
    'and start this node again. Otherwise restore a backup';
  return new StoreError(reason, location, text, { cause: error });
}
