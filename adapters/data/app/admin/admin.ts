/**
 * What an operator may do with an app, with the rights and the audit log of the store. The command
 * line and the dashboard both use it. Records are texts: see `record-text.ts`.
 */
import { firstValueFrom, throwError, timeout } from 'rxjs';
import { toText } from '../../../codec/internal.js';
import { errorMessage } from '../../../errors.js';
import type { ReadOptions } from '../../../node/replica/internal.js';
import type { Identity } from '../../../node/rpc/internal.js';
import { includes as includesRole } from '../../../node/server/internal.js';
import type { Range } from '../../store/internal.js';
import { maxValueBytes, withPrefix } from '../../store/internal.js';
import { NotLoaded } from '../data/app-state.js';
import { keyOfText, loneSurrogate, timersTable } from '../data/layout.js';
import { readTables } from '../data/read.js';
import type { Secrets } from '../data/secrets.js';
import type { ErrorFields } from '../wire/errors.js';
import { AppError, codes, errorOf, publicError } from '../wire/errors.js';
import { parseJson } from '../wire/json.js';
import type { Lane } from '../wire/frames.js';
import type { Cancelled } from '../leader/background/cancel-all.js';
import { cancelAllCall } from '../leader/background/cancel-all.js';
import { holdCall, resumeCall } from '../leader/background/hold.js';
import type { Sessions } from '../live/sessions.js';
import { localCalls } from '../live/local-calls.js';
import { procedureOf } from '../model/procedures.js';
import type { Dismissal } from '../leader/triggers/trigger-entries.js';
import { allowMissedCall, dismissCall } from '../leader/triggers/trigger-entries.js';
import type { Caller } from '../model/users.js';
import { callerOf, plainValues, serverFor } from '../model/users.js';
import { neededFieldsOf } from './checks.js';
import type { Edit, Edited, EditOptions } from './edits.js';
import { editCall, importCall, maxEdits } from './edits.js';
import { adminCodes, noSuchTable } from './errors.js';
import type { Import } from './import-part.js';
import type { JsonSchema } from '../model/json-schema.js';
import { jsonSchemaOf } from '../model/json-schema.js';
import type { ExportedRows, ListOptions, Row, Rows, TableSummary } from './reads.js';
import { exportRows, firstRows, listRows, rangesOf, summariesOf } from './reads.js';
import { parseRecord, requireRoom } from './record-text.js';
import { auditedKey, maySeeSecrets, refuseSecrets } from './secret-rights.js';

export type Audit = (who: Identity, what: string, outcome: string) => void;

export interface Run {
  readonly name: string;
  readonly input?: string | undefined;
  readonly user?: string | undefined;
}

/** The size of the largest command that a node takes. */
const maxRunBytes = 4 << 20;

/** Each method rejects with an AppError. Reads are linearizable by default. */
export class Admin {
  constructor(
    private readonly sessions: Sessions,
    readonly audit: Audit,
    readonly who: Identity,
  ) {}

  /** Those that the operator may read, with that of the timers. */
  tables(how?: ReadOptions): Promise<TableSummary[]> {
    const { app, state } = this.sessions.runtime;
    const ofPresence = new Set(Object.values(app.procedures).map(({ table }) => table));
    return this.read(how, () =>
      summariesOf(state, this.who).map((table) =>
        ofPresence.has(table.name) ? { ...table, hasPresence: true } : table,
      ),
    );
  }

  /** Those whose records this operator gets. */
  secretTables(): Promise<string[]> {
    return this.read({}, () => (maySeeSecrets(this.who) ? this.secrets.tables() : []));
  }

  /** The types of a table's fields, for an operator who may read some of its records. */
  schema(table: string): Promise<JsonSchema> {
    const { state, runLimit } = this.sessions.runtime;
    return this.read({}, () => {
      this.ranges('schema', `${table}/`);
      const layout = state.tables.get(table);
      if (layout === undefined) throw noSuchTable(state, table);
      const tableDefaults = layout.defaults.map(([field]) => field);
      let neededFields: string[] = [];
      runLimit.watch(`the schema of ${table}`, () => (neededFields = neededFieldsOf(layout)));
      return { ...jsonSchemaOf(layout.schema), tableDefaults, neededFields };
    });
  }

  /** Null: there is no such record. */
  async get(table: string, key: string, how?: ReadOptions): Promise<Row | null> {
    const { runtime } = this.sessions;
    const path = `${table}/${key}`;
    this.require('read', path, this.label('get', path));
    return this.read(how, () => {
      this.requireSecrets('get', path);
      this.requireTable(table);
      if (this.secrets.hasTable(table)) this.audit(this.who, this.label('get', path), 'done');
      const stored = runtime.state.store.keys.get(keyOfText(path));
      return stored && (firstRows(this.sessions, [stored])[0] as Row);
    });
  }

