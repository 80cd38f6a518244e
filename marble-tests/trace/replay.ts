/** Merges the traces of all nodes and replays them. Memory does not grow with their length. */
import type { Line } from './line.js';
import { parseLine } from './line.js';
import type { Summary } from './model.js';
import { Model } from './model.js';

const stepLines = 1000;

/**
 * Replays the traces in causal order: each message is received after it was sent. Messages that
 * were never sent come last, where the model rejects them. Throws a Violation.
 */
export function replayNodes(traces: readonly Iterable<string>[]): Summary {
  const steps = replaySteps(traces);
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
  }
}

/**
 * The same in steps, so that the caller can do other work in between. Yields the count of lines.
 */
export function* replaySteps(traces: readonly Iterable<string>[]): Generator<number, Summary> {
  const model = new Model();
  const rests = traces.map((trace) => new Remaining(model, trace));
  for (;;) {
    const before = model.summary.lines;
    for (const rest of rests) {
      while (rest.isReady) {
        rest.take();
        if (model.summary.lines % stepLines === 0) yield model.summary.lines;
      }
    }
    if (model.summary.lines > before) continue;
    const stuck = rests.find((rest) => !rest.isOver);
    if (stuck === undefined) return model.summary;
    stuck.take();
  }
}

type Read = readonly [text: string, line: Line | null];

/** The remaining lines of one trace. */
class Remaining {
  private readonly lines: Iterator<Read, undefined>;
  private next: Read | null;

  constructor(
    private readonly model: Model,
    trace: Iterable<string>,
  ) {
    this.lines = completeLines(trace);
    this.next = this.read();
  }

  get isOver(): boolean {
    return this.next === null;
  }

  /** Whether there is a next line, and the message that it receives was sent. */
  get isReady(): boolean {
    if (this.next === null) return false;
    const [, line] = this.next;
    return line === null || this.model.wasSent(line);
  }

  take(): void {
    if (this.next === null) return;
    const [text, line] = this.next;
    if (line === null) this.model.take(text);
    else this.model.takeLine(line, text);
    this.next = this.read();
  }

  private read(): Read | null {
    return this.lines.next().value ?? null;
  }
}

/**
 * Skips partial lines of killed processes: the last line of a run, if it is not JSON. Its event
 * never took effect.
 */
function* completeLines(trace: Iterable<string>): Generator<Read, undefined> {
  let incomplete: string | null = null;
  for (const text of trace) {
    // A new process may add an empty line to end a partial one.
    if (text === '') continue;
    if (incomplete !== null && !text.startsWith('{"version":')) yield [incomplete, null];
    const line = readLine(text);
    incomplete = line === null && !isJson(text) ? text : null;
    if (incomplete === null) yield [text, line];
  }
}

/** Null for an invalid line: the model reports the reason. */
function readLine(text: string): Line | null {
  try {
    return parseLine(text);
  } catch {
    return null;
  }
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
