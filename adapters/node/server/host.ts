/**
 * Runs a node with its log in a folder, and one HTTP server for peers, clients, the dashboard and
 * health checks.
 */
import type { IncomingMessage, Server } from 'node:http';
import type { Observable } from 'rxjs';
import { first, interval, merge, mergeMap, Subject, switchMap, take } from 'rxjs';
import { ConfigError } from '../../../lib/index.js';
import type { NodeId } from '../../../lib/index.js';
import { trusted } from '../../codec/internal.js';
import { initialVotersOf, maxNameLength } from '../../network/internal.js';
import { defaultWaitsMs } from '../../network/websocket/internal.js';
import { acceptPeers, websocketNetwork } from '../../network/websocket/websocket-network.js';
import type { AddressBook } from '../replica/duties/address-book.js';
import { nameHistory } from '../replica/duties/history-naming.js';
import { MemberLimits } from '../replica/duties/member-limits.js';
import { clientExtensions } from '../replica/extensions.js';
import { largeData } from '../replica/large-data.js';
import type { Machine } from '../replica/machine.js';
import { OlderMembers } from '../replica/older-members.js';
import type { StartedNode } from '../replica/replica-node.js';
import { mayHaveAddresses } from '../replica/requests/command-log.js';
import type { Devices, NodeIdentity } from '../replica/options.js';
import { ReplicaNode } from '../replica/replica-node.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from '../replica/protocol.js';
import { Guard } from '../replica/start/guard.js';
import { archiveDuty } from '../replica/state/committed-log.js';
import { checkedSnapshots, savedHead } from '../replica/state/snapshots.js';
import { timingOf } from '../replica/timing.js';
import type { Batch } from '../replica/operators/unloading.js';
import { placeholderOf } from '../replica/operators/unloading.js';
import type { OnAnswer } from '../rpc/forwarding.js';
import type { Identity } from '../rpc/identity.js';
import { peerConnectTimeoutMs } from './node-connection.js';
import type { Failure } from '../rpc/protocol.js';
import type { DiskStore, SnapshotFile } from '../../storage/disk/disk-store.js';
import { diskStore, StoreError } from '../../storage/disk/disk-store.js';
import { storeErrorOf } from '../../storage/disk/internal.js';
import { addressBookOf } from './addresses.js';
import { batchCodec } from './batch-codec.js';
import { DashboardFeed } from './dashboard/feed.js';
import { findCluster } from './join.js';
import { listen, parseAddress } from './listen.js';
import type { DiskSpace } from './monitoring/disk-space.js';
import { diskSpace$, diskWarning } from './monitoring/disk-space.js';
import { NodeMetrics } from './monitoring/metrics.js';
import { PeerActivity } from './monitoring/peer-activity.js';
import { Security } from './security/security.js';
import type { HostOptions } from './options.js';
import { OtherNodes } from './other-nodes.js';
import { servePort } from './port.js';
import { completeRecovery } from './recovery.js';
import { SlowReads } from './slow-reads.js';
import type { Duty } from '../replica/duties/duty.js';
import { observedBy, onEach } from '../replica/duties/duty.js';
import type { StatusReport } from '../replica/status-report.js';
import { reportOf } from '../replica/status-report.js';
import type { Warnings } from './notices.js';
import { Notices, withCause } from './notices.js';

type Bytes = Uint8Array;

/**
 * How long a stopping leader forwards requests after the transfer. Without this delay, a request
 * would wait for the election, and then for a new connection of its client.
 */
const followAfterHandOverMs = 150;

const redialMs = 2000;

export class HostedNode implements StartedNode {
  readonly node: ReplicaNode;
  readonly security: Security;
  readonly metrics: NodeMetrics;
  readonly others: OtherNodes;
  /** The frames for the dashboard. They begin when the node takes part. */
  readonly frame$: Observable<string>;
  readonly ended: Promise<void>;
  private readonly addresses: AddressBook;
  private readonly activity: PeerActivity;
  private disk: DiskSpace | undefined;
  private readonly notices: Notices;
  private readonly slowReads: SlowReads;
  private readonly guard: Guard<SnapshotFile>;
  private readonly olderMembers: OlderMembers;
  /** Run in this order when the node has ended. */
  private readonly cleanups: (() => Promise<void> | void)[] = [() => this.security.close()];
  private hasReportedListening = false;

