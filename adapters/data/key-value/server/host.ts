/** The store on a node with a disk and a port. */
import { readdir } from 'node:fs/promises';
import { getHeapStatistics } from 'node:v8';
import { ConfigError } from '../../../../lib/index.js';
import { Archiver } from '../../archive/archiver.js';
import { archiveSettings } from '../../archive/options.js';
import type { Machine } from '../../../node/replica/internal.js';
import type { Identity } from '../../../node/rpc/internal.js';
import { diskSpaceOf, HostedNode } from '../../../node/server/internal.js';
import type {
  HostOptions,
  RequestHandler,
  Route,
  RouteHost,
} from '../../../node/server/internal.js';
import { isRecordsFile, removeRecordsFile, sqliteFile } from '../../../storage/disk/internal.js';
import type { OpenPageFile } from '../../../storage/internal.js';
import type { Store } from '../../store/internal.js';
import { askStore } from '../ask.js';
import { answerPage } from './dashboard.js';
import { followDisk } from './disk-budget.js';
import { storeRoutes } from './http/routes.js';
import type { StoreNodeOptions } from '../options.js';
import type { Answer, Request } from '../protocol.js';
import { toNodeRequest } from '../protocol.js';
import { auditLabels, refuseKeys } from '../rights.js';

type StoreHostOptions = HostOptions & Pick<StoreNodeOptions, 'maxStateBytes' | 'archive'>;
type Hooks = Pick<HostOptions, 'onOpened' | 'onDiskSpace'>;

/** Lower values save disk space and shorten a restart, but reduce the throughput. */
export const snapshotAfter = { entries: 10_000, bytes: 128 << 20, commands: 500_000 };

/** The memory of a busy process with an empty store, without the files that it maps. */
const processBytes = 64 << 20;
/** The peak of memory for each byte of the state, with overwrites and snapshots. */
const memoryPerByte = 1.4;

/** V8's heap limit is at least 256 MiB, also in a smaller container. */
function defaultStateBytes(): number {
  const memory = (process as Partial<NodeJS.Process>).constrainedMemory?.() ?? 0;
  const free = memory > 0 ? Math.max(memory - processBytes, memory / 8) : Infinity;
  return Math.min(getHeapStatistics().heap_size_limit / 2, free / memoryPerByte);
}

/** Adds the defaults. Throws a ConfigError. */
export function storeSettingsOf(options: {
  readonly folder: string;
  readonly onDisk?: boolean | undefined;
  readonly maxStateBytes?: number;
  readonly onWarning?: ((text: string) => void) | undefined;
}): { maxStateBytes: number; warn: (text: string) => void; openFile: OpenPageFile | undefined } {
  if (options.onDisk !== undefined && typeof options.onDisk !== 'boolean') {
    throw new ConfigError('onDisk', 'give true or false');
  }
  const openFile = options.onDisk ? sqliteFile(options.folder) : undefined;
  const { maxStateBytes = openFile ? Infinity : defaultStateBytes() } = options;
  if (!(maxStateBytes > 0)) throw new ConfigError('maxStateBytes', 'give a number above 0');
  const warn = options.onWarning ?? ((text: string) => console.warn(`rxraft: ${text}`));
  return { maxStateBytes, warn, openFile };
}

/**
 * Starts a node whose machine holds this store. `onPageRequest`, `authorize` and `describe` replace
 * those of the store. Throws a ConfigError.
 */
export function hostStore(options: StoreHostOptions, store: Store, machine: Machine): HostedNode {
  return new HostedNode(
    {
      ...options,
      ...(store.file ? diskHooks(options, store) : memoryHooks(options, store, machine)),
      archiver: archiverOf(options, machine),
      snapshotEvery: { ...snapshotAfter, ...options.snapshotEvery },
      authorize: options.authorize ?? refuseKeys,
      describe: options.describe ?? auditLabels,
      routes: (host) => [...routesOf(host, store), ...(options.routes?.(host) ?? [])],
      onPageRequest:
        options.onPageRequest ??
        ((request, node, who) => answerPage(request, askAs(who, node, store), who)),
    },
    machine,
  );
}

function archiverOf(
  { archive, folder, id }: StoreHostOptions,
  machine: Machine,
): Archiver | undefined {
  if (archive === undefined) return undefined;
  return new Archiver(archiveSettings(archive, folder), (text) => machine.warn(`${id} ${text}`));
}

/** Sets the default limit before the first write, and after each measurement. */
function diskHooks({ folder, maxStateBytes }: StoreHostOptions, store: Store): Hooks {
  if (maxStateBytes !== undefined) return {};
  const onDiskSpace = followDisk(store.own, folder);
  return {
    onDiskSpace,
    onOpened: async () => {
      const space = await diskSpaceOf(folder);
      if (space !== null) await onDiskSpace(space);
    },
  };
}

function memoryHooks({ id, folder }: HostOptions, store: Store, machine: Machine): Hooks {
  return {
    onOpened: async ({ recovered: { snapshot }, snapshots }) => {
      // The process may run out of memory before its status can warn.
      if ((snapshot?.data.bytes ?? 0) > store.maxBytes) {
        machine.warn(`${id} loads more data into memory than its limit: ${store.remedy}`);
      }
      if (!(await readdir(folder)).some(isRecordsFile)) return;
      // Beside a damaged snapshot, the file may be the only copy.
      const pieces = snapshot && snapshots.read(snapshot.data)[Symbol.asyncIterator]();
      while ((await pieces?.next())?.done === false);
      await removeRecordsFile(folder);
    },
  };
}

function askAs(
  who: Identity,
  node: RequestHandler,
  store: Store,
): (request: Request) => Promise<Answer> {
  return (request) =>
    askStore(
      { ask: (asked) => node.answer(asked, who), hasTransactions: store.hasTransactions },
      request,
    );
}

function routesOf(host: RouteHost, store: Store): readonly Route[] {
  const { node } = host;
  const limited: RequestHandler = {
    answer: (request, who) => {
      const text = 'command' in request ? node.admission.validate(request.command) : null;
      if (text === null) return host.answer(request, who);
      return Promise.resolve({ type: 'refused', reason: 'tooLarge', text });
    },
  };
  return storeRoutes((who) => ({
    history: () => node.tracker.history$.value,
    hasTransactions: store.hasTransactions,
    ask: askAs(who, limited, store),
    watch: (request, signal) => host.watch(toNodeRequest(request), who, signal),
  }));
}
