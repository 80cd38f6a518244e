/** The requests of the dashboard page. */
import * as v from 'valibot';
import type { AnswerFrame } from './protocol.js';

export { maxRequestBytes } from './protocol.js';

const id = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const liveRequest = v.variant('type', [
  v.strictObject({ type: v.literal('put'), id, key: v.string(), value: v.string() }),
  v.strictObject({ type: v.literal('get'), id, key: v.string() }),
  v.strictObject({ type: v.literal('list'), id, prefix: v.string() }),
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

export type PageAnswer = Pick<AnswerFrame, 'outcome' | 'text' | 'tables'>;
