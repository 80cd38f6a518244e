import { noop } from 'rxjs';
import { expect } from 'vitest';
import type { Application } from '../../adapters/reducer/machine.js';

/** The name and message of the error that refuses a command. Null: the command is now pending. */
export function admissionError(application: Application, command: Uint8Array): string | null {
  const errors: string[] = [];
  const reject = (error: unknown): void => void errors.push(String(error));
  const admitted = application.admit?.(command, { resolve: noop, reject });
  expect(errors).toHaveLength(admitted === null ? 1 : 0);
  return errors[0] ?? null;
}