  /** Starts the node. Throws a ConfigError. */
  constructor(
    private readonly options: HostOptions,
    private readonly machine: Machine,
  ) {
    const { id, nodes, initialVoters, onEvent } = options;
    const address = nodes[id] ?? options.listen;
    if ((options.cluster?.length ?? 0) > maxNameLength) {
      throw new ConfigError('cluster', `give a name of at most ${maxNameLength} characters`);
    }
    // Throws a ConfigError before `Security` opens the audit log.
    timingOf(options);
    this.security = new Security(options, {
      id,
      port: parseAddress(options.listen).port,
      authorize: options.authorize,
      describe: options.describe,
      onEvent: (event) => onEvent?.(event),
    });
    const notices = (this.notices = new Notices((event) => onEvent?.(event)));
    const contacts = new Set(options.contacts);
    const addresses = (this.addresses = addressBookOf(() => this.node, {
      id,
      nodes,
      contacts,
      askStatus: (each) => this.find(each),
      onUnreachable: (peer) => onEvent?.({ type: 'peerUnreachable', ...peer }),
    }));
    const node = (this.node = new ReplicaNode(
      {
        ...options,
        machine,
        followAfterHandOverMs,
        connect: (each) => this.others.connect(each),
        identity: () => this.identity(address),
        onRequest: (request, count) => this.metrics.measure(request, count),
      },
      {
        ...clientExtensions,
        largeData,
        addresses,
        MemberLimits,
        nameHistory,
        archiveDuty,
        resyncAdvice: resyncAdvice(options.folder),
      },
    ));
    const { tls } = this.security;
    const others = (this.others = new OtherNodes(options, tls, node, addresses, contacts));
    this.activity = new PeerActivity({ scaled: node.timing.scaled, now: () => performance.now() });
    const report = (): StatusReport => node.inspect(reportOf);
    const { procedures } = options;
    const feed = new DashboardFeed({
      report,
      procedures,
      isApp: options.onAppRequest !== undefined,
    });
    const metrics = (this.metrics = new NodeMetrics({
      known: report,
      procedures,
      resources: () => ({
        warnings: this.warnings,
        budget: machine.status().budget,
        disk: this.disk,
        tls: this.security.tls,
      }),
      onAnswered: (elapsedMs, isFailed) => feed.onAnswered(elapsedMs, isFailed),
      meter: options.meter,
    }));
    this.frame$ = this.node.tracker.config$.pipe(
      first(() => report().log !== null),
      switchMap(() => feed.frame$),
    );
    this.slowReads = new SlowReads(() => this.stopLeading(), this.node.scheduler);
    const olderMembers = (this.olderMembers = new OlderMembers({
      tracker: node.tracker,
      askStatus: (each) => others.statusAt(others.addressOf(each) ?? ''),
      onRefused: (each) => onEvent?.({ type: 'olderMember', id: each }),
    }));
    this.guard = new Guard(this.node, {
      id,
      address,
      olderMembers,
      initialVoters: (recovered) => initialVotersOf({ ...recovered, initialVoters }) ?? [],
      listed: Object.keys(nodes),
      openStore: () => this.openStore(),
      others: () => others.all(),
      addressOf: (each) => others.addressOf(each),
      findNodes: () => addresses.refresh(true),
      onFound: (found) => others.onFound(found.id, found.address),
      ask: (each, request, timeoutMs) => others.ask(each, request, timeoutMs),
      onEvent: (event) => notices.onDiskEvent(event),
    });
    const duties: Duty<SnapshotFile>[] = [
      observedBy(metrics),
      observedBy<SnapshotFile>(feed),
      observedBy<SnapshotFile>(this.activity),
      this.guard.watch,
      this.guard.endIfSuperseded,
      (view) => olderMembers.duty(view),
      (view) => notices.reportEvents(view),
      () =>
        onEach(diskSpace$(options.folder), (space) => {
          this.disk = space;
          void options.onDiskSpace?.(space);
        }),
    ];
    this.ended = this.run(duties);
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
    const refusal = security.refuse(who, request, isForwarded) ?? this.withheld(who, request);
    const { type } = request;
    const begin = isForwarded || refusal !== null ? null : metrics.startRequest(type);
    const finish: OnAnswer<NodeAnswer> = (given) => {
      const answer = refusal ?? this.withheld(who, request) ?? given;
      if (begin !== null) metrics.onAnswer(type, begin, answer);
      if (!isForwarded) security.record(who, request, answer);
      onAnswer(withCause(answer, this.node.tracker));
    };
    if (refusal !== null) {
      metrics.onRefused('forbidden');
      finish(refusal);
    } else if (request.type === 'start') finish(guard.start.exchange.answer(request));
    else this.node.requests.answer(request, isForwarded, finish, who);
  }

