/**
 * Live applications. The leader runs a command once, and the log carries its writes:
 *
 *     page ──► any node ──► leader: run(command) → writes ──► raft ──► store on each node
 *       ▲                                                                  │
 *       └────────── the queries that read a changed key run again ◄────────┘
 */
export { ConfigError } from '../../lib/config.js';
export { cron } from './cron/cron.js';
export type { CronOptions } from './cron/cron.js';
export { defineApp } from './define.js';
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
  TaskOptionsWith,
  When,
} from './define.js';
export { AppError, Refused } from './errors.js';
export type { InputIssue } from './errors.js';
export type { AsJson, InputOf, OutputOf, Schema } from './schema.js';
export { table } from './table.js';
export type {
  Bounds,
  CommandDatabase,
  Database,
  IndexDefinition,
  Migration,
  Page,
  PageRequest,
  ReadOnlyDatabase,
  RowOf,
  Selection,
  TableDefinition,
  TableReader,
  TableWriter,
} from './table.js';
export type {
  DefineTrigger,
  Trigger,
  TriggerChange,
  TriggerContext,
  TriggerOptions,
} from './trigger/define.js';
export { triggerState } from './trigger/trigger-state.js';
export type { TriggerState } from './trigger/trigger-state.js';
