/** Starts a new cluster from a backup, or from the store of a node that has lost its majority. */
import { defer, EMPTY, lastValueFrom, of } from 'rxjs';
import type { StorageAction } from '../../lib/action.js';
import type { ClusterConfig } from '../../lib/cluster-config.js';
import { clusterOf, validateConfig } from '../../lib/cluster-config.js';
import { clusterIdOf, firstSeededTerm, seededTerms } from '../../lib/cluster-id.js';
import { ConfigError } from '../../lib/config.js';
import type { LogEntries } from '../../lib/entries.js';
import { emptyEntries, lastPosition } from '../../lib/entries.js';
import type { LogPosition, NodeId, Term } from '../../lib/position.js';
import { isSafePosition, origin } from '../../lib/position.js';
import type { Snapshot } from '../../lib/snapshot.js';
import { fingerprintOf } from '../codec/fingerprint.js';
import { immutableIn } from '../codec/immutable.js';
import { isReplicaBackup, unpackBackup } from '../codec/replica-backup.js';
import { lastSeededTerm, shownPosition } from '../codec/shown-position.js';
import { inlineSnapshots, isSnapshotFile, writeSnapshot } from '../codec/snapshot-store.js';
import { offerSealOf, seal } from '../codec/state-codec.js';
import { errorMessage } from '../errors.js';
import type { DiskStore } from './disk/disk-store.js';
import type { Store } from './store.js';
import { StoreError } from './store.js';

/** Cursors are 4096 times an index, and must stay safe integers. */
const maxIndex = 2e12;

const location = 'seedStore';

type Backup<S> = Pick<Snapshot<S>, 'position' | 'data'>;

/** A store whose snapshots are files takes any state. */
type BackupData<S> = [S] extends [{ readonly digest: string; readonly pieces: number }]
  ? unknown
  : S;

/** A `diskStore` has more than the contract. */
type AnyStore<C, S> = Store<C, S> & Partial<Pick<DiskStore<C, S>, 'snapshots' | 'isOfReplica'>>;

interface Seed<C, S> {
  readonly term: Term;
  readonly snapshot: Backup<S> | null;
  readonly entries: LogEntries<C>;
}

/**
 * Writes the data of an old cluster into an empty store, for a new cluster of these `voters`. Seed
 * the store of each voter from the same source. The voters and the source give the cluster its id,
 * so a node with another seed, with none, or of the old cluster ends with a ConfigError when it
 * meets the new one. The new cluster begins when all its voters run. Stop all old nodes first: a
 * majority of them would go on by itself.
 *
 * The source is one of these:
 * - What `backup()` of a `replica` or a `customReplica` has returned. For a new `customReplica`,
 *   seed the store that it will get. For a new `replica`, seed its folder as
 *   `diskStore({ folder, cluster, id, commands: byteCodec })`, with the `cluster` that it will get.
 * - A backup of a `loop`: the `appliedPosition` of its state machine, and as `data` its `state` of
 *   the same moment. `stateCodec` converts that state to bytes and back. If the state machine has a
 *   `save` of your own, `data` must be what that returns, because `load` gets it. With
 *   `saveAndLoad`, it is the state itself.
 * - After a lost majority, the newly opened store of the node whose last entry has the highest
 *   term, and then the highest index. All its entries are kept, because the lost nodes may have
 *   committed them. Its content stays unchanged. Close it when all voters are seeded. It may be
 *   of a `customReplica` too. For the folder of a `replica()`, use `rxraft recover` instead.
 *
 * The log keeps its positions, and the term rises by 2^20 or more. Each configuration becomes
 * `voters`, and a seeded node ignores `initialVoters`. For new commands, the `at.index` that the
 * reducer and `applied$` see skips a billion, so cursors and fencing numbers exceed those of the
 * old cluster. Two successors of one cluster share theirs, so seed a second attempt from the first.
 *
 * It makes one write, so a crash leaves the store empty or complete. Then it closes the store. Open
 * it again to run the node: on the used one, `loop` ends with a StoreError 'locked'.
 *
 *     storage action      p------        p: persist, with the snapshot, the log and the term
 *     storage input       ---d---        d: persisted
 *     seedStore(…)        -----(r|)      r: resolves, when the store is closed
 *
 * Rejects with a ConfigError for an invalid source or invalid voters. Rejects with a StoreError
 * 'foreign' if the store has data, 'missing' if the survivor has none, 'locked' if a node has run
 * on either since it was opened, and 'failed' if the write fails. Close both stores then.
 *
 * @example
 * ```ts
 * import { valueCodec } from 'rxraft/codec';
 * import { seedStore } from 'rxraft/storage';
 * import { diskStore } from 'rxraft/storage/disk';
 *
 * const codecs = { commands: valueCodec<readonly number[]>(), snapshots: valueCodec<number>() };
 * const survivor = await diskStore({ ...codecs, folder: 'old/a', cluster: 'old', node: 'a' });
 * const voters = ['a', 'b', 'c'];
 * for (const node of voters) {
 *   const store = await diskStore({ ...codecs, folder: `new/${node}`, cluster: 'new', node });
 *   await seedStore(store, survivor, voters); // or a backup: { position, data }
 * }
 * await survivor.close();
 * ```
 */