  /** A page of the readable records whose `TABLE/KEY` has this prefix. */
  list(prefix: string, how: ListOptions & ReadOptions = {}): Promise<Rows> {
    return this.read(how, () => {
      const ranges = this.ranges('list', prefix);
      if (ranges.some((range) => this.secrets.prefixIn(range) !== undefined)) {
        this.audit(this.who, this.label('list', prefix), 'done');
      }
      return listRows(this.sessions, ranges, how);
    });
  }

  /**
   * All such records, at one revision. It needs the right to all of them, also to the secret ones,
   * because the file would otherwise be incomplete.
   */
  async *export(...prefixes: readonly string[]): AsyncGenerator<ExportedRows> {
    for (const prefix of prefixes) this.require('read', prefix, this.label('export', prefix));
    const ranges = await this.read({}, () =>
      prefixes.flatMap((prefix) => this.ranges('export', prefix)),
    );
    for (const prefix of prefixes) this.requireSecrets('export', prefix);
    for (const prefix of prefixes) this.audit(this.who, this.label('export', prefix), 'begun');
    try {
      yield* exportRows(this.sessions, ranges, this.sessions.gateway.revision);
    } catch (error) {
      if (!(error instanceof NotLoaded)) throw error;
      const text = 'the node has stopped or reloaded its data during the export: start it again';
      throw new AppError(codes.unavailable, text);
    }
  }

  /** Replaces the whole record. */
  set(table: string, key: string, record: string, how?: EditOptions): Promise<void> {
    return this.editOne({ ...how, type: 'set', table, key, record });
  }

  delete(table: string, key: string, how?: EditOptions): Promise<void> {
    return this.editOne({ ...how, type: 'delete', table, key });
  }

  /** Runs a timer or a failed task now. `key`: in the table of timers, `NAME/KEY`. */
  retry(key: string): Promise<void> {
    return this.editOne({ type: 'retry', table: timersTable, key });
  }

  cancel(key: string): Promise<void> {
    return this.editOne({ type: 'cancel', table: timersTable, key });
  }

  /** Skips the firings of a cron that are due. */
  skip(key: string): Promise<void> {
    return this.editOne({ type: 'skip', table: timersTable, key });
  }

  /** Removes the next timers and tasks of this name. Repeat it with `next`, while there is one. */
  cancelSome(name: string, after: string | undefined, lane?: Lane): Promise<Cancelled> {
    return this.administer(
      `cancel --all ${quoted(name)}`,
      () => this.callLeader<Cancelled>(cancelAllCall, { name, after }, lane),
      ({ count }) => ` (${count})`,
    );
  }

  /** Lets no further timer, task or cron begin. False: the app was on hold already. */
  hold(lane?: Lane): Promise<boolean> {
    return this.administer('hold', () => this.callLeader<boolean>(holdCall, null, lane));
  }

  /** Ends the hold. False: there was none. */
  resume(lane?: Lane): Promise<boolean> {
    return this.administer('resume', () => this.callLeader<boolean>(resumeCall, null, lane));
  }

  /** Accepts the changes that a trigger has missed, or its removal from the program. */
  dismiss(name: string, lane?: Lane): Promise<Dismissal> {
    const dismiss = (): Promise<Dismissal> => this.callLeader(dismissCall, name, lane);
    return this.administer(`dismiss ${quoted(name)}`, dismiss);
  }

  /** Lets writes pass a trigger by, until a node starts with that trigger and leads. */
  allowMissed(name: string, lane?: Lane): Promise<Dismissal> {
    const allow = (): Promise<Dismissal> => this.callLeader(allowMissedCall, name, lane);
    return this.administer(`dismiss ${quoted(name)} --allow-missed`, allow);
  }

  /** Applies the first edits. With `lane`, it may be repeated on any node, and applies once. */
  async edit(edits: readonly Edit<string>[], lane?: Lane, part?: Import): Promise<Edited> {
    // Triggers may enforce rules, or keep an audit trail.
    const flag = part && part.triggers !== 'all' ? ` --triggers ${part.triggers}` : '';
    if (flag !== '') this.require('admin', '', `import${flag}`);
    const record = (some: readonly Edit<unknown>[], outcome: string): void => {
      for (const { type, table, key } of some) {
        this.audit(this.who, this.label(type, `${table}/${key}`) + flag, outcome);
      }
    };
    const sent: Edit<Uint8Array>[] = [];
    let bytes = 0;
    for (const edit of edits.slice(0, maxEdits.count)) {
      try {
        const encoded = this.encode(edit);
        sent.push(encoded);
        bytes += edit.key.length + (encoded.type === 'set' ? encoded.record.length : 0);
        if (bytes > maxEdits.bytes) break;
      } catch (error) {
        if (sent.length > 0) break;
        record([edit], outcomeOf(error));
        return { count: 0, error: publicError(error).toJSON() };
      }
    }
    try {
      const edited = await (part === undefined
        ? this.callLeader<Edited>(editCall, sent, lane)
        : this.callLeader<Edited>(importCall, { ...part, edits: sent }, lane));
      const { count, error } = edited;
      const skipped = new Set(edited.skipped);
      const refusals = new Map(edited.refused);
      for (const [at, edit] of sent.slice(0, count).entries()) {
        const refusal = refusals.get(at);
        if (refusal) record([edit], outcomeOf(errorOf(refusal)));
        else record([edit], skipped.has(at) ? 'skipped' : 'done');
      }
      if (error) record(sent.slice(count, count + 1), outcomeOf(errorOf(error)));
      const refused = edited.refused?.map(([at, each]) => [at, this.withRival(each)] as const);
      return { ...edited, refused, error: error && this.withRival(error) };
    } catch (error) {
      record(sent, outcomeOf(error));
      throw error;
    }
  }

