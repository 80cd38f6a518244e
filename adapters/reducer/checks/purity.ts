/** Finds reducers that would not do the same on each node. */
import { shared } from '../../shared.js';

type Owner = Record<string, (...given: unknown[]) => unknown>;

const functions = [
  ['Date', 'now'],
  ['Math', 'random'],
  ['performance', 'now'],
  ['crypto', 'randomUUID'],
  ['crypto', 'getRandomValues'],
] as const;

/** Only the first commands are observed, because that takes some microseconds for each. */
const observedCommands = 1000;

const innerReducers = /* @__PURE__ */ shared(
  'innerReducers',
  new WeakMap<object, readonly object[]>(),
);

/** Notes the reducers that a wrapping reducer calls, for `sourceOf`. */
export function noteInnerReducers(reducer: object, inner: readonly object[]): void {
  innerReducers.set(reducer, inner);
}

/** The source text of a reducer, or of those that it wraps. */
export function sourceOf(reducer: unknown): string {
  return (
    innerReducers
      .get(reducer as object)
      ?.map(sourceOf)
      .join('\n') ?? String(reducer)
  );
}

/** Warns once when a reducer calls a clock or a random function. */
export class PurityWarning {
  hasWarned = false;
  private left = observedCommands;

  /** `source`: the source text of the reducer. */
  constructor(
    private readonly warn: (text: string) => void,
    private readonly source = '',
  ) {}

  /** Returns what the reducer returns. Observes the first commands only. */
  run<Result>(reduce: () => Result): Result {
    if (this.left === observedCommands && hasNewDate(this.source)) this.onCall('new Date()');
    if (this.left <= 0) return reduce();
    this.left -= 1;
    const stop = observeCalls((name) => this.onCall(name));
    try {
      return reduce();
    } finally {
      stop();
    }
  }

  private onCall(name: string): void {
    if (this.hasWarned) return;
    this.hasWarned = true;
    this.left = 0;
    const advice = 'gives another value on each node: put the value into the command';
    this.warn(`the reducer calls ${name}, which ${advice}`);
  }
}

/**
 * Finds `new Date` without arguments, outside of comments. Replacing the global `Date` would find
 * more, but could change what a reducer does: `value.constructor === Date` would be false.
 */
function hasNewDate(source: string): boolean {
  const code = source.replace(/\/\/.*|\/\*[^]*?\*\//g, '');
  return /\bnew Date\b(?!\s*\(\s*[^\s)])/.test(code);
}

/** Reports calls until the returned function is called. */
function observeCalls(onCall: (name: string) => void): () => void {
  const undo: (() => void)[] = [];
  for (const [ownerName, name] of functions) {
    const owner = (globalThis as unknown as Record<string, Owner | undefined>)[ownerName];
    const original = owner?.[name];
    if (owner === undefined || original === undefined) continue;
    const observed = (...given: unknown[]): unknown => {
      onCall(`${ownerName}.${name}()`);
      return original.apply(owner, given);
    };
    undo.push(replace(owner, name, observed));
  }
  return () => {
    for (const each of undo) each();
  };
}

/** Returns a function that undoes it. */
function replace(owner: object, name: string, value: unknown): () => void {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  // The methods of `crypto` are inherited: an own property hides them.
  const isReplaced = Reflect.defineProperty(owner, name, {
    value,
    configurable: true,
    writable: true,
    enumerable: before?.enumerable ?? false,
  });
  return () => {
    if (!isReplaced) return;
    if (before === undefined) Reflect.deleteProperty(owner, name);
    else Reflect.defineProperty(owner, name, before);
  };
}