export async function seedStore<C, S>(
  store: Store<C, S>,
  source: Store<C, S> | { readonly position: LogPosition; readonly data: BackupData<S> },
  voters: readonly NodeId[],
): Promise<void> {
  const config = configOf(voters);
  requireEmpty(store, source);
  const given = source as Store<C, S> | Backup<S>;
  const seed = isStore(given)
    ? await seedOfSurvivor(given, store)
    : await seedOfBackup(given, store);
  const { snapshot, entries } = seed;
  const clusterId = clusterIdOf(config.voters, digestOf(seed));
  await write(store, {
    type: 'persist',
    sequence: 1,
    hardState: { currentTerm: firstTermOf(seed), votedFor: null, clusterId },
    snapshot: snapshot && { position: snapshot.position, config, data: snapshot.data },
    // Also if they are empty: a store that skips the snapshot must then refuse the whole write.
    entries: { ...entries, configs: entries.configs.map(({ index }) => ({ index, config })) },
  });
  await store.close();
}

/** Throws a ConfigError if the cursors of the new cluster could not exceed those of the source. */
function firstTermOf<C, S>({ term: last, entries }: Seed<C, S>): Term {
  const term = Math.max(last + seededTerms, firstSeededTerm);
  const { index } = shownPosition({ term, index: lastPosition(entries).index });
  if (term + seededTerms <= lastSeededTerm && index <= maxIndex) return term;
  const hint =
    'the term or the index of the source leaves no room for higher cursors, as after a restore ' +
    'from the command line. Seed from { ...backup, position: { term: 1, index: 1 } }, and ' +
    'discard all cursors and fencing numbers of the old cluster';
  throw new ConfigError('position', hint);
}

/**
 * The same on each machine. It leaves out the configurations, which the new cluster replaces, and
 * the fields of class instances, which may differ between machines.
 */
function digestOf<C, S>({ term, snapshot, entries }: Seed<C, S>): string {
  const data = isSnapshotFile(snapshot?.data) ? snapshot.data.digest : snapshot?.data;
  // A part that can't be traversed must not hide the others.
  const parts = [term, { ...entries, configs: null, commands: null }, entries.commands, data];
  return parts.map((part) => fingerprintOf(part)).join();
}

/** Sorted as `initialVoters` are, so that all voters get the same log. */
function configOf(voters: unknown): ClusterConfig {
  if (!Array.isArray(voters)) throw new ConfigError('voters', "give a list, such as ['a', 'b']");
  const fault = validateConfig(clusterOf(voters as NodeId[]));
  if (fault !== null) throw new ConfigError('voters', fault);
  return clusterOf([...(voters as NodeId[])].sort());
}

function isStore<C, S>(value: Store<C, S> | Backup<S>): value is Store<C, S> {
  const { recovered, storage } = Object(value) as Partial<Store<C, S>>;
  return typeof storage === 'function' && typeof recovered === 'object';
}

function requireEmpty<C, S>(store: Store<C, S>, source: unknown): void {
  if (!isStore(store)) throw new ConfigError('store', 'give an open store: await its opening');
  if (store === source) {
    throw new ConfigError('source', 'it is the store to be seeded: seed a new, empty store');
  }
  const { currentTerm, votedFor, snapshot, entries } = store.recovered;
  if (currentTerm > 0 || votedFor || snapshot || (entries?.length ?? 0) > 0) {
    const text = 'the store has data, so nothing was written: seed a new, empty store';
    throw new StoreError('foreign', location, text);
  }
}

