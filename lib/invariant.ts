import { isInstance } from './brand.js';

/**
 * An invariant of the node is broken. The node ends with this error, because going on could corrupt
 * data.
 */
export class InvariantError extends Error {
  override readonly name = 'InvariantError';

  // Stryker disable next-line StringLiteral: it can't change the name of a method.
  /** @internal */
  static 'rxraft.brand'(): string {
    return 'InvariantError';
  }

  /** @internal */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this);
  }
}

/**
 * Throws an InvariantError unless the condition holds. `otherwise` creates the message only then.
 */
export function ensure(condition: boolean, otherwise: () => string): asserts condition {
  if (!condition) throw new InvariantError(otherwise());
}
