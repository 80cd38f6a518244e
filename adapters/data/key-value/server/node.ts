/** One node of the key-value store: its machine on a node with a disk and a port. */
import type { Observable } from 'rxjs';
import { debounceTime, distinctUntilChanged, filter, map, take, tap } from 'rxjs';
import type { NodeId } from '../../../../lib/index.js';
import type { ArchiveOptions } from '../../archive/options.js';
import type { HostEvent, HostOptions, SecurityOptions } from '../../../node/server/internal.js';
import { createStore } from '../../store/internal.js';
import type { TraceFile, TraceFileOptions } from '../../../trace/file.js';
import { traceFile } from '../../../trace/file.js';
import { hostStore, storeSettingsOf } from './host.js';
import { keyValueMachine } from '../machine.js';

export interface KeyValueNodeOptions
  extends
    SecurityOptions,
    Pick<
      HostOptions,
      'priority' | 'recordValues' | 'maxSnapshotBytesPerSecond' | 'electionTimeoutMs'
    > {
  readonly id: NodeId;
  /** The same on all nodes of a cluster. Null: the name that the folder or a contact has. */
  readonly cluster: string | null;
  /** The data folder. Each node needs its own. */
  readonly folder: string;
  /** `host:port` */
  readonly listen: string;
  /** Where others reach the nodes of a new cluster, this one included, by id. */
  readonly nodes: Readonly<Record<NodeId, string>>;
  /** Members of the cluster that this node joins, as `host:port`. Default: it is a new cluster. */
  readonly contacts?: readonly string[];
  /** Takes a snapshot after this many log entries. Default 10,000. */
  readonly snapshotEvery?: number;
  /** Also takes one with the first write after this time. Default: never. */
  readonly snapshotIntervalMs?: number;
  /**
   * The most bytes that keys and values may take. Further puts are refused, deletes are not.
   * Default: half of the heap. With `onDisk`, a sixth of the disk space that the node can use.
   */
  readonly maxStateBytes?: number;
  /** Keeps the keys in a file in `folder`, not in memory. Default false. */
  readonly onDisk?: boolean;
  /** Keeps every write in a folder, so that any past moment can be read. Default: no archive. */
  readonly archive?: ArchiveOptions | undefined;
  /** Writes each event of the protocol to a file. */
  readonly trace?: Omit<TraceFileOptions, 'onEnded'>;
  /** Records the node in a file, for `rxraft replay` and the lab. */
  readonly record?: Omit<TraceFileOptions, 'onEnded'>;
  /** Web pages that may read and write, by origin, beside those of the nodes. */
  readonly origins?: readonly string[];
  /** Further host names that lead to this node: of proxies and services. */
  readonly hosts?: readonly string[];
}

export type KeyValueEvent =
  | HostEvent
  /** The cluster has removed this node. It stops. */
  | { readonly type: 'removed' }
  | { readonly type: 'warning'; readonly text: string }
  /** The trace can't be written any more. The node goes on. */
  | { readonly type: 'traceEnded'; readonly path: string; readonly cause: string };

/** A removed node still answers the client that removed it, and stays if it is added again. */
const removalDelayMs = 1000;

/**
 * Runs a node until `stop$` emits, which must replay. Resolves when its sockets are closed, its
 * writes are finished and its folder is unlocked. Rejects with a ListenError before it touches the
 * folder, with a StoreError, or with a TraceFileError.
 */
export async function runNode(
  options: KeyValueNodeOptions,
  stop$: Observable<unknown>,
  onEvent: (event: KeyValueEvent) => void,
): Promise<void> {
  const { contacts = [], nodes, snapshotEvery: entries = 10_000 } = options;
  let traceWarning: string | undefined;
  const onEnded = (path: string, cause: string): void => {
    traceWarning = `stopped a trace or recording: can't write ${path} (${cause})`;
    onEvent({ type: 'traceEnded', path, cause });
  };
  const [trace, record] = [options.trace, options.record].map(
    (file) => file && new LazyTraceFile(file, onEnded),
  );
  const store = createStore(storeSettingsOf(options));
  const host = hostStore(
    {
      ...options,
      initialVoters: contacts.length > 0 ? [] : Object.keys(nodes),
      snapshotEvery: { entries, ms: options.snapshotIntervalMs ?? Infinity },
      trace: trace?.write,
      record: record?.write,
      traceWarning: () => traceWarning,
      onEvent: (event) => {
        // A file that can't be written must be noticed before the node says that it listens.
        if (event.type === 'listening') for (const file of [trace, record]) file?.open();
        onEvent(event);
      },
    },
    store,
    keyValueMachine(store, (text) => onEvent({ type: 'warning', text })),
  );
  const { node } = host;
  const stop = (): void => node.stop();
  const watch = stop$.subscribe(stop);
  watch.add(
    node.tracker.status$
      .pipe(
        map(({ isRemoved }) => isRemoved),
        distinctUntilChanged(),
        debounceTime(removalDelayMs),
        filter(Boolean),
        take(1),
        tap(() => onEvent({ type: 'removed' })),
      )
      .subscribe({ next: stop, error: () => undefined }),
  );
  try {
    await host.ended;
  } finally {
    watch.unsubscribe();
    for (const file of [trace, record]) file?.close();
  }
}

/**
 * Opens the file only after the node has its port, so that a second process with the same options
 * does not write to it.
 */
class LazyTraceFile {
  private file: TraceFile | null = null;

  constructor(
    private readonly options: Omit<TraceFileOptions, 'onEnded'>,
    private readonly onEnded: (path: string, cause: string) => void,
  ) {}

  readonly write = (line: string): void => this.open().write(line);

  open(): TraceFile {
    const { path } = this.options;
    return (this.file ??= traceFile({
      ...this.options,
      onEnded: ({ message: cause }) => this.onEnded(path, cause),
    }));
  }

  close(): void {
    this.file?.close();
  }
}
