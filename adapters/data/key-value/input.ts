/** The rules for input that client, node, HTTP and command line share. They throw a NotApplied. */
import type { Codec } from '../../codec/index.js';
import { NotApplied } from '../../errors.js';
import { encoded } from '../../node/replica/internal.js';

/** HTTP answers it with 413. */
export class TooLarge extends NotApplied {}

export function refuse(text: string): never {
  throw new NotApplied(text);
}

/** Undefined stands for an absent key, so it is no value, whatever the codec accepts. */
export function bytesOf<T>(codec: Codec<T>, given: T, name: 'key' | 'value'): Uint8Array {
  if (name === 'value' && given === undefined)
    refuse('the value is undefined: give one, or use delete');
  const bytes = encoded(codec, given, name);
  return ArrayBuffer.isView(bytes)
    ? bytes
    : refuse(`the ${name} can't be encoded: give a Uint8Array`);
}

export function requireFields(object: unknown, name: string, known: readonly string[]): void {
  if (typeof object !== 'object' || object === null || Array.isArray(object)) {
    refuse(`${name} is an object with ${known.join(', ')}`);
  }
  const other = Object.keys(object).find((field) => !known.includes(field));
  if (other === undefined) return;
  refuse(`${name} has no field ${JSON.stringify(other.slice(0, 40))}: use ${known.join(', ')}`);
}

/**
 * Refuses a bound that selects more keys than any value of it would, as an unset variable does.
 * An empty `end` selects no key.
 */
export function requireBounds<Key>(range: object, encode: (key: Key) => ArrayLike<unknown>): void {
  const all: unknown = Reflect.get(range, 'all');
  if (all === true) return;
  if (all !== undefined) refuse('all must be true, or left out');
  for (const name of ['prefix', 'start', 'end']) {
    if (!(name in range)) continue;
    const bound = Reflect.get(range, name) as Key | undefined;
    if (bound !== undefined && (name === 'end' || encode(bound).length > 0)) continue;
    const fault = bound === undefined ? 'undefined' : 'empty';
    refuse(
      `the ${name} is ${fault}: give one, or add all: true (in a URL, &all) to allow all keys`,
    );
  }
}

export type Warn = (text: string) => void;

/** The names of options can come from data, so the remembered warnings need a bound. */
const maxWarnings = 100;

export function warnOnce(warn: Warn = (text) => console.warn(`rxraft: ${text}`)): Warn {
  const seen = new Set<string>();
  return (text) => {
    if (seen.has(text) || seen.size >= maxWarnings) return;
    seen.add(text);
    warn(text);
  };
}

interface OptionRules {
  readonly known?: readonly string[];
  /** Whether the result is right without this unknown option. Default: only for `consistency`. */
  readonly isHarmless?: (name: string) => boolean;
  readonly warn: Warn;
}

/**
 * Warns of unknown options that are harmless, and refuses the other unknown ones. As a callback of
 * `map`, a method gets an index or an array instead of options.
 */
export function optionsOf<T extends object>(
  given: T | null | undefined,
  method: string,
  { known = [], isHarmless = (name) => name === 'consistency', warn }: OptionRules,
): Partial<T> {
  if (given === undefined || given === null || typeof given === 'number' || Array.isArray(given))
    return {};
  const isObject = typeof given === 'object';
  const unknown = Object.entries(isObject ? given : {}).filter(
    ([name, value]) => value !== undefined && !known.includes(name),
  );
  const refused = unknown.filter(([name]) => !isHarmless(name));
  if (known.length === 0 && (!isObject || refused.length > 0))
    refuse(`${method} takes no further options`);
  if (!isObject) refuse(`give ${known.map((name) => `{ ${name} }`).join(' or ')}`);
  requireFields(Object.fromEntries(refused), method, known);
  for (const [name] of unknown)
    warn(`the option ${JSON.stringify(name.slice(0, 40))} has no effect on ${method}: remove it`);
  return given;
}

export function isStale(options: object): boolean {
  const consistency: unknown = Reflect.get(options, 'consistency') ?? 'linearizable';
  if (consistency === 'stale' || consistency === 'linearizable') return consistency === 'stale';
  return refuse('consistency must be "linearizable" or "stale"');
}

export function positive(number: unknown, name: string): number {
  if (Number.isSafeInteger(number) && (number as number) > 0) return number as number;
  return refuse(`${name} must be a whole number above 0`);
}

export function ttlOf(ms: unknown): number {
  return positive(typeof ms === 'number' ? Math.ceil(ms) : ms, 'ttlMs');
}

/** 0: the text is not a number of seconds. */
export function secondsToMs(text: string): number {
  return /^\d+(\.\d+)?$/.test(text) ? Math.round(Number(text) * 1000) : 0;
}
