/**
 * What clients and other nodes ask of a node, and what it answers. Every replica has this protocol.
 */
import { clusterOf } from '../../../lib/index.js';
import { validateConfig, validateNodeId } from '../../../lib/internal.js';
import type { LogIndex, LogPosition, NodeGeneration, NodeId, Term } from '../../../lib/index.js';
import { DecodeError } from '../../codec/index.js';
import type { ChangeRefusalReason } from '../../errors.js';
import { changeRefusalReasons, changeRefusalCodes } from '../../errors.js';
import { partsOfAddress } from '../rpc/address.js';
import { defaultMaxCommandBytes, highestMaxCommandBytes } from '../rpc/admission.js';
import type { AccessRole } from '../rpc/identity.js';
import type { Protocol } from '../rpc/protocol.js';
import type { LoggedCommand } from './requests/command-log.js';
import { commandOf, parseRequestId, isVersion } from './requests/command-log.js';
import type { NodeStatus, Standing } from './node-status.js';
import { parseStanding, parseStatus } from './node-status.js';
import type { CommandBatch } from './recent-commands.js';

export type { NodeStatus, Standing };

/** The longest query, in bytes. */
export const maxQueryBytes = 128 << 10;

/** A larger group would hardly reach agreement. */
export const maxVoters = 64;

/** A change of members (§6). */
export type MembershipChange =
  /** Adds a node, which listens at `address`, as a voter. */
  | { readonly type: 'add'; readonly id: NodeId; readonly address: string }
  | { readonly type: 'remove'; readonly id: NodeId }
  /** Makes these the voters, and removes all other members. */
  | { readonly type: 'changeVoters'; readonly voters: readonly NodeId[] };

export type NodeRequest =
  | ({ readonly type: 'dispatch' } & LoggedCommand)
  /** The index that a state must have reached to be linearizable now. */
  | { readonly type: 'readIndex' }
  /** A question to the machine. `stale`: the asked node answers, without the leader. */
  | {
      readonly type: 'query';
      readonly query: Uint8Array;
      readonly stale: boolean;
      /** Only for nodes with an upgraded log. Default false. */
      readonly isStructured?: true;
    }
  /** A question to the machine that has many answers, until the connection is closed. */
  | { readonly type: 'subscribe'; readonly query: Uint8Array }
  /** The commands after an index, or the state first. Answered by updates without end. */
  | { readonly type: 'watch'; readonly after: LogIndex | null }
  | { readonly type: 'status' }
  /** The asked node takes a snapshot now. */
  | { readonly type: 'snapshot' }
  /** Everything that the log replicates. Answered by the `snapshot` updates of one state. */
  | { readonly type: 'backup' }
  /** This voter is to lead; null: any other one (thesis §3.10). */
  | { readonly type: 'transfer'; readonly to: NodeId | null }
  /** Another node starts, and has not taken part yet: see `start/rules.ts`. */
  | ({ readonly type: 'start' } & NodeStart)
  /** For a node that has lost its disk: logs an entry now, and makes the node a non-voter. */
  | {
      readonly type: 'barrier';
      readonly id: NodeId;
      /** The index of an earlier barrier: the leader logs it as the incarnation of the node. */
      readonly incarnation?: LogIndex;
    }
  | MembershipChange;

/** One run of a node, and its disk. */
export interface NodeStart {
  readonly id: NodeId;
  /** A random number. */
  readonly run: number;
  readonly generation: NodeGeneration;
  /** 0: it has neither voted nor acknowledged an entry. */
  readonly term: Term;
  /** Of its last log entry, or 0. */
  readonly lastIndex: LogIndex;
  /** Where others reach it. */
  readonly address: string;
}

