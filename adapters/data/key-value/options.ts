/** The options of a store or an app in a user's program. */
import { ConfigError } from '../../../lib/index.js';
import type { ArchiveOptions } from '../archive/options.js';
import type { NodeOptions } from '../../node/replica/internal.js';
import type { HostOptions, ProgramOptions } from '../../node/server/internal.js';

type OfReducer =
  | ('reducer' | 'initialState' | 'version' | 'previous' | 'migrate' | 'allowReplayDifferences')
  | ('codecs' | 'authorize' | 'auditName' | 'shrinksState');

/** Those of `replica()` for nodes and certificates. The default `cluster` is `rxraft`. */
export interface StoreNodeOptions extends ProgramOptions {
  /**
   * The limit of all keys and values. Default: half of the limit of the heap. With `onDisk`, a
   * sixth of the disk space that the node can use.
   */
  readonly maxStateBytes?: number;
  /** Keeps the records in a file in `folder`, not in memory. Default false. */
  readonly onDisk?: boolean;
  /** Keeps every write in a folder, so that any past moment can be read. Default: no archive. */
  readonly archive?: ArchiveOptions | undefined;
}

type Inner = keyof HostOptions | keyof NodeOptions | 'store' | 'network';
type Foreign = Exclude<OfReducer | Inner, keyof StoreNodeOptions>;

const ofReducer = 'only replica() has this option: remove it';
const internal = 'there is no such option: remove it';

/** The type requires an entry for each option that the inner layers gain. */
const refusals: Record<Foreign | 'addresses', string> = {
  authorize: 'only replica() has this option: give clients roles and prefixes of keys instead',
  reducer: ofReducer,
  initialState: ofReducer,
  version: ofReducer,
  previous: ofReducer,
  migrate: ofReducer,
  allowReplayDifferences: ofReducer,
  codecs: ofReducer,
  auditName: ofReducer,
  shrinksState: ofReducer,
  contacts: internal,
  describe: internal,
  routes: internal,
  onPageRequest: internal,
  machine: internal,
  archiver: 'the option is called archive',
  store: internal,
  network: internal,
  clock: internal,
  scheduler: internal,
  connect: internal,
  identity: internal,
  isDown: internal,
  steering: internal,
  addresses: internal,
  onAppRequest: internal,
  withhold: internal,
  procedures: internal,
  traceWarning: internal,
  onOpened: internal,
  onRecovered: internal,
  onDiskSpace: internal,
  followAfterHandOverMs: internal,
};

/** Throws a ConfigError for an option that would replace a part of the node, or be ignored. */
export function refuseForeignOptions(options: object): void {
  for (const [name, text] of Object.entries(refusals)) {
    if (Reflect.get(options, name) !== undefined) throw new ConfigError(name, text);
  }
}
