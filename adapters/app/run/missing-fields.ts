/**
 * Warns of fields that the type of a table promises, and that its stored records lack. Reads do not
 * apply the schema, so a node gives it the first records of each table after a start. If the schema
 * refuses a record, only required fields are named. With valibot, a required field that a transform
 * removes is named, too: ignore that warning.
 */
import type { Observable, SchedulerLike } from 'rxjs';
import {
  concatMap,
  filter,
  ignoreElements,
  map,
  merge,
  mergeMap,
  of,
  startWith,
  switchMap,
  take,
  tap,
  timer,
} from 'rxjs';
import { TimeSlice } from '../../clock/slices.js';
import type { NodeView } from '../../replica/index.js';
import type { Records } from '../../store/index.js';
import { withPrefix } from '../../store/index.js';
import type { JsonSchema } from '../model/json-schema.js';
import { jsonSchemaOf } from '../model/json-schema.js';
import type { TableLayout } from '../data/layout.js';
import { copyOf, fieldOf, firstRecords, hasFields } from '../data/rows.js';
import { rowOf } from '../data/selection.js';
import type { Runtime } from './runtime.js';
import type { Schema } from '../model/schema.js';
import { firstIssues, synchronous } from '../model/schema.js';

type Path = readonly string[];

/** Bounds the work at a start. Further records and fields get no warning. */
const maxPerTable = { records: 100, bytes: 1 << 20, ms: 20, warnings: 10 };
/** The pause before each table, in which the node serves its requests. */
const pauseMs = 50;
/** Another key is more likely data, from which a transform has made a map. */
const fieldName = /^[\p{L}_$][\p{L}\d_$-]{0,63}$/u;

export function warnOfMissingFields(runtime: Runtime, node: NodeView): Observable<never> {
  const { state } = runtime;
  const { scheduler } = node;
  const hasRecords = ({ prefix }: TableLayout): boolean =>
    state.tryRead(({ heads }) => !heads.scan(withPrefix(prefix)).next().done) ?? false;
  return caughtUp(node).pipe(
    mergeMap(() => [...state.tables.values()].filter(hasRecords)),
    mergeMap((table) =>
      table.schema === null ? [] : [new TableCheck(runtime, table, table.schema)],
    ),
    concatMap((check) => timer(pauseMs, scheduler).pipe(tap(() => check.run(scheduler)))),
    ignoreElements(),
  );
}

/** While a node replays its log, it has records that later entries repair or delete. */
function caughtUp({ tracker, input$, lastPosition }: NodeView): Observable<unknown> {
  const leaderCommit$ = input$.pipe(
    mergeMap((input) =>
      input.type === 'received' && input.message.type === 'appendEntriesCall'
        ? [input.message.commitIndex]
        : [],
    ),
  );
  const ownEnd$ = tracker.whileLeader(of(0)).pipe(map(() => lastPosition().index));
  return merge(leaderCommit$, ownEnd$).pipe(
    take(1),
    switchMap((known) => {
      const end = lastPosition().index;
      return tracker.applied$.pipe(
        startWith(tracker.current.appliedIndex),
        // The leader may truncate the log.
        filter((index) => index >= known && index >= Math.min(end, lastPosition().index)),
      );
    }),
    take(1),
  );
}

class TableCheck {
  private readonly named = new Set<string>();
  private onlyOfInput: ReadonlySet<unknown> | undefined;

  constructor(
    private readonly runtime: Runtime,
    private readonly table: TableLayout,
    private readonly schema: Schema,
  ) {}

  run(scheduler: SchedulerLike): void {
    const { state, runLimit } = this.runtime;
    // The results of a migration pass the schema.
    if (state.obstacleOf(this.table) !== null) return;
    runLimit.watch(`the schema of ${this.table.name}`, () => {
      const slice = new TimeSlice(scheduler, maxPerTable.ms);
      state.tryRead((keys) => this.checkFirst(keys, () => slice.isOver));
    });
  }

  private checkFirst(keys: Records, isLate: () => boolean): void {
    const all = keys.scan(withPrefix(this.table.prefix));
    for (const record of firstRecords(all, maxPerTable.records, maxPerTable.bytes, isLate)) {
      for (const path of this.missingOf(rowOf(this.table, record))) this.warn(path);
    }
  }

  private missingOf(row: unknown): Path[] {
    try {
      // The schema gets a copy, because it may change its input in place.
      const result = synchronous(this.schema['~standard'].validate(copyOf(row)), 'a schema');
      if (result.issues === undefined) return addedFields(row, result.value, []);
      return firstIssues(result.issues)
        .map(({ path }) => path.map(String))
        .filter((path) => lacks(row, path) && !this.isOnlyOfInput(path));
    } catch {
      // An exception says nothing about fields, and its text may quote the record.
      return [];
    }
  }

  /** A stored record is an output, so it rightly lacks a field that a transform removes. */
  private isOnlyOfInput(path: Path): boolean {
    if (this.onlyOfInput === undefined) {
      const [input, output] = [jsonSchemaOf(this.schema), jsonSchemaOf(this.schema, 'output')];
      const kept = new Set(requiredOf(output));
      this.onlyOfInput = new Set(requiredOf(input).filter((field) => !kept.has(field)));
    }
    return this.onlyOfInput.has(path.at(-1));
  }

  /** Names only the end of the path, because the keys of a map before it are data. */
  private warn(path: Path): void {
    const [field = '', isNested] = [path.at(-1), path.length > 1];
    const what = isNested ? 'the nested field' : 'the field';
    const subject = `stored records of ${this.table.name} lack ${what} ${field}`;
    if (!fieldName.test(field) || this.named.size === maxPerTable.warnings) return;
    this.named.add(subject);
    const remedy = isNested
      ? 'make it optional or add a migration, since defaults cover only top-level fields'
      : `give the table the option defaults: { ${field}: … }, or add a migration`;
    const effect = 'Reads do not apply the schema, so they get undefined';
    const text = `${subject}, which the schema requires or fills in. ${effect}: ${remedy}`;
    this.runtime.warnOnce(subject, text);
  }
}

function lacks(row: unknown, path: Path): boolean {
  const parent = path.slice(0, -1).reduce(fieldOf, row);
  return hasFields(parent) && path.reduce(fieldOf, row) === undefined;
}

function addedFields(stored: unknown, output: unknown, path: Path): Path[] {
  if (Array.isArray(stored) && Array.isArray(output) && stored.length === output.length) {
    return output.flatMap((item, at) => addedFields(stored[at], item, [...path, `${at}`]));
  }
  if (!hasFields(stored) || !hasFields(output)) return [];
  return Object.entries(output).flatMap(([field, value]) => {
    const old = fieldOf(stored, field);
    if (old === value) return [];
    return old === undefined ? [[...path, field]] : addedFields(old, value, [...path, field]);
  });
}

/** The names of the required fields, at all depths of a JSON Schema. */
function requiredOf(schema: unknown): unknown[] {
  if (typeof schema !== 'object' || schema === null) return [];
  const own = [(schema as JsonSchema).required ?? []].flat();
  return [...own, ...Object.values(schema).flatMap(requiredOf)];
}
