/** Locks, jobs, effects, settings and rate limits: reducers and operators on a replica. */
export { ConfigError } from '../../lib/config.js';
export type { Committed, EffectCommand, WithEffects } from './effects.js';
export { effects, withEffects } from './effects.js';
export type { JobClaim, JobOptions, Jobs } from './jobs.js';
export { jobs, removeJob, runOnce } from './jobs.js';
export type { HeldLock, LockCommand, LockLease, LockOptions, LockResult, Locks } from './locks.js';
export { lock, LockLost, locks, whileLocked } from './locks.js';
export type { RateOptions } from './rate-limit.js';
export { rateLease } from './rate-limit.js';
export type { RateResult, Rates, RateRequest } from './rates.js';
export { rates } from './rates.js';
export type { LiveSettings, Setting, SettingChange, SettingResult, Settings } from './settings.js';
export { liveSettings, SettingChanged, settings } from './settings.js';
export type { ReplicaPart, Slice, SliceCommand, SlicesState } from './slices.js';
export { slice, slices } from './slices.js';
export type { Leadership } from './while-leader.js';
export { whileLeader } from './while-leader.js';