  /**
   * Runs a command, or a query once. Their code can use any table, so it needs all keys. Below
   * `admin`, a query is refused if it or a guard reads a secret table.
   */
  async run({ name, input, user }: Run, lane?: Lane): Promise<unknown> {
    const { app } = this.sessions.runtime;
    const { kind, isPublic, input: schema } = procedureOf(app, name) ?? {};
    let what = `run ${toText(name)}`;
    this.require(kind === 'command' ? 'admin' : 'read', '', what);
    try {
      if (kind !== 'command' && kind !== 'query') throw this.noSuchProcedure(name);
      requireRoom(user ?? '', 'a user', maxRunBytes);
      requireRoom(input ?? '', 'an input', maxRunBytes);
      const caller = this.callerOf(user);
      if (user !== undefined) what += ` as ${caller.id}`;
      else if (isPublic) throw new AppError(codes.unauthenticated, 'it needs a user');
      if (schema === null && input !== undefined)
        throw new AppError(codes.invalid, 'it has no input');
      const value = input === undefined ? undefined : parseRecord(input);
      const result = await (kind === 'command'
        ? this.call(caller, name, value, lane)
        : this.query({ ...caller, isBelowAdmin: !maySeeSecrets(this.who) }, name, value));
      this.audit(this.who, what, 'done');
      return withNamedNumbers(result);
    } catch (error) {
      this.audit(this.who, what, outcomeOf(error));
      throw error;
    }
  }

  /** Names the other record of a duplicate, if the operator may read it. */
  private withRival({ data: path, ...error }: ErrorFields): ErrorFields {
    if (typeof path !== 'string' || this.refuse('read', path) !== null) return error;
    return { ...error, message: `${error.message}: change or delete ${toText(path)} first` };
  }

  private async editOne(edit: Edit<string>): Promise<void> {
    const { error } = await this.edit([edit]);
    if (error) throw errorOf(error);
  }

  private encode(given: Edit<string>): Edit<Uint8Array> {
    const isSecret = this.secrets.hasTable(given.table);
    const edit = isSecret ? { ...given, isSecret } : given;
    const path = `${edit.table}/${edit.key}`;
    const refusal = this.refuse('write', path) ?? this.refuseSecrets(path);
    if (refusal !== null) throw refusal;
    if (loneSurrogate.test(path)) throw new AppError(codes.invalid, 'the key has a lone surrogate');
    if (edit.type !== 'set') return edit;
    requireRoom(edit.record, 'a record');
    const record = plainValues.encode(parseRecord(edit.record));
    if (record.length <= maxValueBytes) return { ...edit, record };
    throw new AppError(codes.limit, `a record has at most ${maxValueBytes} bytes`);
  }

  /** Each operator has a stream and request ids apart from those of the program and its users. */
  private call(caller: Caller, name: string, input: unknown, lane?: Lane): Promise<unknown> {
    const operator = { ...caller, id: `operator ${JSON.stringify(this.who.name)}` };
    const frame = { ...lane, id: 0, type: 'command', name, input } as const;
    return new Promise((resolve, reject) => {
      const shortage = this.sessions.gateway.call(this, operator, frame, ({ answer }) => {
        if (answer.type === 'error') reject(errorOf(answer.error));
        else resolve(answer.json === undefined ? undefined : parseJson(answer.json));
      });
      if (shortage !== null) reject(new AppError(codes.unavailable, shortage.message));
    });
  }

  private query(caller: Caller, name: string, input: unknown): Promise<unknown> {
    const text = 'the query waits for a leader or a migration, or for a new index';
    const late = new AppError(codes.unavailable, text);
    const value$ = localCalls(this.sessions, caller).query(name, input);
    const first = this.sessions.node.timeoutMs;
    return firstValueFrom(value$.pipe(timeout({ first, with: () => throwError(() => late) })));
  }

