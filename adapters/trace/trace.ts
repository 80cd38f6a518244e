/**
 * Traces a node: writes each event of the protocol as a line of JSON. The trace observes the core
 * without changing or delaying its inputs and actions.
 *
 * # The format, version 1
 *
 * Each line is a JSON object. All lines have these fields, with the state after the event:
 *
 * | field    | meaning                                                                            |
 * |----------|------------------------------------------------------------------------------------|
 * | `node`   | the id of the node                                                                 |
 * | `run`    | its generation, which grows with each start                                        |
 * | `line`   | 1, 2, 3 … within the run                                                           |
 * | `at`     | the time in milliseconds since 1970, if the node knows it                          |
 * | `event`  | see below                                                                          |
 * | `role`   | `follower`, `candidate` or `leader`                                                |
 * | `term`   | the current term                                                                   |
 * | `vote`   | the node it voted for in that term, or null                                        |
 * | `commit` | the commit index                                                                   |
 * | `last`   | `{ term, index }` of the last entry in its log                                     |
 * | `config` | `{ voters, newVoters, nonVoters }`: the current configuration                      |
 *
 * The first line of a run is `start`, and begins with `version`, 1. Fields of the events:
 *
 * | event                                            | meaning and fields                        |
 * |--------------------------------------------------|-------------------------------------------|
 * | `start`                                          | the node starts with the `snapshot` (or   |
 * |                                                  | null) and `entries` of its store; `lost`: |
 * |                                                  | the `lostPosition`, if it has one;        |
 * |                                                  | `isCopy`, if the store is a copy          |
 * | `becomeFollower` `becomeCandidate` `becomeLeader`| a new role, term or `leader` (or null)    |
 * | `send`                                           | sends `message` to the nodes in `to`      |
 * | `receive`                                        | receives `message`                        |
 * | `sendSnapshot` `receiveSnapshot`                 | `to` or `from`, `leaderTerm`, `snapshot`  |
 * | `append`                                         | `entries` replace all entries of the log  |
 * |                                                  | after `entries.after`                     |
 * | `snapshot`                                       | `snapshot` replaces the log up to it      |
 * | `persist`                                        | write `sequence` begins: `term` and       |
 * |                                                  | `vote` if `hardState`, `entries` (or      |
 * |                                                  | null), `snapshot` (or null)               |
 * | `persisted`                                      | all writes up to `sequence` are durable   |
 * | `commit`                                         | the commit index is at least `commit`     |
 * | `apply`                                          | the state machine applies `entries`       |
 * | `restore`                                        | the state machine restores `snapshot`     |
 * | `configuration`                                  | `config`, at `index`, takes effect        |
 *
 * `snapshot` is `{ position: { term, index }, config }`. `entries` are `{ after: { term, index },
 * list: [[term, content], …] }` with the first entry at `after.index + 1`. The content is the
 * digest (a string) of a command, a configuration, or null for the entry that begins a term.
 * `message` is a
 * `Message` with its entries in this form.
 *
 * A node that began without a log has no vote until it has caught up. Meanwhile its `start`, and
 * each `persist` with `hardState`, have `isJoining`. Then it saves its leader as its vote.
 *
 * Lines of a run are in causal order, with these exceptions. A turn handles several inputs before
 * it answers, so `receive` and `persisted` may precede lines that do not reflect them yet.
 * `configuration` may precede the `append` of its entry. A message to a node that was added in the
 * same turn may follow the next message or the write of that turn.
 *
 * A node may receive a call that no `send` has: `websocketNetwork` lets a copy of a call overtake
 * large entries. The copy has no entries, and the `after` of an earlier call of that term.
 *
 * Within a version, fields are only added. Any other change of the format gets a new version.
 */
