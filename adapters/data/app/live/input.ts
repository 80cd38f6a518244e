/** Encodes the input of a command or query, and names the fields that prevent that. */
import { errorMessage } from '../../../errors.js';
import { AppError } from '../wire/errors.js';
import { plainData } from '../model/plain-data.js';
import { invalidInput, summaryOf } from '../model/schema.js';
import { plainValues } from '../model/users.js';

/** Throws an AppError. */
export function encodeInput(input: unknown, isJson = false): Uint8Array {
  try {
    // JSON.parse reads 1e999 as Infinity, which passes many schemas and would spoil a stored sum.
    const { data, issues } = plainData(input, isJson ? 'json' : 'input');
    if (issues.length > 0) throw invalidInput(...summaryOf(issues));
    return plainValues.encode(data);
  } catch (error) {
    throw error instanceof AppError ? error : invalidInput(errorMessage(error));
  }
}
