/** Lets a reducer name data of another reducer that it would take for its own. */

/** Both take any value, and return what it is and what to do, or null. */
export type Misreads = Readonly<Record<'state' | 'command', (value: unknown) => string | null>>;

/** It is a property of the function, because a program may give a node only that. */
export function declareMisreads(reducer: object, misreads: Misreads): void {
  Object.defineProperty(reducer, 'misreads', { value: misreads });
}

export function misreadBy(
  reducer: object | undefined,
  kind: keyof Misreads,
  value: unknown,
): string | null {
  return (reducer as { readonly misreads?: Misreads } | undefined)?.misreads?.[kind](value) ?? null;
}

export function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return Object(value) as Record<string, unknown>;
}
