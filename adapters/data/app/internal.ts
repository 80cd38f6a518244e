/** What the tools use of apps. What needs Node is in `admin/internal.ts`. */
export {
  type Api,
  apiOf,
  type Calls,
  type PageCalls,
  type Target,
  targetOf,
} from './client/api.js';
export { type AppClient, Client } from './client/client.js';
export type { Socket, SocketEvents } from './client/connection.js';
export { AppState, decodeRecord } from './data/app-state.js';
export type { MigrationProgress } from './data/indexes.js';
export { keyOfText, ownKeys, type TableLayout, textOfKey, timersTable } from './data/layout.js';
export { isAtOddsWithData, noticeOf } from './data/notices.js';
export { readOnce } from './data/read.js';
export { Reader } from './data/reader.js';
export { fieldOf, type Fields } from './data/rows.js';
export { withTimers } from './data/secrets.js';
export { describeEffects, sumOfEffects, type TriggerEffect } from './data/trigger-effects.js';
export { decodeTriggers } from './data/triggers.js';
export { withHold } from './data/work.js';
export { queueOf } from './leader/background/timer-queue.js';
export { nextDue } from './leader/background/timers.js';
export type { Timer } from './leader/commands/context.js';
export { presenceKey } from './leader/holders.js';
export {
  describeCounts,
  lastPassed,
  passedMigrations,
} from './leader/migrations/migration-progress.js';
export type { CallOptions } from './live/call-options.js';
export type { Sessions } from './live/sessions.js';
export { assembleApp, type LocalApp, type UserOf } from './local.js';
export type { JsonSchema } from './model/json-schema.js';
export { triggerModes } from './model/migration.js';
export { type Caller, callerOf, plainValues } from './model/users.js';
export { RunLimit } from './run/run-limit.js';
export { runtimeOf, type RuntimeOptions } from './run/runtime.js';
export { codes, type ErrorFields, isUnavailable } from './wire/errors.js';
export { cancelCall, type ClientFrame, closeCodes, randomId } from './wire/frames.js';
