/**
 * Everything that the log replicates: the machine's state and its format, the
 * answers to requests that may be repeated, the addresses of the members, and the notes.
 */
import type { Observable } from 'rxjs';
import { Subject } from 'rxjs';
import type { LogIndex, NodeId, PositionedEntry } from '../../../../lib/index.js';
import { DecodeError } from '../../../codec/index.js';
import { endsNode, errorMessage } from '../../../errors.js';
import type { CommandPosition } from '../../../state-machine/internal.js';
import type { Applied, Machine, MachineFork, Pieces } from '../machine.js';
import { Unlogged } from '../machine.js';
import type { LoggedCommand, LogItem, RequestId } from '../requests/command-log.js';
import { parseRequestId, unpackBatch } from '../requests/command-log.js';
import type { RecentCommands } from '../recent-commands.js';
import { applyNote, historyNote } from './notes.js';
import { digestOfCommand, repeatedResult, SessionTable } from './sessions.js';
import { headOf, packHead } from './snapshot-head.js';

const nothing = new Uint8Array();

export class ReplicatedState {
  /** Where members listen, as the log says. */
  addresses = new Map<NodeId, string>();
  notes = new Map<string, string>();
  sessions = new SessionTable();
  /** Whether a command or a snapshot has replaced the initial state. */
  hasData = false;
  /** Whether the last command has changed the state. */
  isChanged = false;
  private readonly checked$ = new Subject<LogIndex>();
  /** Emits while a state check of the log is applied. */
  readonly check$: Observable<LogIndex> = this.checked$.asObservable();

  constructor(
    readonly machine: Machine,
    readonly recent?: RecentCommands,
  ) {}

  /** A second state for the leader's trial. Call only its `apply`. */
  fork(machine: MachineFork): ReplicatedState {
    const { hasData } = this;
    const fork = new ReplicatedState(machine as unknown as Machine);
    return Object.assign(fork, { hasData, sessions: this.sessions.clone() });
  }

  /** The result. Throws when the machine refuses the command, or what must end the node. */
  apply(item: LogItem, at: CommandPosition, kept?: unknown): Uint8Array {
    if (!('command' in item)) {
      this.applyControlItem(item, at.index);
      this.recent?.add(at, null);
      return nothing;
    }
    let effective: Uint8Array | null = null;
    try {
      const { result, isChanged, effect } = this.applyOnce(item, at, kept);
      if (isChanged) effective = keptEffect(item.command, effect);
      this.hasData ||= isChanged;
      return result;
    } finally {
      this.isChanged = effective !== null;
      this.recent?.add(at, effective);
    }
  }

  /** Applies an entry whose results no client awaits. Throws what would end a node. */
  replay({ position, entry }: PositionedEntry<Uint8Array>): void {
    const items = entry.type === 'command' ? unpackBatch(entry.command) : [];
    for (const [offset, item] of items.entries()) {
      try {
        this.apply(item, { term: position.term, index: position.index, offset });
      } catch (error) {
        // Any other error refuses the command, as it does on each node.
        if (endsNode(error)) throw error;
      }
    }
  }

  /** Whether the visible state is known to have this command, which the leader has applied. */
  hasApplied(requestId: RequestId): boolean {
    if (this.machine.replay.isPending) return false;
    try {
      return this.sessions.recall(parseRequestId(requestId)) !== undefined;
    } catch {
      // A later command of the same client has removed the answer.
      return true;
    }
  }

  /**
   * The state as it is now, in pieces that are made when they are taken, while later commands are
   * applied: `[format, number of pieces with sessions, id, address, …]`, the sessions, and the
   * pieces of the machine. In the second format its version is before the ids.
   */
  snapshot(reuseBuffer = false): Iterable<Uint8Array> {
    return concat(this.ownPieces(), this.machine.snapshot(reuseBuffer));
  }

  /** A snapshot without the pieces of the machine. */
  ownPieces(): Iterable<Uint8Array> {
    const sessions = this.sessions.pieces();
    const { addresses, notes, machine } = this;
    const head = packHead({
      ...machine.format.head(),
      sessionPieces: sessions.length,
      addresses,
      notes,
    });
    return concat([head], sessions);
  }

  /**
   * Reads a snapshot, and resolves with a function that replaces the state. Rejects with a
   * DecodeError or a ReducerVersionError, which ends the node: it must not go on with a part of
   * the state. `resume`: shows the state of a machine that needs no pieces.
   */
  async restore(pieces: Pieces, resume?: () => void): Promise<() => void> {
    const rest = inOrder(pieces);
    const next = async (): Promise<Uint8Array> => {
      const { done, value } = await rest.next();
      if (done === true) throw new DecodeError('the snapshot has no state');
      return value;
    };
    try {
      const { addresses, notes, sessionPieces, ...head } = headOf(await next());
      const sessions = new SessionTable();
      for (let left = sessionPieces; left > 0; left -= 1) sessions.restore(await next());
      const replace = resume ?? (await this.machine.restore(rest, head.version));
      return () => {
        replace();
        this.machine.format.onRestored(head);
        this.hasData = true;
        this.addresses = addresses;
        // The snapshot of an older node may lack the identity.
        applyNote(notes, { note: historyNote, value: this.notes.get(historyNote) ?? null });
        this.notes = notes;
        this.sessions = sessions;
      };
    } finally {
      await rest.return();
    }
  }

  private applyControlItem(item: Exclude<LogItem, LoggedCommand>, index: LogIndex): void {
    const { format } = this.machine;
    if ('version' in item) {
      format.switchTo(item.version);
      // Clients can't apply commands of two versions to one state: they get the new state.
      this.recent?.reset(index);
    } else if ('upgrade' in item) {
      format.active = Math.max(format.active, item.upgrade);
    } else if ('check' in item) this.checked$.next(index);
    else if ('expire' in item) this.sessions.expire();
    else if ('note' in item) applyNote(this.notes, item);
    else if (item.address === null) this.addresses.delete(item.id);
    else this.addresses.set(item.id, item.address);
  }

  /** A command with a request id is applied once; a repetition gets the first answer (§6.3). */
  private applyOnce(item: LoggedCommand, at: CommandPosition, kept: unknown): Applied {
    const { requestId, command, tried } = item;
    if (requestId === null) return this.machine.apply(command, at, null, tried, kept);
    const digest = digestOfCommand(requestId, command);
    const id = parseRequestId(requestId);
    const earlier = this.sessions.find(id);
    if (earlier !== undefined) {
      return { result: repeatedResult(earlier, requestId, digest), isChanged: false };
    }
    try {
      const applied = this.machine.apply(command, at, requestId, tried, kept);
      this.sessions.add(id, { digest, result: applied.result });
      return applied;
    } catch (error) {
      if (error instanceof Unlogged || endsNode(error)) throw error;
      this.sessions.add(id, { digest, result: errorMessage(error) });
      throw error;
    }
  }
}

/** The log keeps the bytes of a command, but an encoder may reuse those of an effect. */
function keptEffect(command: Uint8Array, effect: Uint8Array = command): Uint8Array {
  return effect === command ? command : new Uint8Array(effect);
}

async function* inOrder(pieces: Pieces): AsyncGenerator<Uint8Array, void> {
  yield* pieces;
}

export function* concat<T>(...parts: readonly Iterable<T>[]): Generator<T> {
  for (const part of parts) yield* part;
}
