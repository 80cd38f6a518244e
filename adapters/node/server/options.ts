/** The options of a node with a folder and a port. */
import type { NodeId } from '../../../lib/index.js';
import type { Pieces } from '../replica/machine.js';
import type { NodeOptions } from '../replica/options.js';
import type { ProcedureFigures } from '../replica/procedure-figures.js';
import type { NodeAnswer, NodeRequest } from '../replica/protocol.js';
import type { ReplicaNode } from '../replica/replica-node.js';
import type { Identity } from '../rpc/identity.js';
import type { Failure } from '../rpc/protocol.js';
import type { AppRequest, PageAnswer, PageRequest } from './dashboard/requests.js';
import type { HostEvent } from './events.js';
import type { OnRequest, Route } from './http.js';
import type { DiskStore } from '../../storage/disk/disk-store.js';
import type { DiskSpace } from './monitoring/disk-space.js';
import type { Meter } from './monitoring/open-telemetry.js';
import type { AuditLabels } from './security/audit.js';
import type { Authorize } from './security/rights.js';
import type { SecurityOptions } from './security/security.js';

/** Answers a request with the rights of a client. Never rejects. */
export interface RequestHandler {
  answer(request: NodeRequest, who: Identity): Promise<NodeAnswer | Failure>;
}

/** What the routes of a machine use of its node. */
export interface RouteHost extends RequestHandler {
  readonly node: ReplicaNode;
  /** Null: the request is no stream, or the client lacks the rights. Then `answer` refuses it. */
  watch(request: NodeRequest, who: Identity, signal: AbortSignal): AsyncIterable<NodeAnswer> | null;
}

export interface HostOptions
  extends
    Pick<NodeOptions, 'id' | 'snapshotEvery' | 'limits' | 'timeoutMs' | 'priority'>,
    Pick<NodeOptions, 'trace' | 'record' | 'recordValues' | 'archiver' | 'electionTimeoutMs'>,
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
  /**
   * Checks reads by a rule that depends on the data, so it runs again before each answer, also of a
   * stream. It must not throw.
   */
  readonly withhold?: Authorize | undefined;
  /** Names requests in the audit log. Default: by their type. */
  readonly describe?: AuditLabels | undefined;
  /** HTTP paths of the machine. */
  readonly routes?: ((host: RouteHost) => readonly Route[]) | undefined;
  /** Changes the snapshot with which a recovered cluster begins. Default: it stays as it is. */
  readonly onRecovered?: (pieces: Pieces) => Pieces;
  /** Runs with the lock of the folder, before the state is loaded. A rejection ends the node. */
  readonly onOpened?: (store: Pick<DiskStore<unknown>, 'recovered' | 'snapshots'>) => Promise<void>;
  /** Gets each measurement of the disk. It must not reject. */
  readonly onDiskSpace?: (space: DiskSpace) => Promise<void>;
  /** Says why a trace or recording has ended. */
  readonly traceWarning?: () => string | undefined;
  /** Answers the put, get and list requests of the dashboard. */
  readonly onPageRequest?:
    | ((request: PageRequest, node: RequestHandler, who: Identity) => Promise<PageAnswer>)
    | undefined;
  /** Answers those about tables and timers. With it, the dashboard is that of an app. */
  readonly onAppRequest?: ((request: AppRequest, who: Identity) => Promise<PageAnswer>) | undefined;
  /** What an app has measured of its code. */
  readonly procedures?: (() => readonly ProcedureFigures[]) | undefined;
  /** Handles HTTP requests for all other paths. */
  readonly onRequest?: OnRequest | undefined;
  /** The limit for sending a snapshot to another node. Default 64 MiB per second. */
  readonly maxSnapshotBytesPerSecond?: number;
  /** Gets the metrics of this node. */
  readonly meter?: Meter | undefined;
  readonly onEvent?: (event: HostEvent) => void;
}
