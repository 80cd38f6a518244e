/**
 * A member's id and the history of its room are saved within its vote. So every store can hold
 * them, they are durable before the member acknowledges anything, and they are lost with the log.
 *
 *     votedFor: "room1 NAME ID HISTORY VOTE"      NAME is a checksum, and VOTE may be empty
 *     votedFor: "room1 NAME ID HISTORY VOTE L"    the member has left
 */
import type { Observable } from 'rxjs';
import { AsyncSubject, defer, filter, map, mergeWith, Subject, tap } from 'rxjs';
import type { HardState, NodeId, StorageAction } from '../../../lib/index.js';
import { crc32 } from '../../codec/internal.js';
import { randomHex } from '../rpc/history.js';
import { StoreError } from '../../storage/index.js';
import type { RoomStore } from './options.js';

export interface Identity {
  readonly id: NodeId;
  /** The random name of one founding. Null until a leader has added this member. */
  history: string | null;
  /** The member has left, and has not got any entry since. So no room needs its data. */
  hasLeft: boolean;
}

export interface IdentifiedStore {
  readonly identity: Identity;
  /** The store as the node sees it. */
  readonly store: RoomStore;
  /** Saves that the member has left, as the last write of this run. Emits when that is durable. */
  readonly saveLeft$: Observable<unknown>;
}

type Write = StorageAction<Uint8Array, Uint8Array>;

/** Three of them fit into the 64 characters of a vote. */
export function randomId(): string {
  return randomHex(7);
}

export const idPattern = /^[0-9a-f]{14}$/;

/** A history that continues another one begins with the same characters. */
const familyLength = 6;

export function historyAfter(history: string): string {
  return history.slice(0, familyLength) + randomId().slice(familyLength);
}

/** Whether the two histories go back to the same founding. */
export function areRelated(one: string | null, other: string | null): boolean {
  return one !== null && other?.startsWith(one.slice(0, familyLength)) === true;
}

function prefixOf(name: string): string {
  return `room1 ${crc32(new TextEncoder().encode(name))} `;
}

/** For an erased store. A vote needs a term, and each leader has at least the term 1. */
export function hardStateOf(name: string, { id, history }: Omit<Identity, 'hasLeft'>): HardState {
  return { currentTerm: 1, votedFor: `${prefixOf(name)}${id} ${history} ` };
}

/** Throws a StoreError if the store has data of something else. */
export function identify(store: RoomStore, name: string): IdentifiedStore {
  const { currentTerm, votedFor, snapshot, entries } = store.recovered;
  const prefix = prefixOf(name);
  const hasData = currentTerm > 0 || votedFor !== null || snapshot !== null || entries?.length;
  if (hasData && !votedFor?.startsWith(prefix)) {
    const text = 'its store has the data of another room or node: give it a store of its own';
    throw new StoreError('foreign', `room ${JSON.stringify(name)}`, text);
  }
  const [id = randomId(), history = null, vote, mark] =
    votedFor?.slice(prefix.length).split(' ') ?? [];
  // A store without `erase` can't change its history.
  const identity: Identity = { id, history, hasLeft: mark === 'L' && store.erase !== undefined };
  const recovered = { ...store.recovered, votedFor: vote || null };
  let hardState: HardState = recovered;
  let saved: string | undefined;
  let sequence = 0;
  const withIdentity = (write: Write): Write => {
    sequence = write.sequence;
    hardState = write.hardState ?? hardState;
    if (write.entries !== null || write.snapshot !== null) identity.hasLeft = false;
    const fields = [id, identity.history, hardState.votedFor, ...(identity.hasLeft ? ['L'] : [])];
    const text = prefix + fields.join(' ');
    // No entry of a history is written before its name.
    if (write.hardState === null && text === saved) return write;
    saved = text;
    const { currentTerm, isCopy } = hardState;
    const named = { currentTerm, votedFor: text, ...(isCopy && { isCopy }) };
    // Without `startedFrom`, because the store would refuse the core's shorter vote.
    const { type, entries, snapshot } = write;
    return { type, sequence, hardState: named, entries, snapshot };
  };

  const lastWrite$ = new Subject<Write>();
  const left$ = new AsyncSubject<null>();
  let lastSequence = Infinity;
  const saveLeft$ = defer(() => {
    identity.hasLeft = true;
    const empty = { type: 'persist', hardState: null, entries: null, snapshot: null } as const;
    if (lastSequence === Infinity) {
      lastSequence = sequence + 1;
      lastWrite$.next({ ...empty, sequence: lastSequence });
    }
    return left$;
  });
  const storage: RoomStore['storage'] = (write$) =>
    write$.pipe(
      filter(() => lastSequence === Infinity),
      tap({ complete: () => lastWrite$.complete() }),
      mergeWith(lastWrite$),
      map(withIdentity),
      store.storage,
      // The core must not take the last write for its own next one.
      filter((persisted) => {
        if (persisted.sequence < lastSequence) return true;
        left$.next(null);
        left$.complete();
        return false;
      }),
    );
  const identified = { ...store, recovered, storage, close: () => store.close() };
  return { identity, store: identified, saveLeft$ };
}
