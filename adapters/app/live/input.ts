/** Encodes the input of a command or query, and names the fields that prevent that. */
import { isRecord } from '../../codec/realms.js';
import { validateValue } from '../../codec/values.js';
import { errorMessage } from '../../errors.js';
import type { InputIssue } from '../errors.js';
import { strictJson } from '../json.js';
import { invalidInput, maxIssues, summaryOf } from '../schema.js';
import { plainValues } from '../users.js';

/** That of `plainValues`. */
const maxDepth = 64;

/** Throws an AppError. */
export function encodeInput(input: unknown, isJson = false): Uint8Array {
  try {
    // JSON.parse reads 1e999 as Infinity, which passes many schemas and would spoil a stored sum.
    if (isJson)
      strictJson(input, 'it', (text) => {
        throw new TypeError(text);
      });
    return plainValues.encode(input);
  } catch (error) {
    const issues = issuesOf(input, isJson);
    throw issues.length > 0
      ? invalidInput(...summaryOf(issues))
      : invalidInput(errorMessage(error));
  }
}

function issuesOf(input: unknown, isJson: boolean): InputIssue[] {
  const issues: InputIssue[] = [];
  const path: (string | number)[] = [];
  const add = (fault: string | null): void => {
    if (fault !== null) issues.push({ path: [...path], message: `can't be encoded: ${fault}` });
  };
  const visit = (value: unknown): void => {
    if (isJson && (value === Infinity || value === -Infinity))
      return add('the number is too large');
    const isList = Array.isArray(value);
    const hasParts = isList || (typeof value === 'object' && value !== null && isRecord(value));
    if (!hasParts || path.length === maxDepth) return add(validateValue(value, hasParts ? 0 : 1));
    for (const [key, item] of isList ? value.entries() : Object.entries(value)) {
      if (issues.length >= maxIssues) return;
      path.push(key);
      add(key === '__proto__' ? 'a key __proto__' : validateValue(key, 0));
      visit(item);
      path.pop();
    }
  };
  try {
    visit(input);
  } catch {
    // A getter has thrown, which the encoder reports.
  }
  return issues;
}