import type { OperatorFunction } from 'rxjs';
import { defer, tap } from 'rxjs';
import type { Action, Role, StorageAction } from '../../lib/action.js';
import type { ClusterConfig } from '../../lib/cluster-config.js';
import { noCluster } from '../../lib/cluster-config.js';
import type { Recovered } from '../../lib/config.js';
import type { LogEntries } from '../../lib/entries.js';
import {
  contains,
  emptyEntries,
  lastIndex,
  lastPosition,
  positionedEntries,
} from '../../lib/entries.js';
import type { Input } from '../../lib/input.js';
import type { Message } from '../../lib/message.js';
import { joiningVote } from '../../lib/stages.js';
import type { LogIndex, NodeId, Term } from '../../lib/position.js';
import { hasInputShape } from '../../lib/shapes.js';
import { origin } from '../../lib/position.js';
import type { Snapshot } from '../../lib/snapshot.js';
import { MutableLog } from '../storage/mutable-log.js';

/** The configuration of the traced node, with `write`: `{ ...config, write }`. */
export interface TraceOptions<C = unknown, S = unknown> extends Partial<Recovered<C, S>> {
  readonly id: NodeId;
  /**
   * Gets each line, without a line break, before its event takes effect (for a message to a node
   * that was added in the same turn: right after). If it writes synchronously, a killed process
   * loses no line. An error that it throws ends the node.
   */
  readonly write: (line: string) => void;
  /**
   * A string that identifies a command. Default: a 32-bit hash (FNV-1a) of bytes or text, or of the
   * JSON of other values.
   */
  readonly digest?: (command: C) => string;
  /** The time of each line, in milliseconds since 1970. Default: lines have no time. */
  readonly now?: () => number;
}

/**
 * Wraps the core with a trace: the same actions for the same inputs, in the same order and at the
 * same time. `options` must contain the configuration of the core; null returns the core itself.
 *
 *     input$              -p----------r---
 *     action$             -(wm)-------(am)-
 *     lines               s(pwm)------(ram)    s: start, written on subscription
 *
 * @example
 * ```ts
 * import { loop, raft, type Adapters, type Recovered } from 'rxraft';
 * import { traced } from 'rxraft/trace';
 *
 * declare const recovered: Recovered<unknown, unknown>;
 * declare const adapters: Adapters;
 *
 * const config = { id: 'a', initialVoters: ['a', 'b', 'c'], ...recovered };
 * loop(traced(raft(config), { ...config, write: console.log }), adapters).subscribe();
 * ```
 */
export function traced<C, S>(
  core: OperatorFunction<Input<C, S>, Action<C, S>>,
  options: TraceOptions<C, S> | null,
): OperatorFunction<Input<C, S>, Action<C, S>> {
  if (options === null) return core;
  return (input$) =>
    defer(() => {
      const trace = new Trace(options);
      return input$.pipe(
        tap((input) => trace.onInput(input)),
        core,
        tap((action) => trace.onAction(action)),
      );
    });
}

interface TracedEntries {
  readonly after: { readonly term: Term; readonly index: LogIndex };
  readonly list: readonly (readonly [Term, string | ClusterConfig | null])[];
}

/** What a node that runs already adds to its recovered state. */
export interface TracedNode {
  readonly role: Role;
  readonly commitIndex: LogIndex;
}

/** Follows the inputs and actions of a node, to know the common fields of the lines. */
export class Trace<C, S> {
  private readonly digest: (command: C) => string;
  private lines = 0;
  private role: Role;
  private term: Term;
  private vote: NodeId | null;
  private commit: LogIndex;
  private config: ClusterConfig;
  /** Without commands: only positions are needed. */
  private readonly log = new MutableLog<C>('none');
  /** The last entry of the log that a write contains. */
  private writtenIndex: LogIndex;
  /** Messages of this turn whose entries begin after the end of `log`. */
  private deferred: (readonly [readonly NodeId[], Message<C>])[] = [];
  /** A cache: the messages, the write and the apply of a turn share their entries. */
  private latest: readonly [LogEntries<C>, TracedEntries] | null = null;

