/** A broken invariant: how to reproduce it, and its history as a diagram. */
import { isInstance } from '../../../../lib/internal.js';
import type { HistoryLine } from './history.js';

/** Options that reproduce a run: `simulate({ …options, ...violation.reproduction })`. */
export interface Reproduction {
  readonly seed: number;
  readonly nodes: number;
  readonly steps: number;
  /** Names of faults and requests to leave out. */
  readonly without: readonly string[];
}

export class Violation extends Error {
  override readonly name = 'Violation';
  readonly seed: number;

  constructor(
    /** Begins with the invariant in parentheses: `(1)` to `(10)`, `(L)` for liveness, and so on. */
    readonly rule: string,
    readonly reproduction: Reproduction,
    /** All events in order. The last one is the violation. */
    readonly history: readonly HistoryLine[],
    /** Names of the faults and requests that led to it, in order: see `Reproduction.without`. */
    readonly decisions: readonly string[],
    readonly digest: string,
  ) {
    super(`seed ${reproduction.seed}: ${rule}`);
    this.seed = reproduction.seed;
  }

  /** The last 72 events as a marble diagram, with a legend and a line of text for each event. */
  get diagram(): string {
    return this.draw();
  }

  draw(options?: DiagramOptions): string {
    return diagramOf(this.history, options);
  }

  /** @internal */
  static 'rxraft.brand'(): string {
    return 'Violation';
  }

  /** @internal */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this);
  }
}

export interface DiagramOptions {
  /** How many events to show, counted from the end. Default 72. */
  readonly events?: number;
  /** Columns. A longer diagram continues below. Default 72. */
  readonly width?: number;
}

const legend: readonly (readonly [mark: string, meaning: string])[] = [
  ['t', 'times out'],
  ['C', 'candidate'],
  ['L', 'leader'],
  ['F', 'follower'],
  ['q', 'vote request received'],
  ['v', 'vote received'],
  ['e', 'entries received'],
  ['a', 'acknowledgement received'],
  ['w', 'written'],
  ['c', 'commits'],
  ['p', 'write requested'],
  ['r', 'read requested'],
  ['m', 'membership change requested'],
  ['d', 'request done'],
  ['x', 'request failed, or node stopped'],
  ['u', 'request with unknown outcome'],
  ['M', 'new configuration'],
  ['n', 'removal notice received'],
  ['E', 'exclusion notice received'],
  ['s', 'takes a snapshot'],
  ['S', 'receives a snapshot'],
  ['X', 'down'],
  ['R', 'starts'],
  ['W', 'disk wiped, or replaced by a copy'],
  ['2', 'second process with this id'],
  ['Z', 'paused'],
  ['z', 'resumed'],
  ['#', 'disk stalls'],
  ['~', 'clock rate changes'],
  ['b', 'burst of requests'],
  ['/', 'partition'],
  ['=', 'partition ends'],
  ['+', 'faults end'],
  ['-', 'stays faulty'],
  ['!', 'violation'],
];

/** Time runs to the right, a line for each node, a column for each event. */
export function diagramOf(
  history: readonly HistoryLine[],
  { events = 72, width = 72 }: DiagramOptions = {},
): string {
  const shown = history.slice(-events);
  const nodes = [...new Set(shown.map(nameOf))].sort();
  const parts: string[] = [];
  for (let start = 0; start < shown.length; start += width) {
    const part = shown.slice(start, start + width);
    const lines = nodes.map((node) => {
      const marks = part.map((line) => (nameOf(line) === node ? line.mark : '-'));
      return `${node.padEnd(8)}${marks.join('')}`;
    });
    const title = `from ${part[0]?.timeMs ?? 0} to ${part.at(-1)?.timeMs ?? 0} ms`;
    parts.push([title, ...lines].join('\n'));
  }
  const used = new Set(shown.map(({ mark }) => mark));
  const meanings = legend.filter(([mark]) => used.has(mark)).map((each) => each.join(' '));
  return [...parts, wrap(meanings, width + 8), tableOf(shown)].join('\n\n');
}

function nameOf({ node }: HistoryLine): string {
  return node ?? 'cluster';
}

function wrap(words: readonly string[], width: number): string {
  const lines: string[] = [];
  let line = '';
  for (const word of words) {
    if (line.length > 0 && line.length + word.length + 2 > width) {
      lines.push(`${line},`);
      line = '';
    }
    line = line === '' ? word : `${line}, ${word}`;
  }
  return [...lines, line].join('\n');
}

function tableOf(shown: readonly HistoryLine[]): string {
  return shown
    .map((line) => {
      const time = line.timeMs.toFixed(3).padStart(10);
      return `${time}  ${line.mark}  ${nameOf(line).padEnd(8)}${line.text}`;
    })
    .join('\n');
}
