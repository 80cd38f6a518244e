/** What a node reports about itself to clients and other nodes. It is sent as JSON. */
import * as v from 'valibot';
import { DecodeError } from '../../codec/index.js';
import { healthSchema } from './health.js';

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const standing = v.object({
  /** The newest known incarnation of the node that starts. */
  knownIncarnation: count,
  /** The identity of the history of the asked node. Null: it knows none. */
  history: v.nullable(v.string()),
  /** Its last durable entry. Null while it writes, or if its disk may lack more than one write. */
  last: v.nullable(v.object({ term: count, index: count })),
  /** Of its newest configuration. */
  voters: v.array(v.string()),
  /** The last term in which this run of it led, or 0. */
  ledTerm: count,
  phase: v.picklist(['starting', 'running', 'leading']),
});

/** What the start rules need to know of another node. */
export type Standing = v.InferOutput<typeof standing>;

const archiveStatus = v.object({
  /** The writes up to this revision are archived. */
  revision: count,
  /** The age of the oldest applied write that is not archived, or 0 if there is none. */
  behindMs: v.number(),
  /** The ranges of writes that the archive lacks within its retention. */
  gaps: count,
});

/** How far the archive of a node has come. */
export type ArchiveStatus = v.InferOutput<typeof archiveStatus>;

const triggerStatus = v.object({
  name: v.string(),
  table: v.string(),
  /** `waiting`: it has not begun. `absent`: the program of this node lacks it. */
  phase: v.picklist(['waiting', 'passing', 'active', 'absent']),
  /** Its table has changed without it, as in a rollback. */
  hasMissed: v.boolean(),
  /** Only while it is `passing`. It counts records. */
  pass: v.optional(v.object({ done: count, total: count, hasFailed: v.boolean() })),
});

/** How far a trigger of an app has come. */
export type TriggerStatus = v.InferOutput<typeof triggerStatus>;

const pendingWork = v.object({ name: v.string(), count });

/** The timers, tasks and crons of one name, with those that have failed. */
export type PendingWork = v.InferOutput<typeof pendingWork>;

const memberLimit = v.object({
  node: v.string(),
  maxBytes: v.pipe(v.number(), v.gtValue(0)),
  kind: v.string(),
});

// Not strict: later versions of this program add fields.
const nodeStatus = v.object({
  id: v.string(),
  cluster: v.string(),
  address: v.string(),
  pid: count,
  /** Of rxraft, such as `0.9`. See `older-members.ts` for nodes that report none. */
  release: v.optional(v.string()),
  role: v.picklist(['follower', 'candidate', 'leader']),
  term: count,
  leader: v.nullable(v.string()),
  commit: count,
  applied: count,
  /** As in `ReplicaStatus`. A node that reports none may or may not be ready. */
  isReady: v.optional(v.boolean()),
  keys: v.optional(count),
  bytes: v.optional(count),
  /** How much data each member can hold that answers the leader. */
  limits: v.optional(v.array(memberLimit)),
  /** The lowest limit of the voters among them. The data can outgrow it: see `MemberLimits`. */
  lowestLimit: v.optional(memberLimit),
  notice: v.optional(v.string()),
  reducer: v.optional(v.object({ version: count, newest: count, fault: v.optional(v.string()) })),
  state: v.optional(v.object({ index: count, checksum: count, fingerprint: v.optional(count) })),
  members: v.record(v.string(), v.string()),
  health: v.optional(healthSchema),
  voters: v.array(v.string()),
  nonVoters: v.array(v.string()),
  paused: v.optional(v.pipe(v.number(), v.minValue(0))),
  writeMs: v.optional(count),
  /** The nodes from which it has received a message of Raft within an election timeout. */
  activePeers: v.optional(v.array(v.string())),
  /** How often it has stopped leading in the last minute, other than by a transfer. */
  timesDeposed: v.optional(count),
  logFormat: v.optional(count),
  /** Only until a store is upgraded. On the leader: the members that it waits for. */
  upgradeAwaits: v.optional(v.array(v.string())),
  history: v.optional(v.string()),
  keepsNotes: v.optional(v.boolean()),
  /** A store accepts a `Last-Event-ID` with the mark of a history. */
  readsMarks: v.optional(v.boolean()),
  /** It runs an app, and serves its records to the command line. */
  isApp: v.optional(v.boolean()),
  /** Only on the node of an app. */
  triggers: v.optional(v.array(triggerStatus)),
  /** Only on the node of an app: whether its timers, tasks and crons wait for `rxraft resume`. */
  isHeld: v.optional(v.boolean()),
  /** Only on the node of an app: the first 100 names. Each reader of the status sees them. */
  work: v.optional(v.array(pendingWork)),
  /** Only on a node that writes an archive. */
  archive: v.optional(archiveStatus),
});

/**
 * The state of a node. `members`: the addresses that it knows, by id. `voters`, `nonVoters`: the
 * newest configuration in its log; both are empty where there is none. `keys`, `bytes`: what a
 * key-value store has. `reducer`: the active version, the newest one that the node can run,
 * and why the leader can't activate that; undefined where there is only version 1. `state`: the
 * checksum of its state at the last check. `paused`: the part of the last 5 to 10 seconds in which
 * the process stood still, from 0 to 1. `writeMs`: the mean time of a write to the disk in these
 * seconds. `notice`: what needs attention, as a sentence that follows the id of the node.
 * `logFormat`: the newest format of log entries that it can read. `history`: the identity of the
 * founding, restore or recovery that its data is from, once it is applied. `keepsNotes`: it keeps
 * that identity when it changes the members.
 */
export type NodeStatus = v.InferOutput<typeof nodeStatus>;

/** Throws a DecodeError. */
export function parseStatus(text: string): NodeStatus {
  return parsed(nodeStatus, text);
}

/** Throws a DecodeError. */
export function parseStanding(text: string): Standing {
  return parsed(standing, text);
}

function parsed<T>(schema: v.GenericSchema<unknown, T>, text: string): T {
  try {
    return v.parse(schema, JSON.parse(text));
  } catch (error) {
    throw new DecodeError('the status is invalid', { cause: error });
  }
}