export type NodeAnswer =
  /** The result of a command. */
  | { readonly type: 'result'; readonly result: Uint8Array }
  /** The machine's answer to a query. */
  | { readonly type: 'reply'; readonly reply: Uint8Array }
  | { readonly type: 'readIndex'; readonly index: LogIndex }
  | { readonly type: 'status'; readonly status: NodeStatus }
  /** The disk has a snapshot up to this index. */
  | { readonly type: 'snapshotTaken'; readonly index: LogIndex }
  /** The change of the members, or of the leader, is done. */
  | { readonly type: 'membersChanged' }
  | { readonly type: 'changeRefused'; readonly reason: ChangeRefusalReason; readonly text: string }
  /**
   * The asked node itself, and what it knows of the one that starts: whether that had a newer disk,
   * and its address.
   */
  | ({
      readonly type: 'started';
      readonly isOutdated: boolean;
      /** Its generation was used before the asked node restarted. */
      readonly mayBeCopy?: boolean;
      /** A committed entry that it lacks. Not sent for an outdated disk. */
      readonly missing?: LogPosition | null;
      readonly knownAddress: string | null;
      /** Not sent for an outdated disk. */
      readonly standing?: Standing;
    } & NodeStart)
  /** The new entry is committed. */
  | ({ readonly type: 'barrier'; readonly isMember: boolean } & LogPosition)
  | ReplicaUpdate;

/** The next piece of the state at `index`. */
export interface SnapshotUpdate {
  readonly type: 'snapshot';
  readonly index: LogIndex;
  /** The version of the reducer that is active there, and applies the next commands. */
  readonly version: number;
  readonly piece: Uint8Array;
  readonly isLast: boolean;
}

export type ReplicaUpdate =
  | SnapshotUpdate
  /**
   * The next commands, after which the state is at `index`. If they arrive during a snapshot, the
   * client applies them after its last piece.
   */
  | {
      readonly type: 'entries';
      readonly index: LogIndex;
      readonly batches: readonly CommandBatch[];
      /**
       * The `StateDigest` at `index`. Null: a later update has one, and the client waits for it.
       * Undefined: this node sends none.
       */
      readonly digest?: number | null;
    };

export type QueryRequest = Extract<NodeRequest, { type: 'query' }>;

export type EntriesUpdate = Extract<ReplicaUpdate, { type: 'entries' }>;

type RequestOf<Type> = Extract<NodeRequest, { readonly type: Type }>;

interface RequestKind<Request> {
  readonly code: number;
  /** The role that a client needs. */
  readonly role: AccessRole;
  /** It changes what is replicated, so a lost answer leaves its outcome unknown. */
  readonly isChange?: true;
  /** The audit log has it even if it is allowed. */
  readonly isAudited?: true;
  /** Whether sending it twice has the same effect as once. Default true. */
  isRepeatable?(request: Request): boolean;
  fields(request: Request): readonly unknown[];
  /** False, or a DecodeError: the fields are invalid. */
  parse(fields: readonly unknown[]): Request | false;
}

const administration = { role: 'admin', isChange: true, isAudited: true } as const;

function withoutFields<const Type>(
  type: Type,
): Pick<RequestKind<{ readonly type: Type }>, 'fields' | 'parse'> {
  return { fields: () => [], parse: () => ({ type }) };
}

/**
 * A request of one machine is a command or a query, and needs no row here. To add a request that
 * every node answers:
 *
 * 1. Add it to `NodeRequest` and to this table, with a new code and the role that it needs. The
 *    check of roles and the audit log follow from the row. Add its answer to `NodeAnswer`.
 * 2. Answer it in `answerLocally` of `requests/node-requests.ts`. Otherwise the node forwards it to
 *    `requests/leader-requests.ts`. A request with many answers belongs in `watch.ts`.
 * 3. The node refuses a client that is limited to prefixes, unless `key-value/rights.ts` allows the
 *    request.
 * 4. An older node closes the connection at an unknown code. So report an ability in the status
 *    (`formats.ts`), and check it before you send the request.
 */
