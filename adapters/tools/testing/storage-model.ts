/** A simple model of what a store must recover, and random writes to test it with. */
import type {
  HardState,
  LogEntry,
  LogPosition,
  PositionedEntry,
  Recovered,
  Snapshot,
  StorageAction,
} from '../../../lib/index.js';
import {
  clusterOf,
  emptyEntries,
  entriesOf,
  origin,
  positionedEntries,
  toJointConsensus,
} from '../../../lib/index.js';
import { samePosition } from '../../../lib/internal.js';
import { Random as SeededRandom } from './simulation/faults.js';

export type Bytes = Uint8Array;

/** A `persist` action without its number. */
export type Write = Partial<Omit<StorageAction<Bytes, Bytes>, 'type' | 'sequence'>>;

/** The content of a store, except its generation. */
export interface StoreContent {
  readonly hardState: HardState;
  readonly snapshot: Snapshot<Bytes> | null;
  /** Where the log begins. */
  readonly base: LogPosition;
  readonly log: readonly PositionedEntry<Bytes>[];
}

export const nothing: StoreContent = {
  hardState: { currentTerm: 0, votedFor: null },
  snapshot: null,
  base: origin,
  log: [],
};

/** The content after a write. */
export function applyWrite(
  content: StoreContent,
  { hardState, snapshot, entries }: Write,
): StoreContent {
  let { base, log } = content;
  if (snapshot) {
    const { position } = snapshot;
    const known = [base, ...log.map((each) => each.position)];
    const prefix = known.some((each) => samePosition(each, position));
    log = prefix ? log.filter((each) => each.position.index > position.index) : [];
    base = position;
  }
  if (entries) {
    const last = entries.prevPosition.index;
    const kept = log.filter((each) => each.position.index <= last);
    log = [...kept, ...positionedEntries(entries)];
  }
  return {
    hardState: hardState ?? content.hardState,
    snapshot: snapshot ?? content.snapshot,
    base,
    log,
  };
}

/** The content that a store recovered. */
export function recoveredContent(recovered: Recovered<Bytes, Bytes>): StoreContent {
  const { currentTerm, votedFor, snapshot } = recovered;
  const entries = recovered.entries ?? emptyEntries(snapshot?.position ?? origin);
  return {
    hardState: { currentTerm, votedFor },
    snapshot,
    base: entries.prevPosition,
    log: [...positionedEntries(entries)],
  };
}

export function lastPositionOf({ base, log }: StoreContent): LogPosition {
  return log.at(-1)?.position ?? base;
}

/** Random numbers from 0 to 1, equal for equal seeds. */
export type Random = () => number;

export function randomOf(seed: number): Random {
  const random = new SeededRandom(seed);
  return () => random.next();
}

/** An integer from `least` to `most`, including both. */
export function between(random: Random, least: number, most: number): number {
  return least + Math.floor(random() * (most - least + 1));
}

/** A valid write for a node whose store has this content. */
export function randomWrite(random: Random, content: StoreContent): Write {
  const term = content.hardState.currentTerm + (random() < 0.3 ? between(random, 1, 3) : 0);
  const votedFor = random() < 0.5 ? null : 'b';
  const changed = term > content.hardState.currentTerm || random() < 0.1;
  const hardState = changed ? { hardState: { currentTerm: term, votedFor } } : {};
  const kind = random();
  if (kind < 0.1) return { ...hardState, ...foreignSnapshot(random, content, term) };
  const snapshot = kind < 0.25 ? ownSnapshot(random, content) : {};
  if (changed && random() < 0.3) return { ...hardState, ...snapshot };
  const entries = randomEntries(random, applyWrite(content, snapshot), term);
  return { ...hardState, ...snapshot, entries };
}

/** A snapshot of the node's own state, at a position of its log. */
function ownSnapshot(random: Random, { log }: StoreContent): Write {
  const place = log[between(random, 0, log.length - 1)];
  return place ? { snapshot: snapshotAt(random, place.position) } : {};
}

/** A leader's snapshot, whose log conflicts with this one or is longer. */
function foreignSnapshot(random: Random, content: StoreContent, currentTerm: number): Write {
  const index = between(random, content.base.index + 1, lastPositionOf(content).index + 3);
  const term = Math.max(lastPositionOf(content).term, currentTerm);
  const snapshot = snapshotAt(random, { term, index });
  const cut = applyWrite(applyWrite(content, { snapshot }), {
    entries: emptyEntries({ term, index }),
  });
  const hardState = { currentTerm: Math.max(term, 1), votedFor: null };
  return { hardState, snapshot, entries: randomEntries(random, cut, term) };
}

function snapshotAt(random: Random, position: LogPosition): Snapshot<Bytes> {
  return { position, config: clusterOf(['a', 'b', 'c']), data: randomBytes(random) };
}

function randomEntries(random: Random, content: StoreContent, currentTerm: number) {
  const places = [content.base, ...content.log.map((each) => each.position)];
  const back = random() < 0.7 ? 0 : between(random, 0, places.length - 1);
  const prevPosition = places.at(-1 - back) ?? content.base;
  const list: LogEntry<Bytes>[] = [];
  const term = Math.max(currentTerm, prevPosition.term);
  if (term > prevPosition.term) list.push({ type: 'term', term });
  for (let more = between(random, 0, 3); more > 0; more -= 1) list.push(randomEntry(random));
  return entriesOf(prevPosition, list);
}

function randomEntry(random: Random): LogEntry<Bytes> {
  if (random() < 0.8) return { type: 'command', command: randomBytes(random) };
  const config = clusterOf(['a', 'b', 'c']);
  return { type: 'config', config: random() < 0.5 ? config : toJointConsensus(config, ['d'], []) };
}

function randomBytes(random: Random): Bytes {
  return Uint8Array.from({ length: between(random, 0, 40) }, () => between(random, 0, 255));
}
