/** Recognises data of the first release's recipes, which today's recipes would misread. */

/** Both functions take any value. */
export type OldFormat = Readonly<Record<'state' | 'command', (value: unknown) => boolean>>;

/** By reducer. */
export const oldFormats = new WeakMap<object, OldFormat>();

export const oldFormatAdvice =
  "locks, jobs or rates of release 0.1, which rxraft/recipes can't read: import them from " +
  'rxraft/adapters/recipes/…';

export function hasOldFormat(reducer: object, kind: keyof OldFormat, value: unknown): boolean {
  return oldFormats.get(reducer)?.[kind](value) ?? false;
}

export function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return Object(value) as Record<string, unknown>;
}
