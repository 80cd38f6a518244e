/**
 * Lets `instanceof` recognize the errors of another copy of the package, as in a bundled route.
 *
 * Each exported error class has a brand, which is the same in all copies. A class that extends
 * `Error` itself also answers `instanceof` with `isInstance`. Both are static methods, because a
 * bundler can't drop an unused class with a static field or block. The published types omit them.
 */
interface ErrorClass {
  readonly prototype: object;
  readonly 'rxraft.brand'?: () => string;
}

/** A user's subclass has no brand of its own, so only its own instances match it. */
export function isInstance(value: unknown, type: ErrorClass): boolean {
  if (typeof value !== 'object' || value === null) return false;
  if (Object.prototype.isPrototypeOf.call(type.prototype, value)) return true;
  let prototype = Object.getPrototypeOf(value) as object | null;
  for (; prototype !== null; prototype = Object.getPrototypeOf(prototype) as object | null) {
    const brand = (prototype.constructor as ErrorClass | undefined)?.['rxraft.brand']?.();
    if (brand === undefined) continue;
    if (brand === type['rxraft.brand']?.()) return Object.hasOwn(type, 'rxraft.brand');
  }
  return false;
}
