/** Finds a reducer that limits the rate of its node. */

/** A command is slow from this time on: it limits the node to 500 commands a second. */
const slowMs = 2;

/**
 * Warn when slow commands outnumber fast ones by this many. A single slow command may be a pause
 * for garbage collection.
 */
const slowCommands = 20;

/** While the reducer is fast, one in this many commands is timed. */
const sampleInterval = 13;

/** Copying fewer entries than this can't explain a slow reducer. */
const manyEntries = 1000;

/** Warns once when a reducer is slow, and names the collection that it probably copies. */
export class SlowReducerWarning {
  private slow = 0;
  private samplePosition = 0;

  constructor(private readonly warn: (text: string) => void) {}

  /** Call it once before each command. Returns whether to time the reducer. */
  sampleNextCommand(): boolean {
    this.samplePosition = (this.samplePosition + 1) % sampleInterval;
    return this.slow > 0 || this.samplePosition === 1;
  }

  /** Records the duration of a sampled command. `state` is the reducer's input. */
  onApplied(ms: number, state: unknown): void {
    if (ms < slowMs) {
      this.slow = Math.max(this.slow - 1, 0);
      return;
    }
    this.slow += 1;
    if (this.slow !== slowCommands) return;
    this.slow = Infinity;
    this.warn(`the reducer takes ${Math.round(ms)} ms for a command. ${adviceFor(state)}`);
  }
}

function adviceFor(state: unknown): string {
  const [name, entries] = largestIn(state);
  if (entries < manyEntries) return 'All other commands wait meanwhile';
  return (
    `${name} has ${entries} entries, and a reducer that copies them takes longer with each. ` +
    'Use an OrderedMap or a List of the package "immutable": a change of it copies only a few'
  );
}

type Part = readonly [name: string, entries: number];

/** The state, or the part of it with the most entries that are copied for a change. */
function largestIn(state: unknown): Part {
  const own: Part = ['the state', entriesOf(state)];
  if (own[1] >= manyEntries || own[1] === 0) return own;
  return Object.entries(state as object)
    .map(([key, value]): Part => [`state.${key}`, entriesOf(value)])
    .reduce((largest, each) => (each[1] > largest[1] ? each : largest), own);
}

function entriesOf(value: unknown): number {
  if (value instanceof Map || value instanceof Set) return value.size;
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return 0;
  const prototype: unknown = Object.getPrototypeOf(value);
  const isCopied = prototype === Object.prototype || prototype === Array.prototype;
  return isCopied ? Object.keys(value).length : 0;
}
