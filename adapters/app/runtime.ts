/** What the parts of an app share on one node. */
import { AppState } from './data/app-state.js';
import type { App } from './define.js';
import type { OnError } from './errors.js';
import { AppError, codes } from './errors.js';
import type { UserLimits } from './users.js';
import { userLimitsOf } from './users.js';
import { ConfigError } from '../../lib/config.js';
import { stripControlChars } from '../server/text.js';

export interface RuntimeOptions {
  /** Receives the exceptions of the app's code, except for `Refused`. Default: `onWarning`. */
  readonly onError?: OnError;
  /** Default: see `UserLimits`. */
  readonly userLimits?: Partial<UserLimits>;
}

export interface Runtime {
  readonly app: App;
  readonly state: AppState;
  readonly limits: UserLimits;
  /** Never throws. */
  readonly report: OnError;
}

interface StoreSettings {
  readonly maxStateBytes: number;
  readonly warn: (text: string) => void;
  readonly now: () => number;
}

/** Throws a ConfigError. */
export function runtimeOf(app: App, options: RuntimeOptions, settings: StoreSettings): Runtime {
  if (typeof app?.procedures !== 'object') {
    throw new ConfigError('app', 'give what app({ … }) of defineApp returns');
  }
  const { maxStateBytes, warn, now } = settings;
  const { onError = (error, source) => warn(`${source} has failed: ${describe(error)}`) } = options;
  const report: OnError = (error, source) => {
    try {
      onError(error, source);
    } catch (failure) {
      console.error(failure);
    }
  };
  const state = new AppState(app, maxStateBytes, warn, now);
  return { app, state, limits: userLimitsOf(options.userLimits), report };
}

/** Whether the developer has to act, and not the caller. */
export function isFault(error: unknown): boolean {
  return !(error instanceof AppError) || error.code === codes.limit;
}

/** The message may have text of a user, which must neither control a terminal nor forge a line. */
function describe(error: unknown): string {
  const lines = String(error instanceof Error ? error.stack : error).split('\n');
  return lines.map(stripControlChars).join('\n  ');
}