  /** `running`: the trace begins in the middle of a run. Default: the node starts. */
  constructor(
    private readonly options: TraceOptions<C, S>,
    running: TracedNode | null = null,
  ) {
    const { currentTerm = 0, votedFor = null, snapshot = null, entries = null } = options;
    this.digest = options.digest ?? fingerprint;
    this.term = currentTerm;
    this.vote = voteOf(votedFor);
    if (snapshot !== null) this.log.compactTo(snapshot.position);
    if (entries !== null) this.log.replaceAfter(entries);
    this.role = running?.role ?? 'follower';
    this.commit = running?.commitIndex ?? snapshot?.position.index ?? 0;
    this.config = entries?.configs.at(-1)?.config ?? snapshot?.config ?? noCluster;
    this.writtenIndex = lastIndex(this.log);
    if (running === null) this.start();
  }

  private start(): void {
    const { snapshot = null, entries = null, lostPosition: lost, isCopy, votedFor } = this.options;
    const recovered = entries ?? emptyEntries(snapshot?.position ?? origin);
    const fields = { snapshot: withoutData(snapshot), entries: this.traced(recovered) };
    this.write('start', {
      ...fields,
      ...(lost && { lost }),
      ...(isCopy && { isCopy }),
      ...joiningOf(votedFor),
    });
  }

  onInput(input: Input<C, S>): void {
    if (input.type === 'received' && hasInputShape(input)) {
      this.write('receive', { message: this.message(input.message) });
    } else if (input.type === 'snapshotReceived' && hasInputShape(input)) {
      const { from, term: leaderTerm, snapshot } = input;
      this.write('receiveSnapshot', { from, leaderTerm, snapshot: withoutData(snapshot) });
    } else if (input.type === 'persisted') {
      this.write('persisted', { sequence: input.sequence });
    }
  }

  onAction(action: Action<C, S>): void {
    switch (action.type) {
      case 'roleChanged':
        this.onRoleChanged(action.role, action.currentTerm, action.leaderId);
        return;
      case 'configChanged':
        this.config = action.config;
        this.write('configuration', { index: action.index });
        return;
      case 'sendMessage':
        this.onSend([action.to], action.message);
        return;
      case 'broadcastMessage':
        this.onSend(action.to, action.message);
        return;
      case 'installSnapshot':
        this.write('sendSnapshot', {
          to: action.to,
          leaderTerm: action.term,
          snapshot: withoutData(action.snapshot),
        });
        return;
      case 'persist':
        this.onPersist(action);
        return;
      case 'apply':
        this.onCommit(lastIndex(action.entries));
        this.write('apply', { entries: this.traced(action.entries) });
        return;
      case 'restore':
        this.write('restore', { snapshot: withoutData(action.snapshot) });
        return;
      case 'committed':
        this.onCommit(action.commitIndex);
        return;
      default:
        return;
    }
  }

  private onRoleChanged(role: Role, term: Term, leader: NodeId | null): void {
    // A candidate votes for itself (§5.2). Another vote in a new term follows with the write.
    if (term > this.term) this.vote = role === 'candidate' ? this.options.id : null;
    this.role = role;
    this.term = term;
    const event = { follower: 'becomeFollower', candidate: 'becomeCandidate' } as const;
    this.write(role === 'leader' ? 'becomeLeader' : event[role], { leader });
  }

  /** The message shows a leader's new commits and entries before `committed` and `persist` do. */
  private onSend(to: readonly NodeId[], message: Message<C>): void {
    if (message.type === 'appendEntriesCall') {
      const { entries, commitIndex } = message;
      const end = lastIndex(this.log);
      if (entries.prevPosition.index > end) {
        // To a node that was just added. The next message or write contains the entries before it.
        this.deferred.push([to, message]);
        return;
      }
      this.onCommit(commitIndex);
      if (lastIndex(entries) > end) this.onAppend(after(entries, end));
    }
    this.write('send', { to, message: this.message(message) });
  }

  private onCommit(index: LogIndex): void {
    if (index <= this.commit) return;
    this.commit = index;
    this.write('commit', {});
  }

  private onAppend(entries: LogEntries<C>): void {
    this.log.replaceAfter(entries);
    this.write('append', { entries: this.traced(entries) });
    const { deferred } = this;
    this.deferred = [];
    for (const [to, message] of deferred) this.onSend(to, message);
  }

