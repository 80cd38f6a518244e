/**
 * Freezes states. A snapshot is encoded while commands are applied, so a change in place would get
 * into it on some nodes, and not on others. And a command that fails must leave no change behind.
 */
import { isCollection, isInnerNode, isLazy } from './immutable.js';
import { isDate, isMap, isObject, isRecord, isSet } from './realms.js';
import { aBuffer, noPrototype, pathAlong, validateRestorable } from './restorable.js';

/**
 * Freezes a value and all that is in it: a later change in place throws a TypeError. Bytes, private
 * fields, and a Map, Set or Date that the program has frozen itself can't be protected.
 *
 * `previous` is an earlier state that this function or `freezeState` has frozen. What the value
 * shares with it is skipped, so only new objects cost time. Never throws, and returns the value.
 */
export function freeze<T>(value: T, previous?: unknown): T {
  if (isObject(value) && value !== previous) new Walk(false).run(value, previous);
  return value;
}

/**
 * Like `freeze`, but throws a TypeError for a new value that a snapshot restores as something else:
 * a node that was restored from one would answer differently.
 */
export function freezeState<T>(state: T, previous?: unknown): T {
  if (isObject(state) && state !== previous) new Walk(true).run(state, previous);
  return state;
}

/** What V8, SpiderMonkey and JavaScriptCore throw for a frozen object, and `freeze` for a Map. */
const frozenTexts = [
  /^Cannot (assign to read only|delete|redefine) property:? /,
  /^Cannot (add|define) property .*, object is not extensible$/s,
  /^(".*"|\d+) is read-only$|^property .* is non-configurable and can't be deleted$/s,
  /^can't define (array index property past the end|property .* is not extensible$)/s,
  /^(Attempted to assign to readonly|Unable to delete) property\.$/,
  /^Attempting to define property on object that is not extensible\.$/,
  /^a state can't be changed in place/,
];

/** Whether this is the error for an attempt to change a frozen value. */
export function isChangeInPlace(error: unknown): boolean {
  const text = textOfTypeError(error);
  return frozenTexts.some((pattern) => pattern.test(text));
}

const refusalText = "a state can't have ";

/** Whether `freezeState` or `freezeUntried` has thrown this error. */
export function isStateRefusal(error: unknown): boolean {
  return textOfTypeError(error).startsWith(refusalText);
}

/** Empty for any other error. It may be of another realm. */
function textOfTypeError(error: unknown): string {
  const { name, message } = Object(error) as Partial<Error>;
  return name === 'TypeError' && typeof message === 'string' ? message : '';
}

/**
 * The objects whose walk took at least `workToRemember`, and whether it validated them. They cost
 * nothing if a command moves them. To remember each object would cost more than to visit it again.
 */
const walked = /* @__PURE__ */ new WeakMap<object, boolean>();
const workToRemember = 64;

/** Deeper objects wait in a list, so that the stack does not overflow. */
const maxDepth = 200;

/** How many items of one list are searched in the previous list. Others are visited again. */
const maxSearches = 8;

const none: readonly unknown[] = [];

type Entries = ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>;

/** Visits what a value does not share with the same place in the previous one. */
class Walk {
  /** The objects from the root to the current one. */
  private readonly chain: object[] = [];
  private readonly remembered: object[] = [];
  private deferred: Set<object> | null = null;
  /** An object counts as 1. */
  private work = 0;

  constructor(private readonly validates: boolean) {}

  run(root: object, previous: unknown): void {
    try {
      this.visit(root, previous);
      for (const each of this.deferred ?? []) this.visit(each, undefined);
    } catch (error) {
      // They may contain a deferred object.
      for (const each of this.remembered) walked.delete(each);
      throw error;
    }
  }

  private visit(value: object, previous: unknown): void {
    const { chain, work, validates } = this;
    const wasValidated = walked.get(value);
    if (wasValidated === true || wasValidated === validates) return;
    const depth = chain.length;
    if (depth === maxDepth) return void (this.deferred ??= new Set()).add(value);
    chain.push(value);
    this.work += 1;
    try {
      this.freezeParts(value, previous);
    } catch (error) {
      // A getter or a proxy may throw.
      if (validates) throw error;
    }
    chain.pop();
    if (this.work - work < workToRemember) return;
    walked.set(value, validates);
    this.remembered.push(value);
  }

  private freezeParts(value: object, previous: unknown): void {
    // Unlike a loop, `Object.values` skips holes and includes named properties.
    const items = Array.isArray(value) ? Object.values(value) : undefined;
    const fault = this.validates ? validateRestorable(value, items) : null;
    if (fault !== null) throw new TypeError(`${refusalText}${fault} (at ${pathAlong(this.chain)})`);
    if (items !== undefined) {
      const olds: readonly unknown[] = Array.isArray(previous) ? previous : none;
      // A frozen array is slow to read. A much longer one may be sparse, and too long to copy.
      this.visitItems(items, olds.length < 2 * items.length ? [...olds] : olds);
    } else if (isRecord(value)) {
      this.visitFields(value, previous);
    } else if (isCollection(value)) {
      return isLazy(value) ? undefined : this.visitInner(value, previous);
    } else if (isMap(value) || isSet(value)) {
      const old = isObject(previous) && (isMap(previous) || isSet(previous)) ? previous : null;
      if (isMap(value)) this.visitEntries(value, old, 'keys');
      this.visitEntries(value, old, 'values');
      freezeContainer(value);
    } else if (isDate(value)) {
      if (Object.isExtensible(value)) Object.defineProperties(value, dateSetters);
    } else if (ArrayBuffer.isView(value) || value instanceof RegExp) {
      // A search writes the field `lastIndex` of its pattern.
      return;
    } else {
      this.visitFields(value, previous);
    }
    Object.freeze(value);
  }

