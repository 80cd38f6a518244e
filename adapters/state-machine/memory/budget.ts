/** The memory that a replicated state may take. Other memory of the program does not count. */
import type { NodeId } from '../../../lib/position.js';
import { StateFull } from '../../errors.js';

export interface Budget {
  readonly bytes: number;
  readonly maxBytes: number;
}

/** How much data one node can hold. */
export interface Limit {
  readonly maxBytes: number;
  /** A store has `disk` or `memory`, and a reducer `heap` or `state`. Releases may add kinds. */
  readonly kind: string;
}

export interface MemberLimit extends Limit {
  readonly node: NodeId;
}

/** The lowest limit among the largest voters that form a majority with `ownId`. */
export interface OtherLimit extends MemberLimit {
  readonly ownId: NodeId;
  /** What a majority can hold without `ownId`. Default 0. */
  readonly heldBytes?: number;
}

/** Lets a node report the limit of its machine, and lower the budget to that of another voter. */
export interface Capacity {
  ownLimit(): Limit;
  /** From now on, the budget is the lower of the own limit and this one. */
  keepTo(other: OtherLimit | undefined): void;
  /** The size of the state, as a node with this limit would count it. */
  bytesAgainst(limit: Limit): number | Promise<number>;
}

const remedies: ReadonlyMap<string, string> = new Map([
  ['disk', 'add disk space, or raise --max-state (maxStateBytes) if it is set'],
  ['memory', 'raise --max-state (maxStateBytes), or use --on-disk (onDisk)'],
  ['heap', 'raise --max-old-space-size'],
]);

/** How an operator raises a limit of this kind. */
export function remedyFor(kind: string): string {
  return remedies.get(kind) ?? 'raise maxStateBytes';
}

/** Of equal limits, that of the first id, so that all nodes name the same one. */
export function lowestOf(limits: readonly MemberLimit[]): MemberLimit | undefined {
  return [...limits].sort((a, b) => a.maxBytes - b.maxBytes || (a.node < b.node ? -1 : 1))[0];
}

/** The node whose limit is the budget. Undefined if the other limit is unknown, or the same. */
export function smallestNode(own: Limit, other: OtherLimit | undefined): NodeId | undefined {
  if (other === undefined || other.maxBytes === own.maxBytes) return undefined;
  return other.maxBytes < own.maxBytes ? other.node : other.ownId;
}

/** Adds to a remedy where it is needed. */
export function onNode(remedy: string, node: NodeId | undefined): string {
  return node === undefined ? remedy : `make room on ${node}: ${remedy}`;
}

/** Warns in the status of a node from 80 % on. */
export function budgetNotice(
  { bytes, maxBytes }: Budget,
  remedy: string,
  node?: NodeId,
): string | undefined {
  const percent = Math.floor((100 * bytes) / maxBytes);
  if (percent < 80) return undefined;
  const owner = node === undefined ? 'its' : `${node}'s`;
  return `uses ${percent} % of ${owner} ${sizeText(maxBytes)}: ${remedy}`;
}

export function fits({ bytes, maxBytes }: Budget, addedBytes = 0): boolean {
  return bytes + addedBytes <= maxBytes;
}

export function fullError({ maxBytes }: Budget, name: string, remedy: string): StateFull {
  return new StateFull(`${name} is full: its limit is ${sizeText(maxBytes)}. ${remedy}`);
}

export function sizeText(bytes: number): string {
  if (bytes >= 1e12) return `${Number((bytes / 1e12).toFixed(2))} TB`;
  if (bytes >= 1e10) return `${Math.round(bytes / 1e9)} GB`;
  return bytes < 1e6 ? `${Math.round(bytes)} bytes` : `${Math.round(bytes / 1e6)} MB`;
}
