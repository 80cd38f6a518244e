/**
 * Records the inputs of a Raft core, and a short text of its actions. `replay` runs the core again
 * from them. The recording has the sizes of commands, their contents only with `valuesOf`, and
 * no snapshot data.
 *
 * # The format, version 1
 *
 * Each line is a JSON object. Most have `turns` of the core of `node`, a list of objects:
 *
 * | field    | meaning                                                               |
 * |----------|-----------------------------------------------------------------------|
 * | `at`     | the time in milliseconds since 1970                                   |
 * | `inputs` | what the core has got since the turn before: each is an `Input`       |
 * | `did`    | the actions that followed, as `summaryOf` has them                    |
 * | `values` | the commands that the turn has added to the log, if they are recorded |
 * | `error`  | the message of the error that has ended the node, instead of `did`    |
 *
 * The first line of a run, and one after some megabytes, is the whole state of the core. It has
 * `recording` (the version of the format), `at`, `isStart` and `state`.
 */
import type { Action } from '../../lib/action.js';
import type { RaftConfig } from '../../lib/config.js';
import type { LogEntries } from '../../lib/entries.js';
import { lastIndex } from '../../lib/entries.js';
import type { Input } from '../../lib/input.js';
import type { Message } from '../../lib/message.js';
import { Node } from '../../lib/node.js';
import type { LogPosition } from '../../lib/position.js';
import type { State } from '../../lib/state.js';

export interface RecorderOptions {
  /** Gets each line, without a line break. If it throws, the recording ends. */
  readonly write: (line: string) => void;
  /** Milliseconds since 1970. Default `Date.now`. */
  readonly now?: () => number;
  /**
   * The turns of this time are written together, which costs less. A killed process loses them.
   * Default 0: each turn is written before its actions take effect.
   */
  readonly delayMs?: number;
  /**
   * The characters after which the whole state is written again. A recording can be read only from
   * there on, so a file that was cut has lost up to this. Default 4 Mi.
   */
  readonly stateEvery?: number;
  /** Returns texts for the command of a log entry. Default: contents are not recorded. */
  valuesOf?(command: unknown): readonly string[];
}

export const recordingVersion = 1;

/** Commands are their sizes in bytes. Snapshots have no data. */
export type RecordedInput = Input<number, null>;

export interface RecordedTurn {
  readonly at: number;
  readonly inputs: readonly RecordedInput[];
  readonly did?: string;
  readonly values?: readonly string[] | undefined;
  readonly error?: string;
}

/** A turn that is not written yet. Inputs and actions never change. */
interface Turn {
  readonly at: number;
  readonly inputs: readonly Input[];
  readonly outcome: readonly Action[] | Error;
}

/**
 * Records the nodes that `create` makes.
 *
 *     const recorder = new Recorder({ write: traceFile({ path }).write });
 *     loop(raft(config, scheduler, recorder.create), adapters)
 */
export class Recorder {
  /** Whether the whole state must be written again. */
  isStateDue = false;
  private turns: Turn[] = [];
  private sizeOf: (command: unknown) => number = () => 0;
  private node = '';
  private characters = 0;
  private isOver = false;
  private timer: ReturnType<typeof setTimeout> | null = null;

  constructor(private readonly options: RecorderOptions) {}

  /** The parameter `create` of `raft`. */
  readonly create = <C, S>(config: RaftConfig<C, S>): Node<C, S> => new RecordedNode(config, this);

  /** `outcome`: the actions, or the error that the core has thrown. */
  add(inputs: Turn['inputs'], outcome: Turn['outcome']): void {
    if (this.isOver) return;
    const { now = Date.now, delayMs = 0 } = this.options;
    this.turns.push({ at: now(), inputs, outcome });
    if (delayMs === 0) this.flush();
    else this.timer ??= setTimeout(this.flush, delayMs);
  }