  private onPersist({ sequence, hardState, entries, snapshot }: StorageAction<C, S>): void {
    if (snapshot !== null) {
      if (!contains(this.log, snapshot.position)) this.writtenIndex = snapshot.position.index;
      this.log.compactTo(snapshot.position);
      this.write('snapshot', { snapshot: withoutData(snapshot) });
    }
    if (entries !== null) {
      // Messages may have shown a part of the entries already.
      const shown = entries.prevPosition.index === this.writtenIndex ? lastIndex(this.log) : 0;
      const rest = shown > entries.prevPosition.index ? after(entries, shown) : entries;
      if (rest.length > 0 || rest.prevPosition.index < lastIndex(this.log)) this.onAppend(rest);
    }
    if (hardState !== null) {
      this.term = hardState.currentTerm;
      this.vote = voteOf(hardState.votedFor);
    }
    this.write('persist', {
      sequence,
      hardState: hardState !== null,
      ...joiningOf(hardState?.votedFor),
      entries: entries && this.traced(entries),
      snapshot: withoutData(snapshot),
    });
    this.writtenIndex = lastIndex(this.log);
  }

  private message(message: Message<C>): unknown {
    if (message.type !== 'appendEntriesCall') return message;
    return { ...message, entries: this.traced(message.entries) };
  }

  private traced(entries: LogEntries<C>): TracedEntries {
    if (this.latest?.[0] === entries) return this.latest[1];
    const list: TracedEntries['list'][number][] = [];
    for (const { position, entry } of positionedEntries(entries)) {
      if (entry.type === 'command') list.push([position.term, this.digest(entry.command)]);
      else list.push([position.term, entry.type === 'config' ? entry.config : null]);
    }
    const traced = { after: entries.prevPosition, list };
    this.latest = [entries, traced];
    return traced;
  }

  private write(event: string, fields: object): void {
    const { role, term, vote, commit, config } = this;
    const { id: node, generation: run = 0, write } = this.options;
    const version = this.lines === 0 ? { version: 1 } : {};
    const line = (this.lines += 1);
    const last = lastPosition(this.log);
    const state = { at: this.options.now?.(), role, term, vote, commit, last, config };
    write(JSON.stringify({ ...version, node, run, line, event, ...state, ...fields }));
  }
}

function voteOf(votedFor: NodeId | null): NodeId | null {
  return votedFor === joiningVote ? null : votedFor;
}

function joiningOf(votedFor: NodeId | null | undefined): { readonly isJoining?: true } {
  return votedFor === joiningVote ? { isJoining: true } : {};
}

function withoutData<S>(snapshot: Snapshot<S> | null): Omit<Snapshot<S>, 'data'> | null {
  return snapshot && { position: snapshot.position, config: snapshot.config };
}

/** The entries after an index, which must not be lower than that of `prevPosition`. */
function after<C>(entries: LogEntries<C>, index: LogIndex): LogEntries<C> {
  const skip = index - entries.prevPosition.index;
  if (skip === 0) return entries;
  const before = entries.terms.filter((run) => run.index <= index);
  return {
    prevPosition: { term: before.at(-1)?.term ?? entries.prevPosition.term, index },
    length: entries.length - skip,
    terms: entries.terms.slice(before.length),
    configs: entries.configs.filter((each) => each.index > index),
    commands: entries.commands?.slice(skip) ?? null,
  };
}

/** FNV-1a, 32 bits, as 8 hexadecimal digits. */
export function fingerprint(command: unknown): string {
  const data = command instanceof Uint8Array ? command : codesOf(command);
  let hash = 0x811c9dc5;
  for (const part of data) hash = Math.imul(hash ^ part, 0x01000193);
  return (hash >>> 0).toString(16).padStart(8, '0');
}

function codesOf(command: unknown): Uint8Array {
  const text = typeof command === 'string' ? command : (JSON.stringify(command) ?? '');
  return new TextEncoder().encode(text);
}
