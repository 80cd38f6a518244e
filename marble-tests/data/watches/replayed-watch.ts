/** Replays one recording: checks its order, and derives the resulting state. */
import type { Pair, Recording, Scope, WatchEvent } from './recording.js';
import { isWithin } from './recording.js';
import type { Span } from './spans.js';

/** The values of the watched keys at an index. */
export interface Content {
  readonly index: number;
  readonly values: ReadonlyMap<string, string>;
}

export interface ReplayedWatch {
  readonly name: string;
  readonly scope: Scope;
  /** The indexes for which it received all changes. */
  readonly spans: readonly Span[];
  readonly changes: ReadonlyMap<number, readonly Pair[]>;
  readonly contents: readonly Content[];
  /** The final values by all answers; null: the key was deleted. */
  readonly state: ReadonlyMap<string, string | null>;
  /** Whether a key that is not in `state` does not exist. Otherwise it is unknown. */
  readonly isWhole: boolean;
  readonly faults: readonly string[];
}

export function replayWatch(recording: Recording): ReplayedWatch {
  const walker = new WatchReplay(recording);
  for (const event of recording.events) walker.onEvent(event);
  return walker;
}

/** Keeps only the keys of `scope`. */
export function restrictTo(watch: ReplayedWatch, scope: Scope): ReplayedWatch {
  const isMeant = ([key]: readonly [string, unknown]): boolean => isWithin(scope, key);
  const events = [...watch.changes]
    .map(([index, pairs]) => [index, pairs.filter(isMeant)] as const)
    .filter(([, pairs]) => pairs.length > 0);
  const contents = watch.contents.map(({ index, values }) => ({
    index,
    values: new Map([...values].filter(isMeant)),
  }));
  const { name, spans, state, isWhole, faults } = watch;
  return { name, spans, state, isWhole, faults, scope, changes: new Map(events), contents };
}

/** How the final values differ from `content`, or null. */
export function finalDifference(
  { name, scope, state, isWhole }: ReplayedWatch,
  content: ReadonlyMap<string, string>,
): string | null {
  const isKnown = (key: string): boolean => isWithin(scope, key) && (isWhole || state.has(key));
  for (const key of new Set([...state.keys(), ...content.keys()])) {
    const [event, there] = [state.get(key) ?? null, content.get(key) ?? null];
    if (isKnown(key) && event !== there) {
      return `${name}: ${key} is ${event} by its events, but ${there} in the store`;
    }
  }
  return null;
}

class WatchReplay implements ReplayedWatch {
  readonly name: string;
  readonly scope: Scope;
  readonly spans: Span[] = [];
  readonly changes = new Map<number, readonly Pair[]>();
  readonly contents: Content[] = [];
  readonly faults: string[] = [];
  state = new Map<string, string | null>();
  isWhole: boolean;
  /** It is up to date to this index. */
  private position: number | null;
  /** The pieces of incomplete current values. */
  private pieces: Pair[] = [];
  private pieceIndex: number | null = null;

  constructor({ name, key, isPrefix, from }: Recording) {
    this.name = name;
    this.scope = { key, isPrefix };
    this.position = from === null ? null : from - 1;
    this.isWhole = from === 1;
  }

  onEvent(event: WatchEvent): void {
    if (event.type === 'lost') {
      this.pieces = [];
      this.pieceIndex = null;
      return;
    }
    if (event.type !== 'current' && this.pieceIndex !== null) {
      this.fault(`${event.type} ${event.index} between the pieces of ${this.pieceIndex}`);
    }
    if (event.type !== 'watching') this.checkScope(event.index, event.pairs);
    if (event.type === 'watching') this.onWatching(event.index);
    else if (event.type === 'changes') this.onChanges(event.index, event.pairs);
    else this.onPiece(event.index, event.pairs, event.isLast);
  }

  private checkScope(index: number, pairs: readonly Pair[]): void {
    const [other] = pairs.find(([key]) => !isWithin(this.scope, key)) ?? [];
    if (other !== undefined) this.fault(`${other} at ${index} is not watched`);
  }

  private onWatching(index: number): void {
    const position = this.position ?? index;
    if (index < position) this.fault(`watching ${index} after ${position}`);
    this.advance(index);
  }

  private onChanges(index: number, pairs: readonly Pair[]): void {
    const { position } = this;
    if (position === null) this.fault(`changes ${index} before the first index`);
    if (pairs.length === 0) this.fault(`changes ${index} without a key`);
    if (position !== null && index <= position) {
      this.fault(`changes ${index} after ${position}`);
      return;
    }
    this.advance(index);
    this.changes.set(index, pairs);
    for (const [key, value] of pairs) this.state.set(key, value);
  }

  private onPiece(index: number, pairs: readonly Pair[], isLast: boolean): void {
    if (this.pieceIndex !== null && this.pieceIndex !== index) {
      this.fault(`a piece of ${index} between those of ${this.pieceIndex}`);
    }
    this.pieceIndex = index;
    this.pieces.push(...pairs);
    if (!isLast) return;
    const values = new Map<string, string>();
    for (const [key, value] of this.pieces) {
      if (values.has(key)) this.fault(`${key} twice in the values of ${index}`);
      if (value === null) this.fault(`${key} without a value in the values of ${index}`);
      else values.set(key, value);
    }
    this.pieces = [];
    this.pieceIndex = null;
    if (this.position !== null && index <= this.position) {
      this.fault(`the values of ${index} after ${this.position}`);
      return;
    }
    this.contents.push({ index, values });
    this.state = new Map(values);
    this.isWhole = true;
    this.position = index;
  }

  private advance(index: number): void {
    const after = this.position ?? index;
    if (index > after) this.spans.push({ after, upTo: index });
    this.position = Math.max(after, index);
  }

  private fault(text: string): void {
    this.faults.push(`${this.name}: ${text}`);
  }
}
