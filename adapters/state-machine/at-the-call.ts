/** An Observable sends its arguments as they were at the call, however late it is subscribed. */
import { differenceOf } from '../codec/difference.js';
import { changedArguments } from '../errors.js';

/** Takes the name of a method, and the function that builds its request of plain data and bytes. */
export type AtTheCall = <T>(name: string, build: () => T) => () => T;

/**
 * Builds a request now. The returned function gives that request, or throws what `build` has
 * thrown. If the arguments have changed by then, the program may mean either value, so it gets one
 * warning for each name.
 */
export function atTheCall(
  warn = (text: string): void => console.warn(`rxraft: ${text}`),
): AtTheCall {
  const warned = new Set<string>();
  return (name, build) => {
    const first = outcomeOf(build);
    return () => {
      if (!warned.has(name) && hasChanged(first.request, build)) {
        warned.add(name);
        warn(changedArguments(name));
      }
      if ('error' in first) throw first.error;
      return first.request;
    };
  };
}

/** A codec that encrypts gives other bytes each time, so a difference must be repeatable. */
function hasChanged(first: unknown, build: () => unknown): boolean {
  const { request } = outcomeOf(build);
  return (
    differenceOf(first, request) !== null &&
    differenceOf(request, outcomeOf(build).request) === null
  );
}

function outcomeOf<T>(build: () => T): { request: T } | { request?: never; error: unknown } {
  try {
    return { request: build() };
  } catch (error) {
    return { error };
  }
}