  /** Serializes the state at once, because the node changes it in place. */
  addState<C, S>(state: State<C, S>, sizeOf: (command: C) => number, isStart: boolean): void {
    this.flush();
    const { now = Date.now } = this.options;
    this.write(() => lineOfState(state, sizeOf, { at: now(), isStart }));
    this.node = state.id;
    this.sizeOf = sizeOf as typeof this.sizeOf;
    this.isStateDue = false;
    this.characters = 0;
  }

  /** Writes what was collected. Call it when the node has ended. */
  readonly flush = (): void => {
    if (this.timer !== null) clearTimeout(this.timer);
    this.timer = null;
    if (this.turns.length === 0) return;
    const turns = this.turns.splice(0);
    this.write(() =>
      JSON.stringify({ turns: turns.map((turn) => this.convert(turn)), node: this.node }),
    );
    this.isStateDue = this.characters > (this.options.stateEvery ?? 4 << 20);
  };

  /** Runs at the flush, because converting in bulk is faster. */
  private convert({ at, inputs: given, outcome }: Turn): RecordedTurn {
    const inputs = given.map((input) => withoutValues(input, this.sizeOf));
    if (outcome instanceof Error) return { at, inputs, error: outcome.message };
    const turn = { at, inputs, did: summaryOf(outcome) };
    if (this.options.valuesOf === undefined) return turn;
    const values = outcome
      .flatMap((action) => (action.type === 'persist' ? (action.entries?.commands ?? []) : []))
      .flatMap((command) =>
        command === undefined ? [] : (this.options.valuesOf?.(command) ?? []),
      );
    return values.length === 0 ? turn : { ...turn, values };
  }

  private write(makeLine: () => string): void {
    if (this.isOver) return;
    try {
      const line = makeLine();
      this.characters += line.length;
      this.options.write(line);
    } catch {
      this.isOver = true;
    }
  }
}

class RecordedNode<C, S> extends Node<C, S> {
  private readonly sizeOf: (command: C) => number;
  private inputs: Input<C, S>[] = [];
  private isStart = true;

  constructor(
    config: RaftConfig<C, S>,
    private readonly recorder: Recorder,
  ) {
    super(config);
    this.sizeOf = config.sizeOf ?? (() => 0);
  }

  override handle(input: Input<C, S>): void {
    if (this.isStart) this.recordState();
    this.inputs.push(input);
    this.attempt(() => super.handle(input));
  }

  override take(): Action<C, S>[] {
    if (this.isStart) this.recordState();
    const actions = this.attempt(() => super.take());
    const { inputs } = this;
    this.inputs = [];
    this.recorder.add(inputs, actions);
    if (this.recorder.isStateDue) this.recordState();
    return actions;
  }

  private attempt<T>(work: () => T): T {
    try {
      return work();
    } catch (error) {
      this.recorder.add(this.inputs, error as Error);
      throw error;
    }
  }

  private recordState(): void {
    this.recorder.addState(this.state, this.sizeOf, this.isStart);
    this.isStart = false;
  }
}

/** The line with the whole state of a node, from which a replay can begin. */
export function lineOfState<C, S>(
  { log, ...state }: State<C, S>,
  sizeOf: (command: C) => number,
  head: { readonly at: number; readonly isStart: boolean },
): string {
  const { base } = log;
  const entries = withSizes(log.slice(base.index, log.lastIndex), sizeOf);
  const saved = { ...state, log: { base, config: log.configAt(base.index), entries } };
  return JSON.stringify({ recording: recordingVersion, ...head, state: saved }, withLists);
}

/** Sets and maps become lists. The data of snapshots is left out. */
function withLists(key: string, value: unknown): unknown {
  if (key === 'data') return null;
  return value instanceof Set || value instanceof Map ? [...value] : value;
}

function withoutValues<C, S>(input: Input<C, S>, sizeOf: (command: C) => number): RecordedInput {
  switch (input.type) {
    case 'received': {
      const { message } = input;
      if (message.type !== 'appendEntriesCall') return { type: 'received', message };
      const entries = withSizes(message.entries, sizeOf);
      return { type: 'received', message: { ...message, entries } };
    }
    case 'proposed':
      return { ...input, commands: input.commands.map(sizeOf) };
    case 'snapshotReceived':
      return { ...input, snapshot: { ...input.snapshot, data: null } };
    case 'snapshotTaken':
      return { ...input, data: null };
    default:
      return input;
  }
}

