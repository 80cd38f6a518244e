/**
 * Locks, jobs, effects, settings and rate limits: reducers and operators on a replica. Locks,
 * effects and rate windows leave the state when they end. Jobs and settings stay until they are
 * removed.
 */
export { ConfigError } from '../../../lib/index.js';
export type { Role } from '../../../lib/index.js';
export type { DispatchOptions } from '../reducer/options.js';
export type { ReadOptions } from '../replica/options.js';
export type { Select } from '../reducer/select.js';
export type { ReplicaStatus } from '../replica/status.js';
export type { CommandPosition, Reducer } from '../../state-machine/internal.js';
export type { Committed, EffectCommand, WithEffects } from './effects.js';
export { effects, withEffects } from './effects.js';
export type { FirstRecipes } from './first-formats.js';
export { fromFirstRecipes } from './first-formats.js';
export type { JobClaim, JobOptions, Jobs } from './jobs.js';
export { jobs, removeJob, runOnce } from './jobs.js';
export type { HeldLock, LockCommand, LockLease, LockOptions, LockResult, Locks } from './locks.js';
export { lock, LockLost, locks, whileLocked } from './locks.js';
export type { RateOptions } from './rate-limit.js';
export { rateLease } from './rate-limit.js';
export type { ClockTime, RateResult, Rates, RateRequest, RateWindow } from './rates.js';
export { rates } from './rates.js';
export type { LiveSettings, Setting, SettingChange, SettingResult, Settings } from './settings.js';
export { liveSettings, SettingChanged, settings } from './settings.js';
export type { AnySlice, ReplicaPart, Slice, SliceCommand, SlicesState } from './slices.js';
export { slice, slices } from './slices.js';
export type { Leadership } from './while-leader.js';
export { whileLeader } from './while-leader.js';
