import { noop } from 'rxjs';
import { expect } from 'vitest';
import type { StoreAdmission } from '../../../adapters/data/key-value/admission.js';

/** The name and message of the error that refuses a command. Null: the command is now pending. */
export function admissionError(
  admission: Pick<StoreAdmission, 'admit'>,
  command: Uint8Array,
): string | null {
  const errors: string[] = [];
  const reject = (error: unknown): void => void errors.push(String(error));
  const admitted = admission.admit(command, { resolve: noop, reject });
  expect(errors).toHaveLength(admitted === null ? 1 : 0);
  return errors[0] ?? null;
}
