/**
 * Keeps the old store of an id out of each quorum, after the id has rejoined with another one: the
 * laptop returns after its owner has used the phone. A node with a port has `guard.ts` instead.
 *
 * 1. Before the leader demotes an emptied voter, it commits a note with the next *incarnation* of
 *    that id (`demotion.ts`). So each later leader, and each candidate that can win, has the note.
 * 2. Only a joining node saves a new note for its own id. Any other node ends instead. So the note
 *    in a log tells the incarnation of its store.
 * 3. A node shows that incarnation in its votes and its answers to a leader. The receiver drops
 *    those of an older incarnation than its own log has.
 *
 * Messages have no field for an incarnation, and all members must be able to decode them. So it
 * travels in the high bits of an answer's `generation`. A vote is sent a second time, wrapped in
 * an answer of term 0, which a node without this guard drops as stale.
 */
import type { Observable } from 'rxjs';
import { defer, filter, map, mergeWith, pipe, Subject, tap } from 'rxjs';
import type {
  AppendEntriesReply,
  HardState,
  LogIndex,
  Message,
  NetworkAction,
  NetworkInput,
  NodeId,
  Recovered,
  StorageAction,
} from '../../../../lib/index.js';
import { ConfigError } from '../../../../lib/index.js';
import { joiningVote, neverPriority } from '../../../../lib/internal.js';
import { firstInlinePiece } from '../../../codec/internal.js';
import type { Batch } from '../operators/unloading.js';
import type { Devices } from '../options.js';
import type { Note } from '../state/notes.js';
import { applyNote } from '../state/notes.js';
import { headOf } from '../state/snapshot-head.js';
import { incarnationIn, incarnationNote } from './incarnations.js';
import { notesIn } from './own-log.js';
import { endOf } from './start-store.js';

type Bytes = Uint8Array;
type Outgoing = NetworkAction<Bytes, Bytes>;
type Incoming = NetworkInput<Bytes, Bytes>;
type Vote = Extract<Message<Bytes>, { type: 'preVoteReply' | 'requestVoteReply' }>;
type Send = (to: NodeId, message: Message<Bytes>) => void;

/** The bits of a generation below this stay as they are. */
const unit = 2 ** 32;

/** What a joining node shows: the core decides when it counts. */
const anyIncarnation = 2 ** 19;

/** The round of a wrapped vote. No pre-vote has it. */
const voteRound = 0;

export function guardReplacedStores(id: NodeId, devices: Devices): Devices {
  const { store, network } = devices;
  // Another store may have finished what this one has begun, so it asks for a new incarnation.
  const isHalfJoined = store.recovered.votedFor === joiningVote && endOf(store.recovered).index > 0;
  const recovered = isHalfJoined ? { ...store.recovered, isCopy: true } : store.recovered;
  const guard = new StoreGuard(id, recovered);
  const storage = pipe(
    tap((action: StorageAction<Bytes, Bytes>) => guard.onPersist(action)),
    store.storage,
  );
  const guarded = (action$: Observable<Outgoing>): Observable<Incoming> => {
    const added$ = new Subject<Outgoing>();
    const send: Send = (to, message) => added$.next({ type: 'sendMessage', to, message });
    return action$.pipe(
      map((action) => guard.onOutgoing(action, send)),
      tap({ complete: () => added$.complete() }),
      mergeWith(added$),
      network,
      map((input) => guard.onIncoming(input, send)),
      filter((input) => input !== null),
    );
  };
  return {
    ...devices,
    store: { ...store, recovered, storage },
    network: (action$) => defer(() => guarded(action$)),
  };
}

class StoreGuard {
  private hardState: HardState;
  private snapshotNotes: ReadonlyMap<string, string> = new Map();
  /** The notes after the snapshot, committed or not. */
  private logNotes: (Note & { readonly index: LogIndex })[] = [];
  /** The result of both. */
  private notes = new Map<string, string>();

  constructor(
    private readonly id: NodeId,
    recovered: Recovered<Batch, Bytes>,
  ) {
    const { currentTerm, votedFor, isCopy = false } = recovered;
    this.hardState = { currentTerm, votedFor, isCopy };
    this.onLog(recovered);
  }

  /** Throws a ConfigError, before the store gets the note of its successor. */
  onPersist(action: StorageAction<Bytes, Bytes>): void {
    const { isJoining } = this;
    const before = this.incarnationOf(this.id);
    this.hardState = action.hardState ?? this.hardState;
    this.onLog(action);
    if (this.incarnationOf(this.id) > before && !isJoining) throw replaced(this.id);
  }

  onOutgoing(action: Outgoing, send: Send): Outgoing {
    if (action.type !== 'sendMessage') return action;
    const { to, message } = action;
    const shown = this.shown * unit;
    if (message.type === 'appendEntriesReply') {
      const generation = shown + (message.generation % unit);
      if (generation !== message.generation)
        return { ...action, message: { ...message, generation } };
    } else if (shown > 0 && isVote(message)) send(to, wrapped(message, shown));
    return action;
  }

