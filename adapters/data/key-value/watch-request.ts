/** What a user asks to watch, and which parts of the answers belong to it. */
import { isCount } from '../../node/replica/internal.js';
import type { KeyChange } from '../store/internal.js';
import { allKeys, contains, positionAfter, toKey } from '../store/internal.js';
import type { Watched, WatchOptions } from './client-types.js';
import type { Warn } from './input.js';
import { optionsOf, refuse, requireBounds } from './input.js';
import type { NamedAnswer, WatchAnswer, WatchRequest } from './protocol.js';
import { validateRequest } from './protocol.js';
import type { KeyRange } from './typed-transactions.js';

const ofPosition = ['after', 'from', 'history'];

/** A watch that ignored one of these would report other changes than the caller asks for. */
const selecting = [...ofPosition, 'key', 'prefix', 'start', 'end'];

/** Throws a NotApplied. Without `warn`, it also refuses harmless options. */
export function watchRequest<Key>(
  watched: Watched<Key>,
  options: WatchOptions | undefined,
  encode: (key: Key) => Uint8Array,
  warn: Warn = refuse,
): WatchRequest {
  const isHarmless = (name: string): boolean => {
    if (name === 'revision') return (options?.after ?? options?.from) !== undefined;
    const isInBoth = Reflect.get({ ...watched }, name) === Reflect.get({ ...options }, name);
    return isInBoth || !selecting.includes(name);
  };
  const rules = { known: ofPosition, isHarmless, warn };
  const { from, after, history } = optionsOf(options, 'watch', rules);
  if (after !== undefined && (from !== undefined || !isCount(after))) {
    refuse('give either after, which is a revision or 0, or from');
  }
  if (!isCount(from ?? 0)) refuse('from must be a log index');
  if (history !== undefined && (typeof history !== 'string' || !/^[\w-]{0,64}$/.test(history))) {
    refuse('history must be that of a list, an event or the status, or empty');
  }
  const { key, prefix, all } = Object(watched) as KeyRange<Key> & { readonly key?: Key };
  const isPrefix = prefix !== undefined || all === true;
  if (isPrefix === (key !== undefined)) refuse('watch either { key }, { prefix } or { all: true }');
  if (isPrefix) requireBounds(watched, encode);
  const first = isPrefix ? prefix : key;
  // An entry or a change names its key, and has no options.
  if (!('value' in watched)) {
    const known = isPrefix ? ['prefix', 'start', 'end', 'all'] : ['key'];
    optionsOf(watched, 'what is watched', { ...rules, known });
  }
  const request = {
    type: 'watch',
    key: first === undefined ? new Uint8Array() : encode(first),
    isPrefix,
    history,
    ...(after === undefined ? { from: from ?? null } : positionAfter(after)),
  } as const;
  const fault = validateRequest(request);
  return fault === null ? request : refuse(fault);
}

/** Applies `start` and `end`. The protocol has only prefixes. */
export function rangeFilter<Key>(
  watched: Watched<Key>,
  encode: (key: Key) => Uint8Array,
): (answer: NamedAnswer) => NamedAnswer {
  const { start, end } = watched as KeyRange<Key>;
  if (start === undefined && end === undefined) return (answer) => answer;
  const range = {
    start: start === undefined ? allKeys.start : toKey(encode(start)),
    end: end === undefined ? allKeys.end : toKey(encode(end)),
  };
  const isWithin = ({ key }: KeyChange): boolean => contains(range, toKey(key));
  return (answer) => {
    if (answer.type === 'watching') return answer;
    if (answer.type === 'current') return { ...answer, values: answer.values.filter(isWithin) };
    const { changes, ...rest } = answer;
    const kept = changes.filter(isWithin);
    return kept.length > 0 ? { ...rest, changes: kept } : { ...rest, type: 'watching' };
  };
}

/** Adds the history, if the watch has that option. */
export function named(
  answer: WatchAnswer,
  request: Pick<WatchRequest, 'history'>,
  history: string | null,
): NamedAnswer {
  return request.history === undefined ? answer : { ...answer, history: history ?? '' };
}