export const requestKinds: {
  readonly [Type in NodeRequest['type']]: RequestKind<RequestOf<Type>>;
} = {
  dispatch: {
    code: 1,
    role: 'write',
    isChange: true,
    isAudited: true,
    isRepeatable: ({ requestId }) => requestId !== null,
    fields: ({ requestId, command }) => [requestId, command],
    parse: (fields) => {
      const { requestId, command } = commandOf(fields[0], fields[1]);
      return { type: 'dispatch', requestId, command };
    },
  },
  readIndex: { code: 2, role: 'read', ...withoutFields('readIndex') },
  watch: {
    code: 3,
    role: 'read',
    fields: ({ after }) => [after],
    parse: ([after]) => (after === null || isIndex(after)) && { type: 'watch', after },
  },
  changeVoters: {
    code: 4,
    ...administration,
    fields: ({ voters }) => voters,
    parse: (fields) => ({ type: 'changeVoters', voters: votersOf(fields) }),
  },
  query: {
    code: 5,
    role: 'read',
    fields: ({ query, stale, isStructured }) =>
      isStructured ? [query, stale, true] : [query, stale],
    parse: ([query, stale, isStructured]) =>
      query instanceof Uint8Array &&
      typeof stale === 'boolean' && {
        type: 'query',
        query,
        stale,
        ...(isStructured === true && { isStructured }),
      },
  },
  subscribe: {
    code: 6,
    role: 'read',
    fields: ({ query }) => [query],
    // A copy: a subscription outlives the frame, which may have other requests in it.
    parse: ([query]) =>
      query instanceof Uint8Array && { type: 'subscribe', query: new Uint8Array(query) },
  },
  status: { code: 7, role: 'read', ...withoutFields('status') },
  snapshot: { code: 8, role: 'admin', isAudited: true, ...withoutFields('snapshot') },
  add: {
    code: 9,
    ...administration,
    fields: ({ id, address }) => [id, address],
    parse: ([id, address]) => isNodeId(id) && isAddress(address) && { type: 'add', id, address },
  },
  remove: {
    code: 10,
    ...administration,
    fields: ({ id }) => [id],
    parse: ([id]) => isNodeId(id) && { type: 'remove', id },
  },
  transfer: {
    code: 11,
    ...administration,
    fields: ({ to }) => [to],
    parse: ([to]) => (to === null || isNodeId(to)) && { type: 'transfer', to },
  },
  // It has the keys of all clients.
  backup: { code: 12, role: 'admin', isAudited: true, ...withoutFields('backup') },
  start: {
    code: 20,
    role: 'node',
    fields: fieldsOfStart,
    parse: (fields) => ({ type: 'start', ...startOf(fields) }),
  },
  barrier: {
    code: 21,
    role: 'node',
    fields: ({ id, incarnation }) => (incarnation === undefined ? [id] : [id, incarnation]),
    parse: ([id, incarnation]) =>
      isNodeId(id) && { type: 'barrier', id, ...(isIndex(incarnation) && { incarnation }) },
  },
};

const kindsByCode = new Map<unknown, RequestKind<NodeRequest>>(
  Object.values(requestKinds).map((kind) => [kind.code, kind]),
);

export function kindOf({ type }: Pick<NodeRequest, 'type'>): RequestKind<NodeRequest> {
  return requestKinds[type];
}

/** `validate`: says what is wrong with a command, or null. */
export function nodeProtocol(
  validate: (command: Uint8Array) => string | null = () => null,
): Protocol<NodeRequest, NodeAnswer> {
  return {
    name: 'rxraft.1',
    // Batches must fit the nodes of every release. A longer request has its own frame.
    maxFrameBytes: defaultMaxCommandBytes + (64 << 10),
    // A piece of the state may have one large value.
    maxAnswerBytes: 16 << 20,
    probe: { type: 'status' },
    isRead: (request) => kindOf(request).isChange !== true,
    isRepeatable: (request) => kindOf(request).isRepeatable?.(request) ?? true,
    sequenceOf: (request) =>
      request.type === 'dispatch' && request.requestId instanceof Uint8Array
        ? parseRequestId(request.requestId)
        : null,
    validate: (request) => {
      if (request.type === 'dispatch') {
        return (
          validateCommand(request.command, highestMaxCommandBytes) ?? validate(request.command)
        );
      }
      if ('isStructured' in request) return validateCommand(request.query);
      const length = 'query' in request ? request.query.length : 0;
      return length <= maxQueryBytes
        ? null
        : `the query has ${length} bytes, and the limit is ${maxQueryBytes}`;
    },
    fieldsOfRequest,
    requestOf,
    fieldsOfAnswer,
    answerOf,
  };
}