  watch(
    request: NodeRequest,
    who: Identity,
    signal: AbortSignal,
  ): AsyncIterable<NodeAnswer> | null {
    const answers = this.node.watch(request, signal);
    if (answers === null || this.security.refuse(who, request) !== null) return null;
    if (this.withheld(who, request) !== null) return null;
    this.security.record(who, request, null);
    return this.options.withhold ? this.untilWithheld(answers, who, request) : answers;
  }

  private withheld(who: Identity, request: NodeRequest): Failure | null {
    const text = this.options.withhold?.(who, request) ?? null;
    return text === null ? null : { type: 'refused', reason: 'forbidden', text };
  }

  /** The error ends the stream. A client that connects again then gets the refusal. */
  private async *untilWithheld(
    answers: AsyncIterable<NodeAnswer>,
    who: Identity,
    request: NodeRequest,
  ): AsyncGenerator<NodeAnswer> {
    for await (const answer of answers) {
      const refusal = this.withheld(who, request);
      if (refusal !== null) {
        this.security.record(who, request, refusal);
        throw new Error(refusal.text);
      }
      yield answer;
    }
  }

  private async run(duties: readonly Duty<SnapshotFile>[]): Promise<void> {
    try {
      await this.node.start(() => this.open(duties));
    } catch (error) {
      throw withHint(error, this.options.folder);
    } finally {
      for (const cleanup of this.cleanups) await cleanup();
    }
  }

  /** Opens the port first: a node whose port is taken must not touch the folder. */
  private async open(duties: readonly Duty<SnapshotFile>[]): Promise<Devices<SnapshotFile> | null> {
    const { folder, listen: address, contacts = [], onEvent } = this.options;
    const { tls } = this.security;
    const server = await listen(address, tls?.serverOptions());
    this.cleanups.push(servePort(server, this, this.options));
    const cluster =
      this.options.cluster ??
      (await findCluster({
        folder,
        contacts,
        stop$: this.node.stop$,
        tls: tls?.dial(),
        timeoutMs: this.node.timing.scaled(peerConnectTimeoutMs),
        onNoAnswer: () => onEvent?.({ type: 'contactsUnreachable', contacts }),
      }));
    if (cluster === null) return null;
    this.others.cluster = cluster;
    // The start rules return the last store of `openStore`.
    const store = (await this.guard.start.open()) as DiskStore<Batch> | null;
    if (store === null) return null;
    const { recovered } = store;
    // Release the recovered entries after the first apply: the core has them by then.
    const applied$ = this.node.tracker.applied$.pipe(take(1));
    applied$.subscribe(() => Object.assign(recovered, { entries: null }));
    return {
      store,
      network: (action$) => this.olderMembers.around(this.network(server, store))(action$),
      duties: [(view) => this.addresses.duty(view, recovered.entries), ...duties],
    };
  }

  private async openStore(): Promise<DiskStore<Batch>> {
    const { id, folder, listen: address, initialVoters, addressOf, trace, onEvent } = this.options;
    const { cluster } = this.others;
    const commands = trusted<Batch>({
      encode: (batch) => batch as Bytes,
      // Keep the batches that may contain addresses: the node reads them at its start.
      decode: (batch) =>
        mayHaveAddresses(batch) ? new Uint8Array(batch) : placeholderOf(batch, !!trace),
    });
    await completeRecovery({ folder, cluster, id }, this.machine, this.options.onRecovered);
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
    await this.options.onOpened?.(store).catch(async (error: unknown) => {
      await store.close();
      throw storeErrorOf(folder, error);
    });
    this.addresses.readLog(recovered.entries, (await savedHead(store)).addresses);
    if (!this.hasReportedListening) onEvent?.({ type: 'listening', address });
    this.hasReportedListening = true;
    return { ...store, reader: this.slowReads.ofLog(store.reader) };
  }

