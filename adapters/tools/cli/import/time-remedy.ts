/** Names the `--types` that may help if the schema has refused a time. */
import { fieldOf } from '../../../data/app/internal.js';
import type { Shape } from './shape.js';

/** `json` has the tags of an export. The shape is the schema's, and `given` is from `--types`. */
export function timeRemedyOf(
  column: string,
  json: unknown,
  { types }: Shape,
  given: string | undefined,
): string | undefined {
  const flag = `--types ${column}=`;
  const isDate = fieldOf(json, '$date') !== undefined;
  const isTimeText = typeof json === 'string' && /^\d{4}-\d\d-\d\d/.test(json);
  if (types.length === 0) {
    if (isDate) return `For a number, give ${flag}ms, and for a text ${flag}iso`;
    if (isTimeText) return `For a date, give ${flag}date, and for a number ${flag}ms`;
    const mayBeTime = typeof json === 'number' && json >= 1e8;
    return mayBeTime ? `For a date, give ${flag}epoch-s or ${flag}epoch-ms` : undefined;
  }
  const type = { number: 'ms', text: 'iso' }[types.join()];
  if (type === undefined || type === given || !(isTimeText || isDate)) return undefined;
  if (given === 'epoch-s') {
    return `The type epoch-s stores a date: write ISO dates in the file, and give ${flag}${type}`;
  }
  const form = type === 'ms' ? 'milliseconds since 1970' : 'a text like 2030-01-31T08:00:00.000Z';
  return `To store ${form}, give ${flag}${type}`;
}