  private callLeader<Result>(name: string, input: unknown, lane?: Lane): Promise<Result> {
    return this.call(serverFor(null), name, input, lane) as Promise<Result>;
  }

  /** `detailOf`: what the audit log adds to `what`. */
  private async administer<Result>(
    what: string,
    work: () => Promise<Result>,
    detailOf: (result: Result) => string = () => '',
  ): Promise<Result> {
    this.require('admin', '', what);
    try {
      const result = await work();
      this.audit(this.who, what + detailOf(result), 'done');
      return result;
    } catch (error) {
      this.audit(this.who, what, outcomeOf(error));
      throw error;
    }
  }

  private callerOf(user: string | undefined): Caller {
    if (user === undefined) return serverFor(null);
    try {
      return callerOf(this.sessions.runtime.app, parseRecord(user), true);
    } catch (error) {
      throw new AppError(codes.invalid, errorMessage(error));
    }
  }

  private noSuchProcedure(name: string): AppError {
    const names = Object.entries(this.sessions.runtime.app.procedures)
      .filter(([, { kind }]) => kind === 'command' || kind === 'query')
      .map(([each]) => each);
    const text = `there is no command or query ${quoted(name)}`;
    return new AppError(codes.notFound, `${text}: the app has ${names.join(', ')}`);
  }

  private async read<T>(how: ReadOptions | undefined, select: () => T): Promise<T> {
    const { node, runtime } = this.sessions;
    try {
      return await readTables(node, runtime.state, select, how);
    } catch (error) {
      throw error instanceof AppError
        ? error
        : new AppError(codes.unavailable, errorMessage(error));
    }
  }

  private ranges(verb: string, prefix: string): Range[] {
    const ranges = rangesOf(this.sessions.runtime.state, prefix, this.who);
    if (ranges.length === 0) {
      this.require('read', prefix, this.label(verb, prefix));
      this.requireSecrets(verb, prefix);
    }
    if (prefix.includes('/')) this.requireTable(prefix.slice(0, prefix.indexOf('/')));
    return ranges;
  }

  /** The records of a table that the app no longer defines can still be read. */
  private requireTable(name: string): void {
    const { state } = this.sessions.runtime;
    if (state.tables.has(name)) return;
    const isEmpty = state.store.keys.count(withPrefix(keyOfText(`${name}/`))) === 0;
    if (isEmpty || name.startsWith('$')) throw noSuchTable(state, name);
  }

  private get secrets(): Secrets {
    return this.sessions.runtime.state.secrets;
  }

  /** For the audit log. */
  private label(verb: string, path: string): string {
    const key = keyOfText(path);
    const audited = auditedKey(this.secrets, key);
    return `${verb} ${toText(audited === key ? path : audited)}`;
  }

  /** Call it after any wait for the data, which may make a table secret. */
  private requireSecrets(verb: string, prefix: string): void {
    const refusal = this.refuseSecrets(prefix);
    if (refusal === null) return;
    this.audit(this.who, this.label(verb, prefix), 'forbidden');
    throw refusal;
  }

  private refuseSecrets(prefix: string): AppError | null {
    const text = refuseSecrets(this.secrets, this.who, withPrefix(keyOfText(prefix)));
    return text === null ? null : new AppError(adminCodes.forbidden, text);
  }

  private require(role: Identity['role'], path: string, what: string): void {
    const refusal = this.refuse(role, path);
    if (refusal === null) return;
    this.audit(this.who, what, 'forbidden');
    throw refusal;
  }

  private refuse(needed: Identity['role'], path: string): AppError | null {
    const { name, role, prefixes } = this.who;
    const forbid = (text: string): AppError =>
      new AppError(adminCodes.forbidden, `${name} ${text}`);
    if (!includesRole(role, needed))
      return forbid(`has the role ${role}, and this needs ${needed}`);
    if (prefixes.length === 0 || prefixes.some((prefix) => path.startsWith(prefix))) return null;
    return forbid(`may use only keys that begin with ${prefixes.join(' or ')}`);
  }
}

/** The reply is plain JSON, so NaN and Infinity get the form that they have in a record. */
function withNamedNumbers(result: unknown): unknown {
  const json = JSON.stringify({ result }, (_, value: unknown) =>
    typeof value === 'number' && !Number.isFinite(value) ? { $number: String(value) } : value,
  );
  return (JSON.parse(json) as { readonly result?: unknown }).result;
}

function quoted(name: string): string {
  return JSON.stringify(name.slice(0, 64));
}

/** For the audit log. The code of a `Refused` may have data of a user. */
function outcomeOf(error: unknown): string {
  const { code, outcome } = publicError(error);
  return outcome === 'unknown' ? outcome : (/^rxraft\/(.*)/.exec(code)?.[1] ?? 'refused');
}