  private stopLeading(): void {
    if (this.node.tracker.current.role !== 'leader') return;
    void this.node.answer({ type: 'transfer', to: null }, true);
  }

  private get warnings(): Warnings {
    const limitNotice = this.node.inspect((_, running) => running?.limits?.notice);
    const notices = [this.machine.status().notice, limitNotice, this.olderMembers.notice];
    return {
      application: notices.filter(Boolean).join('; ') || undefined,
      ...this.security.warnings,
      disk: this.disk && diskWarning(this.disk, this.metrics.snapshotBytes),
      trace: this.options.traceWarning?.(),
      archive: this.options.archiver?.notice,
    };
  }

  private identity(address: string): NodeIdentity {
    const notice = this.notices.current(this.node.tracker, this.warnings);
    const { pausedPart: paused, writeMs } = this.metrics;
    const { history } = this.guard;
    const { cluster } = this.others;
    const archive = this.options.archiver?.status();
    return {
      address,
      pid: process.pid,
      cluster,
      notice,
      paused,
      writeMs,
      ...this.activity.report(this.node.tracker.health?.unreachable ?? []),
      ...(history && { history }),
      ...(archive && { archive }),
    };
  }

  private network(server: Server, store: DiskStore<Batch>): Devices<SnapshotFile>['network'] {
    const { id, maxSnapshotBytesPerSecond, onEvent } = this.options;
    const { others, guard } = this;
    const snapshots = this.slowReads.ofSnapshots(store.snapshots);
    const initialVoters = initialVotersOf({
      ...store.recovered,
      initialVoters: this.options.initialVoters,
    });
    const isPeer = (request: IncomingMessage): boolean =>
      this.security.identify(request)?.role === 'node';
    // Followers connect to each other too, so that a transfer of the leadership is fast.
    const voter$ = this.node.tracker.config$.pipe(mergeMap(({ config }) => config.voters));
    // An idle link is not dialled again, so the status would not show that a partition has ended.
    const { health } = this.node.tracker;
    const unreachable$ = interval(redialMs, this.node.scheduler).pipe(
      mergeMap(() => health?.unreachable ?? []),
    );
    const accepted$ = new Subject<NodeId>();
    const { scaled } = this.node.timing;
    return websocketNetwork<Bytes, SnapshotFile>({
      cluster: others.cluster,
      id,
      initialVoters,
      tls: this.security.tls,
      ...(maxSnapshotBytesPerSecond !== undefined && { maxSnapshotBytesPerSecond }),
      // Only the disk limits a state in a file.
      ...(this.machine.file && { maxSnapshotBytes: Number.MAX_SAFE_INTEGER }),
      sockets: acceptPeers(server, { isPeer }),
      connect$: merge(voter$, accepted$, unreachable$),
      address: this.addresses.own,
      peers: (peer) => others.addressOf(peer),
      commands: batchCodec,
      snapshots: checkedSnapshots(snapshots, ({ notes }) => guard.log.onSnapshot(notes)),
      lineage: this.olderMembers.handshake(guard),
      pingMs: scaled(defaultWaitsMs.ping),
      handshakeTimeoutMs: scaled(defaultWaitsMs.handshake),
      stallTimeoutMs: scaled(defaultWaitsMs.stall),
      isPatient: (peer) => this.node.patienceMs(peer) > 0,
      onEvent: (event) => {
        this.addresses.onEvent(event);
        health?.onNetworkEvent(event);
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

function resyncAdvice(folder: string): string {
  return `run "rxraft resync --data ${folder}", and start this node again`;
}

/** Replaces the advice of a store, which is for its direct users, with that for this node. */
function withHint(error: unknown, folder: string): unknown {
  if (!(error instanceof StoreError)) return error;
  const { reason, location } = error;
  if (reason === 'version' && error.message.includes('is an encoded state')) {
    const text =
      'it has the data of a customReplica or a loop: use another folder. To seed one for this ' +
      'node, open it with diskStore({ folder, cluster, id, commands: byteCodec })';
    return new StoreError(reason, location, text, { cause: error });
  }
  if (reason !== 'damaged' && reason !== 'missing' && reason !== 'gap') return error;
  const text =
    `data is damaged or missing. If other nodes have it, ${resyncAdvice(folder)}. ` +
    'Otherwise restore a backup';
  return new StoreError(reason, location, text, { cause: error });
}
