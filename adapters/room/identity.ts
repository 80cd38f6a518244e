/**
 * A member's id and the history of its room are saved within its vote. So every store can hold
 * them, they are durable before the member acknowledges anything, and they are lost with the log.
 *
 *     votedFor: "room1 NAME ID HISTORY VOTE"      NAME is a checksum, and VOTE may be empty
 */
import { map, pipe } from 'rxjs';
import type { HardState } from '../../lib/action.js';
import type { NodeId } from '../../lib/position.js';
import { crc32 } from '../codec/checksum.js';
import { randomHex } from '../rpc/history.js';
import { StoreError } from '../storage/store.js';
import type { RoomStore } from './options.js';

export interface Identity {
  readonly id: NodeId;
  /** The random name of one founding. Null until a leader has added this member. */
  history: string | null;
}

/** Three of them fit into the 64 characters of a vote. */
export function randomId(): string {
  return randomHex(7);
}

export const idPattern = /^[0-9a-f]{14}$/;

/** Returns the store as the node sees it. Throws a StoreError if it has data of something else. */
export function identify(
  store: RoomStore,
  name: string,
): { readonly identity: Identity; readonly store: RoomStore } {
  const { currentTerm, votedFor, snapshot, entries } = store.recovered;
  const prefix = `room1 ${crc32(new TextEncoder().encode(name))} `;
  const hasData = currentTerm > 0 || votedFor !== null || snapshot !== null || entries?.length;
  if (hasData && !votedFor?.startsWith(prefix)) {
    const text = 'its store has the data of another room or node: give it a store of its own';
    throw new StoreError('foreign', `room ${JSON.stringify(name)}`, text);
  }
  const [id = randomId(), history = null, vote] = votedFor?.slice(prefix.length).split(' ') ?? [];
  const identity: Identity = { id, history };
  const recovered = { ...store.recovered, votedFor: vote || null };
  let hardState: HardState = recovered;
  // The first write is always a copy, because the store would refuse the core's shorter vote.
  let savedHistory: string | null | undefined;
  const storage: RoomStore['storage'] = pipe(
    map((action) => {
      // No entry of a history is written before its name.
      if (action.hardState === null && savedHistory === identity.history) return action;
      hardState = action.hardState ?? hardState;
      savedHistory = identity.history;
      const text = prefix + [id, savedHistory, hardState.votedFor].join(' ');
      return { ...action, hardState: { currentTerm: hardState.currentTerm, votedFor: text } };
    }),
    store.storage,
  );
  return { identity, store: { ...store, recovered, storage, close: () => store.close() } };
}
