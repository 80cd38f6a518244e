/**
 * Records the inputs of a Raft core, and a short text of its actions. `replay` runs the core again
 * from them. The recording has the sizes of commands, their contents only with `valuesOf`, and
 * no snapshot data.
 *
 * # The format, version 2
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
 * With `delayMs`, these lines are `Packed`, and `unpackJson` restores them.
 *
 * The first line of a run, and one after some megabytes, is the whole state of the core. It has
 * `recording` (the version of the format), `at`, `isStart` and `state`.
 */
import type { Action } from '../../lib/action.js';
import type { RaftConfig } from '../../lib/config.js';
import { estimateSize } from '../../lib/estimate.js';
import type { Input } from '../../lib/input.js';
import { Node } from '../../lib/node.js';
import type { State } from '../../lib/state.js';
import type { Packed } from './text-writer.js';
import { PackedJson, unpackedLength, unpackJson } from './text-writer.js';
import type { RecordedInput } from './turn-text.js';
import { withSizes, writeInput, writeSummary } from './turn-text.js';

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
   * The unpacked characters after which the whole state is written again. A recording can be read
   * only from there on, so a file that was cut has lost up to this. Default 4 Mi.
   */
  readonly stateEvery?: number;
  /** Returns texts for the command of a log entry. Default: contents are not recorded. */
  valuesOf?(command: unknown): readonly string[];
}

export const recordingVersion = 2;

export interface RecordedTurn {
  readonly at: number;
  readonly inputs: readonly RecordedInput[];
  readonly did?: string;
  readonly values?: readonly string[] | undefined;
  readonly error?: string;
}

interface Turn {
  readonly at: number;
  readonly inputs: readonly Input[];
  readonly outcome: readonly Action[] | Error;
}

/** A `Recorder` that packs its lines at any `delayMs`. So a page needs no code to unpack them. */
export class PackingRecorder {
  /** Whether the whole state must be written again. */
  isStateDue = false;
  /** The turns that `flush` will pack. They are immutable, so they need no copy. */
  private turns: Turn[] = [];
  private readonly json = new PackedJson();
  private sizeOf: (command: unknown) => number = () => 0;
  private node = '';
  private characters = 0;
  private isOver = false;
  private timer: ReturnType<typeof setTimeout> | null = null;

  constructor(protected readonly options: RecorderOptions) {}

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
    const { stateEvery = 4 << 20 } = this.options;
    const turns = this.turns.splice(0);
    this.write(() => {
      for (const turn of turns) this.addTurn(turn);
      this.json.add`}],"node":"${this.node}"}`;
      return this.format(this.json.take());
    });
    this.isStateDue = this.characters > stateEvery;
  };

  protected format(packed: Packed): string {
    return JSON.stringify(packed);
  }

  /** Leaves the object of the turn open: the next turn or `flush` closes it. */
  private addTurn({ at, inputs, outcome }: Turn): void {
    const { json, options } = this;
    if (json.isEmpty) json.add`{"turns":[{"at":${at},"inputs":[`;
    else json.add`},{"at":${at},"inputs":[`;
    inputs.forEach((input, index) => {
      if (index > 0) json.add`,`;
      writeInput(json, input, this.sizeOf);
    });
    if (outcome instanceof Error) return json.add`],"error":"${outcome.message}"`;
    json.add`],"did":"`;
    writeSummary(json, outcome);
    json.add`"`;
    if (options.valuesOf === undefined) return;
    const values = outcome
      .flatMap((action) => (action.type === 'persist' ? (action.entries?.commands ?? []) : []))
      .flatMap((command) => (command === undefined ? [] : (options.valuesOf?.(command) ?? [])));
    if (values.length > 0) json.add([`,"values":${JSON.stringify(values)}`]);
  }

  private write(makeLine: () => string): void {
    if (this.isOver) return;
    try {
      const line = makeLine();
      this.characters += unpackedLength(line);
      this.options.write(line);
    } catch {
      this.isOver = true;
    }
  }
}

/**
 * Records the nodes that `create` makes.
 *
 *     const recorder = new Recorder({ write: traceFile({ path }).write });
 *     loop(raft({ ...config, ...store.recovered }, scheduler, recorder.create), adapters)
 */
export class Recorder extends PackingRecorder {
  protected override format(packed: Packed): string {
    return this.options.delayMs ? super.format(packed) : unpackJson(packed);
  }
}

class RecordedNode<C, S> extends Node<C, S> {
  private readonly sizeOf: (command: C) => number;
  private inputs: Input<C, S>[] = [];
  private isStart = true;

  constructor(
    config: RaftConfig<C, S>,
    private readonly recorder: PackingRecorder,
  ) {
    super(config);
    this.sizeOf = config.sizeOf ?? estimateSize;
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
