/**
 * Passes a value through a chain of operators. `pipe` drops the properties of an operator or an
 * Observable, but it subscribes to the whole chain synchronously.
 */
import { shared } from '../shared.js';

export interface WhileSubscribing<T> {
  /** The value of the innermost `run` that is under way, or null. */
  current(): T | null;
  run(value: T, subscribe: () => void): void;
}

/** `name`: see `shared`. */
export function whileSubscribing<T>(name: string): WhileSubscribing<T> {
  const stack = shared<T[]>(name, []);
  return {
    current: () => stack.at(-1) ?? null,
    run: (value, subscribe) => {
      stack.push(value);
      try {
        subscribe();
      } finally {
        stack.pop();
      }
    },
  };
}
