import type { WithEffects, EffectCommand } from '../../../../adapters/node/recipes/effects.js';
import type { JobClaim, Jobs } from '../../../../adapters/node/recipes/jobs.js';
import type { LockCommand, LockResult, Locks } from '../../../../adapters/node/recipes/locks.js';
import type { RateRequest, RateResult, Rates } from '../../../../adapters/node/recipes/rates.js';
import type {
  SettingChange,
  SettingResult,
  Settings,
} from '../../../../adapters/node/recipes/settings.js';
import type { Slice, SliceCommand, SlicesState } from '../../../../adapters/node/recipes/slices.js';
import type { VersionedReducer } from '../../../../adapters/node/reducer/replica.js';
import type { ReplicaCommand } from './requests.js';
import type { OnRun, Result, State } from './reducer.mjs';

/** A command whose effect is a line in a file. */
export interface Task {
  readonly name: string;
}

/** A type, because an interface is not assignable to a record. */
export type Parts = {
  readonly keys: Slice<State, ReplicaCommand, Result>;
  readonly tasks: Slice<WithEffects<number, Task>, EffectCommand<Task>, number | null>;
  readonly locks: Slice<Locks, LockCommand, LockResult>;
  readonly jobs: Slice<Jobs, JobClaim, boolean>;
  readonly rates: Slice<Rates, RateRequest, RateResult>;
  readonly settings: Slice<Settings, SettingChange, SettingResult>;
};

export function partsWith(): Parts;

export function versionsWith(
  newest: number,
  onRun?: OnRun,
): VersionedReducer<SlicesState<Parts>, SliceCommand, unknown>;
