/**
 * Turns what an operator has typed into a range of an index. A schema does not tell the types of
 * its fields, so `42` is a number if the index has that number, and else a text.
 */
import type { Key, Range, Records } from '../../../store/internal.js';
import { withPrefix } from '../../../store/internal.js';
import type { IndexLayout } from '../../data/layout.js';
import { keyOfValue, startOfText } from '../../data/layout.js';
import { AppError, codes } from '../../wire/errors.js';

export interface Found {
  readonly range: Range;
  /** The number of fields that have one value in the whole range. */
  readonly fixedFields: number;
}

const dayMs = 86_400_000;

/** Throws an AppError. */
export function searchIndex(
  entries: Records,
  index: IndexLayout,
  values: readonly string[],
): Found {
  const typed = values.slice(0, index.fields.length);
  while (typed.at(-1) === '') typed.pop();
  const hasAny = (range: Range): boolean =>
    range.start < range.end && entries.scan(range).next().done !== true;
  let range = withPrefix(index.prefix);
  for (const [at, text] of typed.entries()) {
    if (text === '') {
      throw new AppError(codes.invalid, `fill in ${index.fields[at] ?? ''} first`);
    }
    const prefix = range.start;
    const isLast = at === typed.length - 1;
    const span = isLast ? spanOf(prefix, text) : null;
    if (span !== null && hasAny(span)) return { range: span, fixedFields: at };
    const literal = literalOf(text);
    range = withPrefix(prefix + keyOfValue(literal));
    if (literal !== undefined && hasAny(range)) continue;
    if (isLast) return { range: withPrefix(prefix + startOfText(text)), fixedFields: at };
    range = withPrefix(prefix + keyOfValue(text));
  }
  return { range, fixedFields: typed.length };
}

/** A date becomes its milliseconds, as in an index. Undefined: it is a plain text. */
function literalOf(text: string): unknown {
  const [, day, time = 'T00:00', zone = 'Z'] =
    /^(\d{4}-\d\d-\d\d)(T[\d:.]+)?(Z|[+-]\d\d:\d\d)?$/.exec(text.trim()) ?? [];
  const ms = day === undefined ? NaN : Date.parse(day + time + zone);
  if (!Number.isNaN(ms)) return ms;
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? undefined : value;
  } catch {
    return undefined;
  }
}

/** For a whole day, or a bound on numbers or dates. Null: the text is neither. */
function spanOf(prefix: Key, text: string): Range | null {
  const [, bound, operand = ''] = /^([<>]=?)?\s*(.*)$/s.exec(text.trim()) ?? [];
  const value = literalOf(operand);
  const isDay = /^\d{4}-\d\d-\d\d$/.test(operand);
  if (typeof value !== 'number' || (bound === undefined && !isDay)) return null;
  const equal = (number: number): Range => withPrefix(prefix + keyOfValue(number));
  const { start } = equal(value);
  const end = isDay ? equal(value + dayMs).start : equal(value).end;
  if (bound === undefined) return { start, end };
  return bound.startsWith('>')
    ? { start: bound === '>' ? end : start, end: equal(Infinity).end }
    : { start: equal(-Infinity).start, end: bound === '<' ? start : end };
}