  private visitFields(value: object, previous: unknown): void {
    const olds = isObject(previous) ? previous : undefined;
    let count = 0;
    // Faster than `Object.values`, which allocates an array.
    for (const key in value) {
      const item = (value as Record<string, unknown>)[key];
      count += 1;
      if (!isObject(item)) continue;
      const old = olds?.[key];
      if (item !== old && Object.hasOwn(value, key)) this.visit(item, old);
    }
    this.work += count >> 3;
  }

  private visitEntries(value: Entries, previous: Entries | null, part: 'keys' | 'values'): void {
    // Most keys are texts or numbers, and need no comparison.
    for (const item of value[part]()) {
      if (!isObject(item)) continue;
      return this.visitItems([...value[part]()], previous ? [...previous[part]()] : none);
    }
    this.work += value.size >> 3;
  }

  /** `immutable` keeps caches in its collections and their nodes, so those are not frozen. */
  private visitInner(value: object, previous: unknown, isNode = false): void {
    for (const key of Object.keys(value)) {
      const item = (value as Record<string, unknown>)[key];
      if (!isObject(item)) continue;
      const old = isObject(previous) ? previous[key] : undefined;
      if (item === old) continue;
      if (Array.isArray(item)) this.visitItems(item, Array.isArray(old) ? old : none, true);
      else if (isNode) continue;
      else if (isInnerNode(item)) this.visitInner(item, old, true);
      else this.visit(item, old);
    }
  }

  private visitItems(items: readonly unknown[], olds: readonly unknown[], isInner = false): void {
    // How far the items have moved, as after an insertion or a removal.
    let shift = 0;
    let searches = 0;
    if (!isInner) this.work += items.length >> 3;
    for (let at = 0; at < items.length; at += 1) {
      at = nextChange(items, olds, at, shift);
      const item = items[at];
      const old = at + shift < olds.length ? olds[at + shift] : undefined;
      if (!isObject(item)) continue;
      const isNext = at + shift + 1 < olds.length && olds[at + shift + 1] === item;
      const found = isNext ? at + shift + 1 : searches++ < maxSearches ? olds.indexOf(item) : -1;
      if (found >= 0) shift = found - at;
      else if (isInner && isInnerNode(item)) this.visitInner(item, old, true);
      else this.visit(item, old);
    }
  }
}

/** The first place from `from` on whose item is not the old one. */
function nextChange(
  items: readonly unknown[],
  olds: readonly unknown[],
  from: number,
  shift: number,
): number {
  const end = Math.min(items.length, olds.length - shift);
  let at = from;
  // `===` would load each item from memory, to check for NaN.
  while (at < end && Object.is(items[at], olds[at + shift])) at += 1;
  return at;
}

/** Freezes one level. Returns false if the value is not a plain container, or already frozen. */
export function freezeContainer(value: unknown): boolean {
  if (!isObject(value) || Object.isFrozen(value)) return false;
  if (isMap(value)) Object.defineProperties(value, { set: refused, ...refusedMethods });
  else if (isSet(value)) Object.defineProperties(value, { add: refused, ...refusedMethods });
  else if (!Array.isArray(value) && !isRecord(value)) return false;
  Object.freeze(value);
  return true;
}

/** `Object.freeze` alone does not protect the items of a Map or a Set, or the time of a Date. */
const refused = {
  value: () => {
    throw new TypeError("a state can't be changed in place: return a changed copy");
  },
};
const refusedMethods = { delete: refused, clear: refused };

/** Unlike a field, a getter takes no memory in each Date. */
const refusedSetter = { get: () => refused.value };
const dateSetters = /* @__PURE__ */ Object.fromEntries(
  Object.getOwnPropertyNames(Date.prototype)
    .filter((name) => name.startsWith('set'))
    .map((name) => [name, refusedSetter]),
);

/**
 * The frozen containers of refused states. They must be validated again: otherwise an invalid
 * constant of a reducer would pass the second time, except on a restarted node.
 */
const unvalidated = new WeakSet();

/**
 * The rule for a replica's entries that no leader has tried. Their outcomes must never change. It
 * freezes only plain containers, and stops at what is frozen already. A command is not validated.
 */
export function freezeUntried<T>(state: T, isCommand = false): T {
  const rest: object[] = [];
  const visited: object[] = [];
  for (let each: unknown = state; isObject(each); each = rest.pop()) {
    const fault = isCommand ? null : validatePrototype(each);
    if (fault !== null) {
      for (const container of visited) unvalidated.add(container);
      throw new TypeError(refusalText + fault);
    }
    if (!freezeContainer(each) && (isCommand || !unvalidated.delete(each))) continue;
    visited.push(each);
    if (Array.isArray(each) || isMap(each) || isSet(each)) {
      const items: Iterable<unknown> = Array.isArray(each) ? Object.values(each) : each.values();
      for (const item of items) if (isObject(item)) rest.push(item);
      continue;
    }
    for (const key in each) {
      const item = each[key];
      if (isObject(item) && Object.hasOwn(each, key)) rest.push(item);
    }
  }
  if (isObject(state) && !isCommand) untried.add(state);
  return state;
}

const untried = /* @__PURE__ */ new WeakSet();

/** Freezes what `freezeUntried` has left out. Call it before a tried command gets the state. */
export function freezeRest(state: unknown): void {
  if (isObject(state) && untried.delete(state)) freeze(state);
}

function validatePrototype(value: object): string | null {
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === null) return noPrototype;
  return value instanceof Uint8Array && prototype !== Uint8Array.prototype ? aBuffer : null;
}
