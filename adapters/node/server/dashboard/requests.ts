/** The requests of the dashboard page. */
import * as v from 'valibot';
import { accessRoles } from '../../rpc/identity.js';
import type { AnswerFrame } from './protocol.js';

export { maxRequestBytes } from './protocol.js';

const id = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const name = v.pipe(v.string(), v.maxLength(64));
const key = v.pipe(v.string(), v.maxLength(8192));

const identity = v.object({
  name: v.string(),
  role: v.picklist(accessRoles),
  prefixes: v.pipe(v.array(v.string()), v.readonly()),
  address: v.string(),
});

const appRequest = v.variant('type', [
  v.strictObject({
    type: v.literal('browse'),
    id,
    /** Empty: only the list of tables. */
    table: name,
    /** Empty: by key. */
    index: name,
    /** As the user has typed them: one for each field of the index, or the start of the key. */
    values: v.pipe(v.array(key), v.maxLength(64)),
    isReversed: v.boolean(),
    after: v.nullable(v.strictObject({ key, place: key })),
  }),
  v.strictObject({ type: v.literal('open'), id, table: name, key }),
  // The revision of a record that does not exist is 0.
  v.strictObject({ type: v.literal('save'), id, table: name, key, revision: id, json: v.string() }),
  v.strictObject({ type: v.literal('delete'), id, table: name, key, revision: id }),
  v.strictObject({ type: v.literal('retry'), id, key }),
  v.strictObject({ type: v.literal('cancel'), id, key }),
  v.strictObject({ type: v.literal('skip'), id, key }),
  v.strictObject({ type: v.literal('hold'), id }),
  v.strictObject({ type: v.literal('resume'), id }),
  // It cancels one batch. The page repeats it, with the `next` of each answer as `after`.
  v.strictObject({ type: v.literal('cancelAll'), id, name: key, after: v.optional(key) }),
  v.strictObject({
    type: v.literal('errors'),
    id,
    node: key,
    kind: name,
    name: key,
    /** The client for which a node passes the request on. */
    client: v.optional(identity),
  }),
]);

type WithoutId<Request> = Request extends unknown ? Readonly<Omit<Request, 'id'>> : never;

/** A request about the tables, timers and errors of an app. */
export type AppRequest = WithoutId<v.InferOutput<typeof appRequest>>;
export type BrowseRequest = Extract<AppRequest, { type: 'browse' }>;
export type ErrorsRequest = Extract<AppRequest, { type: 'errors' }>;

export function isAppRequest(request: PageRequest | AppRequest): request is AppRequest {
  return appRequest.options.some(({ entries }) => entries.type.literal === request.type);
}

export const liveRequest = v.variant('type', [
  v.strictObject({ type: v.literal('put'), id, key: v.string(), value: v.string() }),
  v.strictObject({ type: v.literal('get'), id, key: v.string() }),
  v.strictObject({ type: v.literal('list'), id, prefix: v.string() }),
  ...appRequest.options,
]);

/** `id` is unique among the pending requests of a page. */
export type DashboardRequest = v.InferOutput<typeof liveRequest>;

/** Throws a SyntaxError or a ValiError. */
export function parseDashboardRequest(frame: string): DashboardRequest {
  return v.parse(liveRequest, JSON.parse(frame));
}

/** A request without its id. */
export type PageRequest =
  | { readonly type: 'put'; readonly key: string; readonly value: string }
  | { readonly type: 'get'; readonly key: string }
  | { readonly type: 'list'; readonly prefix: string };

export type PageAnswer = Omit<AnswerFrame, 'type' | 'id'>;
