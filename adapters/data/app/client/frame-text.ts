/** The text of the frames that a page sends. */
import { errorMessage } from '../../../errors.js';
import { AppError, codes } from '../wire/errors.js';
import type { ClientFrame } from '../wire/frames.js';
import { frameJson, NotJson } from '../wire/json.js';
import { firstIssues } from '../model/schema.js';

export function textOf(frame: ClientFrame): string | AppError {
  try {
    return frameJson(frame);
  } catch (error) {
    const faults = error instanceof NotJson ? error.faults : [];
    // The paths begin at the frame.
    const issues = firstIssues(faults.map((fault) => ({ ...fault, path: fault.path.slice(1) })));
    return new AppError(codes.invalid, errorMessage(error), 'notApplied', { issues });
  }
}

export function lengthError(text: string, maxBytes: number): AppError | null {
  if (3 * text.length <= maxBytes || new TextEncoder().encode(text).length <= maxBytes) return null;
  return new AppError(codes.limit, `the input is too long: its frame may have ${maxBytes} bytes`);
}
