/** The memory that a replicated state may take. Other memory of the program does not count. */
import { StateFull } from '../../errors.js';

export interface Budget {
  readonly bytes: number;
  readonly maxBytes: number;
}

/** Warns in the status of a node from 80 % on. */
export function budgetNotice({ bytes, maxBytes }: Budget, remedy: string): string | undefined {
  const percent = Math.floor((100 * bytes) / maxBytes);
  if (percent < 80) return undefined;
  return `uses ${percent} % of its ${sizeText(maxBytes)}: ${remedy}`;
}

export function fits({ bytes, maxBytes }: Budget, addedBytes = 0): boolean {
  return bytes + addedBytes <= maxBytes;
}

export function fullError({ maxBytes }: Budget, name: string, remedy: string): StateFull {
  return new StateFull(`${name} is full: its limit is ${sizeText(maxBytes)}. ${remedy}`);
}

function sizeText(bytes: number): string {
  if (bytes >= 1e12) return `${Number((bytes / 1e12).toFixed(2))} TB`;
  if (bytes >= 1e10) return `${Math.round(bytes / 1e9)} GB`;
  return bytes < 1e6 ? `${Math.round(bytes)} bytes` : `${Math.round(bytes / 1e6)} MB`;
}
