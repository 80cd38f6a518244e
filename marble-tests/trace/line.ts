/**
 * Parses and validates lines of a trace: see the format in `adapters/trace/trace.ts`. It shares no
 * code with the product, so that a bug there can't hide itself.
 */
import * as v from 'valibot';

const number = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const id = v.pipe(v.string(), v.minLength(1));
const ids = v.array(id);
const position = v.strictObject({ term: number, index: number });
const config = v.strictObject({ voters: ids, newVoters: ids, nonVoters: ids });
const place = v.strictObject({ position, config });
const content = v.union([v.null(), v.string(), config]);
const entries = v.strictObject({
  after: position,
  list: v.array(v.strictTuple([number, content])),
});

const flag = v.optional(v.literal(true));

const of = { from: id, term: number, clusterId: v.optional(number) };
const message = v.variant('type', [
  v.strictObject({ type: v.literal('preVoteCall'), ...of, round: number, lastPosition: position }),
  v.strictObject({ type: v.literal('preVoteReply'), ...of, round: number }),
  v.strictObject({
    type: v.literal('requestVoteCall'),
    ...of,
    isTransfer: v.boolean(),
    lastPosition: position,
  }),
  v.strictObject({ type: v.literal('requestVoteReply'), ...of, voteGranted: v.boolean() }),
  v.strictObject({
    type: v.literal('appendEntriesCall'),
    ...of,
    round: number,
    commitIndex: number,
    entries,
    triedAfter: v.optional(number),
    initialDigest: v.optional(number),
  }),
  v.strictObject({
    type: v.literal('appendEntriesReply'),
    ...of,
    round: number,
    generation: number,
    priority: v.union([v.literal(-1), number]),
    refused: v.boolean(),
    lastPosition: position,
  }),
  v.strictObject({ type: v.literal('removalNotice'), ...of, position }),
  v.strictObject({
    type: v.literal('exclusionNotice'),
    ...of,
    reason: v.picklist(['emptied', 'otherCluster']),
    voters: ids,
    lastPosition: position,
  }),
  v.strictObject({ type: v.literal('timeoutNow'), ...of }),
]);

const state = {
  node: id,
  run: number,
  line: number,
  at: v.optional(number),
  role: v.picklist(['follower', 'candidate', 'leader']),
  term: number,
  vote: v.nullable(id),
  commit: number,
  last: position,
  config,
};

function event<const E extends string, const F extends v.ObjectEntries>(name: E, fields: F) {
  return v.strictObject({ event: v.literal(name), ...state, ...fields });
}

const lineSchema = v.variant('event', [
  event('start', {
    version: v.literal(1),
    snapshot: v.nullable(place),
    entries,
    lost: v.optional(position),
    isCopy: flag,
    isJoining: flag,
  }),
  event('becomeFollower', { leader: v.nullable(id) }),
  event('becomeCandidate', { leader: v.nullable(id) }),
  event('becomeLeader', { leader: v.nullable(id) }),
  event('send', { to: ids, message }),
  event('receive', { message }),
  event('sendSnapshot', { to: id, leaderTerm: number, snapshot: place }),
  event('receiveSnapshot', { from: id, leaderTerm: number, snapshot: place }),
  event('append', { entries }),
  event('snapshot', { snapshot: place }),
  event('persist', {
    sequence: number,
    hardState: v.boolean(),
    isJoining: flag,
    entries: v.nullable(entries),
    snapshot: v.nullable(place),
  }),
  event('persisted', { sequence: number }),
  event('commit', {}),
  event('apply', { entries }),
  event('restore', { snapshot: place }),
  event('configuration', { index: number }),
]);

export type Position = v.InferOutput<typeof position>;
export type Config = v.InferOutput<typeof config>;
export type Place = v.InferOutput<typeof place>;
export type Entries = v.InferOutput<typeof entries>;
export type Message = v.InferOutput<typeof message>;
export type Line = v.InferOutput<typeof lineSchema>;
export type LineOf<E extends Line['event']> = Extract<Line, { event: E }>;

/** `variant` tries one option after the other, which is slower. */
const schemas = new Map<unknown, v.GenericSchema<unknown, Line>>(
  lineSchema.options.map((schema) => [schema.entries.event.literal, schema]),
);

/** Throws an Error that names the invalid field. */
export function parseLine(text: string): Line {
  const json = JSON.parse(text) as { readonly event?: unknown } | null;
  const result = v.safeParse(schemas.get(json?.event) ?? lineSchema, json);
  if (result.success) return result.output;
  const [issue] = result.issues;
  throw new Error(`${v.getDotPath(issue) ?? 'the line'}: ${issue.message}`);
}

/** The messages that a line sends, as strings to compare with `receivedBy`. */
export function sentBy(line: Line): string[] {
  if (line.event === 'send') {
    const texts = [JSON.stringify(line.message), ...partsOfCall(line.message)];
    return line.to.flatMap((to) => texts.map((text) => `${line.node}>${to} ${text}`));
  }
  if (line.event !== 'sendSnapshot') return [];
  return [`${line.node}>${line.to} ${line.leaderTerm} ${JSON.stringify(line.snapshot)}`];
}

/** A call without its entries, and the position that these follow. */
function partsOfCall(message: LineOf<'send'>['message']): string[] {
  if (message.type !== 'appendEntriesCall') return [];
  const { entries, ...head } = message;
  return [JSON.stringify(head), JSON.stringify([head.term, entries.after])];
}

/**
 * Whether the sender has sent what the line receives. A network may make a heartbeat from a call
 * and from the position of any call of that term to the same node.
 */
export function isDelivery(line: Line, wasSent: (message: string) => boolean): boolean {
  const whole = receivedBy(line);
  if (whole === null || wasSent(whole)) return true;
  if (line.event !== 'receive') return false;
  const { node, message } = line;
  if (message.type !== 'appendEntriesCall' || message.entries.list.length > 0) return false;
  return partsOfCall(message).every((part) => wasSent(`${message.from}>${node} ${part}`));
}

function receivedBy(line: Line): string | null {
  if (line.event === 'receive') {
    return `${line.message.from}>${line.node} ${JSON.stringify(line.message)}`;
  }
  if (line.event !== 'receiveSnapshot') return null;
  return `${line.from}>${line.node} ${line.leaderTerm} ${JSON.stringify(line.snapshot)}`;
}

export function comparePlaces(a: Position, b: Position): number {
  return a.term === b.term ? a.index - b.index : a.term - b.term;
}

export function sameConfig(a: Config, b: Config): boolean {
  const same = (left: readonly string[], right: readonly string[]): boolean =>
    [...left].sort().join('\0') === [...right].sort().join('\0');
  return (
    same(a.voters, b.voters) && same(a.newVoters, b.newVoters) && same(a.nonVoters, b.nonVoters)
  );
}

export function samePlace(a: Place, b: Place): boolean {
  return comparePlaces(a.position, b.position) === 0 && sameConfig(a.config, b.config);
}
