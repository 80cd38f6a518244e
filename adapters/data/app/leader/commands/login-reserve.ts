/** Lets logins exceed the budget of a full store, so that users can still come and delete. */
import type { Key } from '../../../store/internal.js';
import { isIndexKey, ownKeys, timersTable } from '../../data/layout.js';

/** A write, with the bytes of its record before and after it. 0: there is no record. */
export interface Resize {
  readonly key: Key;
  readonly before: number;
  readonly after: number;
}

/**
 * The parts of the budget by which the state may exceed it. Outcomes end at a quarter. Visitors
 * without an account can create verifications, so those end before sessions. A logout may need a
 * counter of the rate limiter, so those end last.
 */
const reserves = { verification: 0.3, session: 0.35, counter: 0.4 };

const maxRecordBytes = 16 << 10;
const maxBanBytes = 256;

/** The part of the budget by which these writes may exceed it. 0: they are not those of a login. */
export function loginReserveOf(writes: readonly Resize[]): number {
  return writes.reduce((least, write) => Math.min(least, reserveOf(write)), reserves.counter);
}

function reserveOf({ key, before, after }: Resize): number {
  if (isIndexKey(key) || key.startsWith(`${timersTable}/auth.`)) return Infinity;
  if (key === ownKeys.triggers) return Infinity;
  if (!key.startsWith('auth.')) return 0;
  if (after <= before) return Infinity;
  if (after > maxRecordBytes) return 0;
  switch (key.slice(0, key.indexOf('/'))) {
    case 'auth.rateLimit':
      return reserves.counter;
    case 'auth.session':
      return reserves.session;
    case 'auth.verification':
    case 'auth.deviceCode':
      return reserves.verification;
    // A login stores fresh tokens or counts in the credential that it uses.
    case 'auth.account':
    case 'auth.twoFactor':
    case 'auth.passkey':
      return before > 0 ? reserves.session : 0;
    // An operator must be able to ban the user who fills the store.
    case 'auth.user':
      return before > 0 && after - before <= maxBanBytes ? reserves.verification : 0;
    default:
      return 0;
  }
}
