/**
 * Live applications. The leader runs a command once, and the log carries its writes:
 *
 *     page ──► any node ──► leader: run(command) → writes ──► raft ──► store on each node
 *       ▲                                                                  │
 *       └────────── the queries that read a changed key run again ◄────────┘
 */
export { ConfigError } from '../../../lib/index.js';
export { cron } from './model/cron.js';
export type { CronOptions } from './model/cron.js';
export { defineApp } from './model/define.js';
export type {
  App,
  AppBuilder,
  AppSchema,
  CommandContext,
  ContextOf,
  Define,
  DefinePresence,
  DefineShared,
  Group,
  GroupedApp,
  Guardable,
  GuardableQuery,
  Kind as ProcedureKind,
  Paging,
  Procedure,
  QueryContext,
  TaskContext,
  TaskOptions,
  When,
} from './model/define.js';
export { AppError, Refused } from './wire/errors.js';
export type { InputIssue } from './wire/errors.js';
export { migration } from './model/migration.js';
export type { MigrationOptions, TriggerMode } from './model/migration.js';
export type { AsJson, InputOf, OutputOf, Schema } from './model/schema.js';
export { table } from './model/table.js';
export type {
  Bounds,
  Database,
  IndexDefinition,
  Migration,
  ReadOnlyDatabase,
  RowOf,
  Selection,
  TableDefinition,
  TableReader,
  TableWriter,
} from './model/table.js';
export type { ErrorContext } from './run/error-context.js';
export type { Page, PageRequest } from './wire/page.js';
export type {
  DefineTrigger,
  Trigger,
  TriggerChange,
  TriggerContext,
  TriggerOptions,
} from './model/trigger.js';
export { triggerState } from './model/trigger-state.js';
export type { TriggerState } from './model/trigger-state.js';