function withSizes<C>(entries: LogEntries<C>, sizeOf: (command: C) => number): LogEntries<number> {
  const { commands } = entries;
  if (commands === null) return entries as LogEntries<never>;
  const sizes = commands.map((command) => (command === undefined ? undefined : sizeOf(command)));
  return { ...entries, commands: sizes };
}

/** A short text of the actions of a turn, with all numbers that matter to other nodes. */
export function summaryOf(actions: readonly Action[]): string {
  return actions.map(textOfAction).join(', ');
}

function textOfAction(action: Action): string {
  switch (action.type) {
    case 'setElectionTimeout':
      return 'start timer';
    case 'roleChanged':
      return `${action.role} in term ${action.currentTerm}, leader ${action.leaderId ?? 'unknown'}`;
    case 'sendMessage':
      return `send ${textOfMessage(action.message)} to ${action.to}`;
    case 'broadcastMessage':
      return `send ${textOfMessage(action.message)} to ${action.to.join(' ')}`;
    case 'installSnapshot':
      return `send snapshot ${action.snapshot.position.index} to ${action.to}`;
    case 'persist': {
      const { sequence, hardState, entries, snapshot } = action;
      const vote = hardState && ` vote ${hardState.currentTerm} ${hardState.votedFor ?? 'none'}`;
      const log = entries && ` entries ${rangeOf(entries)}`;
      const state = snapshot && ` snapshot ${snapshot.position.index}`;
      return `write ${sequence}:${vote ?? ''}${log ?? ''}${state ?? ''}`;
    }
    case 'apply':
      return `apply ${rangeOf(action.entries)}`;
    case 'restore':
      return `restore ${action.snapshot.position.index}`;
    case 'accepted':
      return `accept at ${action.firstPosition.index}`;
    case 'rejected':
      return `reject: ${action.reason}`;
    case 'transferred':
      return `transferred to ${action.leaderId}`;
    case 'readReady':
      return `answer ${action.reads.length} reads at ${action.index}`;
    case 'readRefused':
      return `refuse ${action.reads.length} reads: ${action.reason}`;
    case 'committed':
      return `commit ${action.commitIndex}`;
    case 'configChanged':
      return `members ${action.config.voters.join(' ')} at ${action.index}`;
    case 'dropped':
      return `drop from ${action.from ?? 'unknown'}: ${action.reason}`;
  }
}

function rangeOf(entries: LogEntries): string {
  return `${entries.prevPosition.index + 1}-${lastIndex(entries)}`;
}

/** A short text of a message, with all its fields but the commands. */
export function textOfMessage(message: Message): string {
  const { type, term } = message;
  switch (message.type) {
    case 'appendEntriesCall': {
      const { round, entries, commitIndex } = message;
      const range = `${rangeOf(entries)} after ${textOf(entries.prevPosition)}`;
      return `${type} ${term}.${round} ${range} c${commitIndex}`;
    }
    case 'appendEntriesReply': {
      const { round, refused, lastPosition } = message;
      return `${type} ${term}.${round} ${refused ? 'refused' : 'up to'} ${textOf(lastPosition)}`;
    }
    case 'preVoteCall':
      return `${type} ${term} last ${textOf(message.lastPosition)}`;
    case 'requestVoteCall': {
      const transfer = message.isTransfer ? ' transfer' : '';
      return `${type} ${term}${transfer} last ${textOf(message.lastPosition)}`;
    }
    case 'requestVoteReply':
      return `${type} ${term} ${message.voteGranted ? 'yes' : 'no'}`;
    case 'removalNotice':
      return `${type} ${term} at ${textOf(message.position)}`;
    default:
      return `${type} ${term}`;
  }
}

const textOf = ({ term, index }: LogPosition): string => `${index}/${term}`;
