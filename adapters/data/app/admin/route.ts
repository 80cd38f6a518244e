/** The path on a node's own port at which the command line reaches `Admin`. */
import * as v from 'valibot';
import { errorMessage } from '../../../errors.js';
import { maxJsonBytes, parseJson } from '../../key-value/server/internal.js';
import type { Identity } from '../../../node/rpc/internal.js';
import type { Reply, Route, ServerEvent } from '../../../node/server/internal.js';
import { jsonReply } from '../../../node/server/internal.js';
import { timersTable } from '../data/layout.js';
import { AppError, codes } from '../wire/errors.js';
import type { Cancelled } from '../leader/background/cancel-all.js';
import type { Dismissal } from '../leader/triggers/trigger-entries.js';
import type { Admin } from './admin.js';
import type { Edited } from './edits.js';
import { adminCodes } from './errors.js';
import type { JsonSchema } from '../model/json-schema.js';
import { triggerModes } from '../model/migration.js';
import type { ExportedRows, Row, Rows, TableSummary } from './reads.js';

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const text = v.optional(v.string());
const consistency = v.exactOptional(v.picklist(['linearizable', 'stale']));
const requestId = v.pipe(v.string(), v.regex(/^[\w-]{1,64}$/));
const lane = v.optional(v.strictObject({ requestId, sequence: count }));
const name = v.pipe(v.string(), v.maxLength(64));
const place = { table: v.string(), key: v.string() };
const flag = v.optional(v.boolean());
const target = { ...place, ifRevision: v.optional(count), keepsUnknown: flag };
export const edit = v.variant('type', [
  v.strictObject({
    type: v.literal('set'),
    ...target,
    record: v.string(),
    skipsExisting: flag,
    isTriggered: flag,
  }),
  v.strictObject({ type: v.picklist(['delete', 'retry', 'cancel']), ...target }),
  v.strictObject({
    type: v.literal('skip'),
    ...target,
    table: v.pipe(v.string(), v.value(timersTable)),
  }),
]);

const edits = v.pipe(v.array(edit), v.nonEmpty());

const tables = v.pipe(v.array(name), v.maxLength(4096), v.readonly());
const progress = v.strictObject({
  revision: count,
  stored: tables,
  equal: tables,
  different: tables,
  changed: tables,
  created: tables,
});

export const requestSchema = v.variant('type', [
  v.strictObject({ type: v.literal('tables'), consistency }),
  v.strictObject({ type: v.literal('schema'), table: v.string() }),
  v.strictObject({ type: v.literal('get'), ...place, consistency }),
  v.strictObject({
    type: v.literal('list'),
    prefix: v.string(),
    after: text,
    isReversed: v.optional(v.boolean()),
    limit: v.optional(count),
    consistency,
  }),
  v.strictObject({ type: v.literal('export'), prefix: v.string() }),
  v.strictObject({ type: v.literal('exportTables'), tables }),
  v.strictObject({ type: v.literal('secretTables') }),
  v.strictObject({ type: v.literal('edit'), edits, lane }),
  v.strictObject({
    type: v.literal('import'),
    edits,
    triggers: v.picklist(triggerModes),
    progress: v.optional(progress),
    lane,
  }),
  v.strictObject({ type: v.literal('run'), name: v.string(), input: text, user: text, lane }),
  v.strictObject({ type: v.literal('hold'), lane }),
  v.strictObject({ type: v.literal('resume'), lane }),
  v.strictObject({ type: v.literal('cancelAll'), name, after: text, lane }),
  v.strictObject({ type: v.literal('dismiss'), name, lane }),
  v.strictObject({ type: v.literal('allowMissed'), name, lane }),
]);

export type AdminRequest = v.InferOutput<typeof requestSchema>;

/** A reply is `{ result }` or `{ error }`. An export has one as an event for each page. */
export interface AdminResults {
  readonly tables: readonly TableSummary[];
  readonly schema: JsonSchema;
  readonly get: Row | null;
  readonly list: Rows;
  readonly export: ExportedRows;
  readonly exportTables: ExportedRows;
  readonly secretTables: readonly string[];
  readonly edit: Edited;
  readonly import: Edited;
  readonly run: unknown;
  readonly hold: boolean;
  readonly resume: boolean;
  readonly cancelAll: Cancelled;
  readonly dismiss: Dismissal;
  readonly allowMissed: Dismissal;
}

const statuses = new Map<string, number>([
  [adminCodes.forbidden, 403],
  [codes.internal, 500],
  [codes.unavailable, 503],
]);

export function adminRoute(adminOf: (who: Identity) => Admin): Route {
  return {
    path: '/app',
    methods: ['POST'],
    maxBodyBytes: maxJsonBytes,
    handle: async ({ who, body }) => {
      try {
        return await replyTo(adminOf(who), requestOf(body));
      } catch (cause) {
        const error = asAppError(cause);
        const status = error.outcome === 'unknown' ? 504 : (statuses.get(error.code) ?? 400);
        return jsonReply(status, { error });
      }
    },
  };
}

function requestOf(body: Uint8Array): AdminRequest {
  try {
    return v.parse(requestSchema, parseJson(Buffer.from(body).toString()), { abortEarly: true });
  } catch (error) {
    throw new AppError(codes.invalid, `the request is invalid: ${errorMessage(error)}`);
  }
}

async function replyTo(admin: Admin, request: AdminRequest): Promise<Reply> {
  const reply = (result: unknown): Reply => jsonReply(200, { result });
  const changed = (result: unknown): Reply => ({ ...reply(result), hasChanged: true });
  switch (request.type) {
    case 'tables':
      return reply(await admin.tables(request));
    case 'schema':
      return reply(await admin.schema(request.table));
    case 'get':
      return reply(await admin.get(request.table, request.key, request));
    case 'list':
      return reply(await admin.list(request.prefix, request));
    case 'edit':
      return changed(await admin.edit(request.edits, request.lane));
    case 'import': {
      const { triggers, progress } = request;
      return changed(await admin.edit(request.edits, request.lane, { triggers, progress }));
    }
    case 'run':
      return changed(await admin.run(request, request.lane));
    case 'dismiss':
      return changed(await admin.dismiss(request.name, request.lane));
    case 'allowMissed':
      return changed(await admin.allowMissed(request.name, request.lane));
    case 'hold':
    case 'resume':
      return changed(await admin[request.type](request.lane));
    case 'cancelAll':
      return changed(await admin.cancelSome(request.name, request.after, request.lane));
    case 'secretTables':
      return reply(await admin.secretTables());
    case 'export':
      return streamOf(admin.export(request.prefix));
    case 'exportTables':
      return streamOf(admin.export(...new Set(request.tables.map((table) => `${table}/`))));
  }
}

function streamOf(pages: AsyncIterable<Rows>): Reply {
  return { status: 200, stream: { events: eventsOf(pages), controller: new AbortController() } };
}

async function* eventsOf(pages: AsyncIterable<Rows>): AsyncGenerator<ServerEvent> {
  try {
    for await (const result of pages) yield { id: null, data: { result } };
  } catch (error) {
    yield { id: null, data: { error: asAppError(error) } };
  }
}

function asAppError(error: unknown): AppError {
  return error instanceof AppError ? error : new AppError(codes.internal, errorMessage(error));
}