  /** Null: the core must not get it. Throws a ConfigError if a leader reports a newer store. */
  onIncoming(input: Incoming, send: Send): Incoming | null {
    if (input.type !== 'received') return input;
    const message = this.admitted(input.message, send);
    return message === input.message ? input : message && { ...input, message };
  }

  private admitted(message: Message<Bytes>, send: Send): Message<Bytes> | null {
    if (isVote(message)) return this.incarnationOf(message.from) > 0 ? null : message;
    if (message.type === 'appendEntriesReply') {
      return message.term === 0 ? this.admittedVote(message) : this.admittedAnswer(message, send);
    }
    if (message.type !== 'exclusionNotice' || message.reason !== 'emptied') return message;
    if (message.lastPosition.index > this.shown) throw replaced(this.id);
    return null;
  }

  private admittedAnswer(reply: AppendEntriesReply, send: Send): AppendEntriesReply | null {
    const { from, term, generation } = reply;
    const newest = this.incarnationOf(from);
    // A later term only deposes this leader, whose note may never be committed.
    if (generation >= newest * unit || term > this.hardState.currentTerm) {
      return generation >= unit ? { ...reply, generation: generation % unit } : reply;
    }
    send(from, {
      type: 'exclusionNotice',
      from: this.id,
      term,
      reason: 'emptied',
      voters: [from],
      lastPosition: { term, index: newest },
    });
    return null;
  }

  /** The wrapped copy of a vote counts for an id with a note, and the plain one for any other. */
  private admittedVote(reply: AppendEntriesReply): Vote | null {
    const newest = this.incarnationOf(reply.from);
    return newest > 0 && reply.generation >= newest * unit ? unwrapped(reply) : null;
  }

  /** Also true for a store that has no term yet. */
  private get isJoining(): boolean {
    const { currentTerm, votedFor, isCopy } = this.hardState;
    return currentTerm === 0 || votedFor === joiningVote || isCopy === true;
  }

  private get shown(): number {
    const isAny = this.isJoining && this.hardState.currentTerm > 0;
    return isAny ? anyIncarnation : this.incarnationOf(this.id);
  }

  private incarnationOf(id: NodeId): number {
    if (this.notes.size === 0) return 0;
    return Math.min(incarnationIn(this.notes, incarnationNote(id)), anyIncarnation);
  }

  private onLog({
    entries,
    snapshot,
  }: Pick<Recovered<Batch, Bytes>, 'entries' | 'snapshot'>): void {
    const added = notesIn(entries);
    const keptIndex = entries?.prevPosition.index ?? Infinity;
    const isCut = (this.logNotes.at(-1)?.index ?? 0) > keptIndex;
    if (snapshot === null && added.length === 0 && !isCut) return;
    if (snapshot !== null) this.snapshotNotes = notesOfSnapshot(snapshot.data);
    const kept = this.logNotes.filter(({ index }) => index <= keptIndex);
    const coveredIndex = snapshot?.position.index ?? 0;
    this.logNotes = [...kept, ...added].filter(({ index }) => index > coveredIndex);
    this.notes = new Map(this.snapshotNotes);
    for (const note of this.logNotes) applyNote(this.notes, note);
  }
}

function isVote(message: Message<Bytes>): message is Vote {
  const { type } = message;
  return type === 'preVoteReply' || (type === 'requestVoteReply' && message.voteGranted);
}

function wrapped(vote: Vote, generation: number): AppendEntriesReply {
  const { from, term, clusterId } = vote;
  return {
    type: 'appendEntriesReply',
    from,
    term: 0,
    round: vote.type === 'preVoteReply' ? vote.round : voteRound,
    generation,
    priority: vote.isCopy ? neverPriority : 1,
    refused: true,
    lastPosition: { term, index: 1 },
    ...(clusterId !== undefined && { clusterId }),
  };
}

function unwrapped({ from, round, lastPosition, clusterId, priority }: AppendEntriesReply): Vote {
  const header = {
    from,
    term: lastPosition.term,
    ...(clusterId !== undefined && { clusterId }),
    ...(priority === neverPriority && { isCopy: true }),
  };
  if (round === voteRound) return { type: 'requestVoteReply', ...header, voteGranted: true };
  return { type: 'preVoteReply', ...header, round };
}

function notesOfSnapshot(data: Bytes): ReadonlyMap<string, string> {
  try {
    return headOf(firstInlinePiece(data)).notes;
  } catch {
    // The node ends with this error when it loads the snapshot.
    return new Map();
  }
}

function replaced(id: NodeId): ConfigError {
  const text =
    `${id} has rejoined its cluster with another store, so this one is out of date. While ${id} ` +
    `runs elsewhere, leave this node stopped. Otherwise delete this store, and start ${id} ` +
    'again: it then gets the data of the others';
  return new ConfigError('store', text);
}