function fieldsOfRequest(request: NodeRequest): readonly unknown[] {
  const kind = kindOf(request);
  return [kind.code, ...kind.fields(request)];
}

function fieldsOfStart(start: NodeStart): readonly unknown[] {
  const { id, run, generation, term, lastIndex, address } = start;
  return [id, run, generation, term, lastIndex, address];
}

/** Throws a DecodeError. */
function startOf([id, ...fields]: readonly unknown[]): NodeStart {
  const address = fields.pop();
  if (isNodeId(id) && fields.length === 4 && fields.every(isIndex) && isAddress(address)) {
    const [run = 0, generation = 0, term = 0, lastIndex = 0] = fields;
    return { id, run, generation, term, lastIndex, address };
  }
  throw new DecodeError('the description of a node is invalid');
}

/** Throws a DecodeError. */
function requestOf(list: readonly unknown[]): NodeRequest {
  const kind = kindsByCode.get(list[0]);
  const fields = list.slice(1);
  const request = kind?.parse(fields);
  // A field that the request does not use is invalid.
  if (request && kind?.fields(request).length === fields.length) return request;
  throw new DecodeError('the request has an unknown kind or invalid fields');
}

function fieldsOfAnswer(answer: NodeAnswer): readonly unknown[] {
  switch (answer.type) {
    case 'result':
      return [1, answer.result];
    case 'readIndex':
      return [2, answer.index];
    case 'snapshot': {
      const { index, piece, isLast, version } = answer;
      // Programs that know no versions must not take this for a state of theirs.
      return version === 1 ? [3, index, piece, isLast] : [10, index, piece, isLast, version];
    }
    case 'entries':
      return [4, answer.index, ...answer.batches.flatMap(fieldsOfBatch), ...fieldsOfDigest(answer)];
    case 'membersChanged':
      return [5];
    case 'changeRefused':
      return [6, changeRefusalCodes[answer.reason], answer.text];
    case 'reply':
      return [7, answer.reply];
    case 'status':
      return [8, JSON.stringify(answer.status)];
    case 'snapshotTaken':
      return [9, answer.index];
    case 'started': {
      const { isOutdated, missing, mayBeCopy = false, knownAddress } = answer;
      const more = answer.standing ? [JSON.stringify(answer.standing)] : [];
      const disk = isOutdated || [
        missing?.term ?? null,
        missing?.index ?? null,
        mayBeCopy,
        ...more,
      ];
      return [20, disk, knownAddress, ...fieldsOfStart(answer)];
    }
    case 'barrier':
      // Without the last field, a node of 0.8 would not have its incarnation logged.
      return [21, answer.index, answer.term, answer.isMember, true];
  }
}

