/**
 * The formats that members exchange, and what a member must report before the others use one.
 * `older-members.ts` says which releases share a cluster.
 */
import type { NodeId } from '../../../lib/index.js';
import type { NodeStatus } from './node-status.js';

/** The first two numbers of the package's version. */
export const release = '0.9';

export const oldestRelease = '0.8';

/** Release 0.8 reports no number. With a port, it always has a `pid` and `timesDeposed`. */
export function isOlder(
  status: Partial<Pick<NodeStatus, 'release' | 'pid' | 'timesDeposed'>>,
): boolean {
  return status.release === undefined && !!status.pid && status.timesDeposed === undefined;
}

/** A batch has the highest format of its items, so an older node stops instead of misreading it. */
export const logFormats = {
  commands: 1,
  /** Addresses of members, and notes. */
  addresses: 2,
  /** Version switches and state checks. */
  switches: 3,
  /** The expiry of request ids. */
  expiry: 4,
  /** Release 0.3: revisions, transactions and expiry of keys; removals and batches of recipes. */
  transactions: 5,
} as const;

export const newestLogFormat: number = Math.max(...Object.values(logFormats));

/** Of the first piece of a snapshot. */
export const snapshotFormats = {
  plain: 1,
  /** Has the version of the machine. */
  versioned: 2,
  /** Release 0.3: as `versioned`, and the log has activated `transactions`. */
  upgraded: 3,
} as const;

/** Whether the node with this status can do something. */
export type Ability = (status: Partial<NodeStatus>) => boolean;

export const abilities = {
  logFormat:
    (format: number): Ability =>
    ({ logFormat = 0 }) =>
      logFormat >= format,
  version:
    (version: number): Ability =>
    ({ reducer }) =>
      (reducer?.newest ?? 1) >= version,
};

/** What every node adds to its status. A leader of 0.8 reads `keepsNotes`. */
export const ownAbilities: Pick<NodeStatus, 'release' | 'logFormat' | 'keepsNotes'> = {
  release,
  logFormat: newestLogFormat,
  keepsNotes: true,
};

/** The status of each other member. Null: it does not answer. */
export type Members = ReadonlyMap<NodeId, NodeStatus | null>;

/** The members that lack an ability, or do not answer. Empty: the leader may use it. */
export function lacking(members: Members, ability: Ability): NodeId[] {
  return [...members].flatMap(([id, status]) => (status !== null && ability(status) ? [] : id));
}