async function seedOfBackup<C, S>(backup: Backup<S>, store: AnyStore<C, S>): Promise<Seed<C, S>> {
  const { position: given, data: saved } = Object(backup) as Partial<Backup<S>>;
  if (given === undefined || saved === undefined) {
    throw new ConfigError('source', 'give an open store, or a backup with position and data');
  }
  const { term, index } = Object(given) as LogPosition;
  const isValid = isSafePosition({ term, index }) && (index > 0 || term === 0);
  if (!isValid) {
    const hint = 'give the appliedPosition of a state machine, such as { term: 2, index: 40 }';
    throw new ConfigError('position', hint);
  }
  // A node that is added later would match such a position, and so never get the snapshot.
  const position = isOfNewNode({ term, index }) ? { term: 1, index: 1 } : { term, index };
  const data = isReplicaBackup(saved) ? await snapshotOfReplica(saved, store) : saved;
  // As a state machine does for its snapshots, so that stores and networks can copy `immutable`.
  offerSealOf(data, immutableIn(data), seal);
  return { term, snapshot: { position, data }, entries: emptyEntries(position) };
}

/** A `replica` keeps a snapshot as a file, and a `customReplica` as one byte array. */
async function snapshotOfReplica<C, S>(
  data: Uint8Array,
  { snapshots }: AnyStore<C, S>,
): Promise<S> {
  const snapshot = unpackBackup(data);
  if (snapshot === null) {
    throw new ConfigError('source', 'the backup is incomplete or damaged: use another one');
  }
  const holdsFiles = snapshots !== undefined && Reflect.get(snapshots, 'holdsFiles') === true;
  return holdsFiles ? writeSnapshot(inlineSnapshots.read(snapshot), snapshots) : (snapshot as S);
}

/** A new node has an empty log, or only the entry with its `initialVoters`. */
function isOfNewNode({ term, index }: LogPosition): boolean {
  return term === 0 && index <= 1;
}

async function seedOfSurvivor<C, S>(
  survivor: AnyStore<C, S>,
  store: AnyStore<C, S>,
): Promise<Seed<C, S>> {
  // Its state names the disks of the old members, so the new nodes could wait for those.
  if (await survivor.isOfReplica?.()) {
    const hint = 'it is the folder of replica(), an app or a key-value store: use rxraft recover';
    throw new ConfigError('source', hint);
  }
  await requireUnused(survivor);
  const { currentTerm, snapshot } = survivor.recovered;
  const entries = survivor.recovered.entries ?? emptyEntries(snapshot?.position ?? origin);
  if (isOfNewNode(lastPosition(entries))) {
    const text = "the surviving store has no data: check its place, or use another node's store";
    throw new StoreError('missing', location, text);
  }
  const copy = snapshot && { ...snapshot, data: await copyData(snapshot.data, survivor, store) };
  return { term: currentTerm, snapshot: copy, entries };
}

/** The result for each `storage`, because one survivor seeds several voters. */
const checks = /* @__PURE__ */ new WeakMap<object, Promise<unknown>>();

/**
 * `recovered` lacks all that a node has written since the store was opened. A store takes only one
 * subscription, so one without actions shows whether a node has run.
 */
function requireUnused<C, S>(survivor: Store<C, S>): Promise<unknown> {
  const none$ = defer(() => (survivor.keepOpen?.(), EMPTY));
  const check =
    checks.get(survivor.storage) ??
    lastValueFrom(none$.pipe(survivor.storage), { defaultValue: null }).catch((cause: unknown) => {
      if (!(cause instanceof StoreError && cause.reason === 'locked')) throw cause;
      const text = 'the surviving store is out of date: stop its node, and open the store again';
      throw new StoreError('locked', location, text, { cause });
    });
  checks.set(survivor.storage, check);
  return check;
}

/** The data of `saveAndLoad` only names a file in the survivor's folder. */
async function copyData<C, S>(
  data: S,
  { snapshots: from }: AnyStore<C, S>,
  { snapshots: to }: AnyStore<C, S>,
): Promise<S> {
  if (!isSnapshotFile(data) || from === undefined) return data;
  if (to?.createForDigest === undefined) {
    throw new ConfigError('store', "the survivor's snapshot is a file: seed a diskStore");
  }
  return writeSnapshot(from.read(data), to);
}

async function write<C, S>(store: Store<C, S>, action: StorageAction<C, S>): Promise<void> {
  const failed = (reason: string, options?: ErrorOptions): StoreError => {
    const hint = 'check that it can write, and that it can encode the snapshot and the commands';
    const text = `the store has not saved the data (${reason}): ${hint}`;
    return new StoreError('failed', location, text, options);
  };
  const answer = await lastValueFrom(of(action).pipe(store.storage)).catch((cause: unknown) => {
    throw cause instanceof StoreError ? cause : failed(errorMessage(cause), { cause });
  });
  if (answer.skippedSnapshot !== undefined) throw failed('it has skipped the snapshot');
}