/** Throws a DecodeError. The bytes of the answer are copies: its receiver may keep them. */
function answerOf([kind, first, ...fields]: readonly unknown[]): NodeAnswer {
  const [second] = fields;
  if (first instanceof Uint8Array) {
    if (kind === 1) return { type: 'result', result: new Uint8Array(first) };
    if (kind === 7) return { type: 'reply', reply: new Uint8Array(first) };
  }
  if (kind === 5) return { type: 'membersChanged' };
  const reason = changeRefusalReasons.get(first);
  if (kind === 6 && reason !== undefined && typeof second === 'string') {
    return { type: 'changeRefused', reason, text: second };
  }
  if (kind === 8 && typeof first === 'string')
    return { type: 'status', status: parseStatus(first) };
  if (kind === 20 && (second === null || isAddress(second))) {
    const [term, index, mayBeCopy, more] = Array.isArray(first) ? (first as unknown[]) : [];
    const missing = isIndex(term) && isIndex(index) && { missing: { term, index } };
    const started = {
      isOutdated: first === true,
      ...missing,
      ...(mayBeCopy === true && { mayBeCopy }),
      ...(typeof more === 'string' && { standing: parseStanding(more) }),
      knownAddress: second,
    };
    return { type: 'started', ...started, ...startOf(fields.slice(1)) };
  }
  if (isIndex(first)) {
    if (kind === 21 && isIndex(second)) {
      return { type: 'barrier', index: first, term: second, isMember: fields[1] === true };
    }
    if (kind === 2) return { type: 'readIndex', index: first };
    const version = kind === 3 ? 1 : fields[2];
    if ((kind === 3 || kind === 10) && second instanceof Uint8Array && isVersion(version)) {
      const isLast = fields[1] === true;
      return { type: 'snapshot', index: first, piece: new Uint8Array(second), isLast, version };
    }
    if (kind === 4) return entriesOf(first, batchesOf(fields));
    if (kind === 9) return { type: 'snapshotTaken', index: first };
  }
  throw new DecodeError('the answer has an unknown kind or invalid fields');
}

/** Throws a DecodeError. */
function votersOf(fields: readonly unknown[]): NodeId[] {
  const voters = fields.filter((id) => typeof id === 'string');
  const fault = voters.length < fields.length ? 'a node id is not text' : validateVoters(voters);
  if (fault !== null) throw new DecodeError(fault);
  return voters;
}

/** Says what is wrong with these voters, or null. */
export function validateVoters(voters: readonly NodeId[]): string | null {
  if (voters.length > maxVoters) return `${voters.length} voters, and the limit is ${maxVoters}`;
  return validateConfig(clusterOf(voters));
}

function fieldsOfBatch({ index, term, commands }: CommandBatch): readonly unknown[] {
  return [index, term, commands];
}

/** An empty batch at index 0, which a client that knows no digests skips. */
function fieldsOfDigest({ digest }: EntriesUpdate): readonly unknown[] {
  if (digest === undefined) return [];
  return fieldsOfBatch({ index: 0, term: digest === null ? 0 : digest + 1, commands: [] });
}

function entriesOf(index: LogIndex, batches: readonly CommandBatch[]): EntriesUpdate {
  const last = batches.at(-1);
  if (last?.index !== 0) return { type: 'entries', index, batches };
  const digest = last.term === 0 ? null : last.term - 1;
  return { type: 'entries', index, batches: batches.slice(0, -1), digest };
}

/** Throws a DecodeError. */
function batchesOf(fields: readonly unknown[]): CommandBatch[] {
  const batches: CommandBatch[] = [];
  for (let at = 0; at < fields.length; at += 3) {
    const [index, term, commands] = fields.slice(at, at + 3);
    const isList = Array.isArray(commands) && commands.every(isCommandOrNull);
    if (!isIndex(index) || !isIndex(term) || !isList) {
      throw new DecodeError('the update has an invalid batch of commands');
    }
    batches.push({ index, term, commands });
  }
  return batches;
}

function isCommandOrNull(command: unknown): command is Uint8Array | null {
  return command === null || command instanceof Uint8Array;
}

function isIndex(value: unknown): value is LogIndex {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function isAddress(value: unknown): value is string {
  return typeof value === 'string' && partsOfAddress(value) !== null;
}

function isNodeId(value: unknown): value is NodeId {
  return validateNodeId(value) === null;
}

/** Says that a command is too long, or null. */
export function validateCommand(
  command: Uint8Array,
  limit = defaultMaxCommandBytes,
): string | null {
  if (command.length <= limit) return null;
  return `the command has ${command.length} bytes, and the limit is ${limit}`;
}
