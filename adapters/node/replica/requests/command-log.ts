/**
 * The log entries of a replica: the commands of one turn as one batch of bytes. A command is
 * encoded once, by its client, and decoded once on every node, when it is applied.
 */
import { validateNodeId } from '../../../../lib/internal.js';
import type { NodeId } from '../../../../lib/index.js';
import { packListApart } from '../../rpc/flat-list.js';
import { DecodeError } from '../../../codec/index.js';
import { unpackList } from '../../../codec/internal.js';
import { partsOfAddress } from '../../rpc/address.js';
import { logFormats, newestLogFormat } from '../formats.js';
import type { Note } from '../state/notes.js';
import { fieldsOfNote, noteOf } from '../state/notes.js';

/** A text that the caller has chosen, or an id of `RequestIds`. */
export type RequestId = string | Uint8Array;

export interface LoggedCommand {
  /** Makes retries safe: the same id is applied once. */
  readonly requestId: RequestId | null;
  /** The command as its codec encodes it. */
  readonly command: Uint8Array;
  /** Only `unpackBatch` and `markedItems` set it. Absent: the leader has not tried the command. */
  tried?: TriedCommand;
}

/** What the leader's trial has found. */
export interface TriedCommand {
  readonly hasFailed: boolean;
  /** The fingerprint of the initial state, if the command has run on that. */
  readonly digest?: number;
}

/** What the leader's trial has found for an entry. */
export interface TrialMark {
  /** The offsets of the commands that have failed. */
  readonly failed: readonly number[];
  /** For the first command. */
  readonly digest: number | null;
}

/**
 * A mark is the last item of its batch, in the form `\0!digest,offset,offset…`, null. A node that
 * knows no marks reads that as the removal of a note.
 */
const markPrefix = '\0!';

const [succeeded, failed] = [{ hasFailed: false }, { hasFailed: true }];

/** The address of a member. The leader logs it before it changes the members; null removes it. */
export interface MemberAddress {
  readonly id: NodeId;
  readonly address: string | null;
}

/** From here on, this version of the reducer applies the commands. */
export interface VersionSwitch {
  readonly version: number;
}

/** All nodes compute the checksum of their state here. */
export interface StateCheck {
  readonly check: true;
}

/** An hour has passed: all nodes remove the request ids that are too old now. */
export interface SessionExpiry {
  readonly expire: true;
}

/** All members can read this one of `logFormats`, so the machine may use it from here on. */
export interface Upgrade {
  readonly upgrade: number;
}

export type LogItem =
  LoggedCommand | MemberAddress | Note | VersionSwitch | StateCheck | SessionExpiry | Upgrade;

/** The longest request id, in characters. */
export const maxRequestIdLength = 128;

/** The approximate number of bytes that an item takes in a batch. */
export function sizeOfItem(item: LogItem): number {
  if ('command' in item) return 8 + (item.requestId?.length ?? 0) + item.command.length;
  if ('note' in item) return 32 + 3 * (item.note.length + (item.value?.length ?? 0));
  // Text may take three bytes for each character.
  return 16 + ('id' in item ? 3 * (item.id.length + (item.address?.length ?? 0)) : 0);
}

/**
 * Packs the format version, then two fields per item: `requestId, command`; `id, address`; `null,
 * version` for a switch; `null, null` for a check; `null, true` for an expiry; `null, false` for an
 * upgrade to `transactions`.
 */
export function packBatch(items: readonly LogItem[], mark?: TrialMark): Uint8Array {
  const fields: [number, ...unknown[]] = [logFormats.commands];
  const add = (version: number, first: unknown, second: unknown): void => {
    fields[0] = Math.max(fields[0], version);
    fields.push(first, second);
  };
  for (const item of items) {
    if ('command' in item) add(logFormats.commands, item.requestId, item.command);
    else if ('id' in item) add(logFormats.addresses, item.id, item.address);
    else if ('note' in item) add(logFormats.addresses, ...fieldsOfNote(item));
    else if ('version' in item) add(logFormats.switches, null, item.version);
    else if ('check' in item) add(logFormats.switches, null, null);
    else if ('upgrade' in item) add(item.upgrade, null, false);
    else add(logFormats.expiry, null, true);
  }
  if (mark) fields.push(markPrefix + textOf(mark), null);
  return packListApart(fields);
}

function textOf({ digest, failed }: TrialMark): string {
  return [digest, ...failed].join();
}

/** What `unpackBatch` makes of `packBatch(items, mark)`. */
export function markedItems(items: readonly LogItem[], mark: TrialMark): readonly LogItem[] {
  const copies = items.map((item) =>
    'command' in item ? { requestId: item.requestId, command: item.command } : item,
  );
  noteTrial(copies, textOf(mark));
  return copies;
}

/**
 * The items of a batch; their bytes alias it. Throws a DecodeError, which ends the node: the batch
 * is committed, and other nodes may have applied it. An entry without a batch has no items.
 */
export function unpackBatch(batch: Uint8Array | undefined): readonly LogItem[] {
  if (batch === undefined) return [];
  const fields = unpackList(batch);
  const [version] = fields;
  if (!isVersion(version) || version > newestLogFormat) {
    throw new DecodeError(
      `the log has a batch of format ${formatOf(version)}, which this version of the program can ` +
        'not read: start the node with the version that wrote it',
    );
  }
  const items: LogItem[] = [];
  const mark = fields.at(-2);
  const isMarked =
    typeof mark === 'string' && fields.at(-1) === null && mark.startsWith(markPrefix);
  for (let at = 1; at < fields.length - (isMarked ? 2 : 0); at += 2) {
    items.push(itemOf(fields[at], fields[at + 1]));
  }
  if (isMarked) noteTrial(items, mark.slice(markPrefix.length));
  return items;
}

function noteTrial(items: readonly LogItem[], mark: string): void {
  for (const item of items) if ('command' in item) item.tried = succeeded;
  if (mark === '') return;
  const [digest = '', ...offsets] = mark.split(',');
  for (const offset of offsets) {
    const item = items[Number(offset)];
    if (item !== undefined && 'command' in item) item.tried = failed;
  }
  const first = items.find((item) => 'command' in item);
  if (first?.tried && digest !== '') first.tried = { ...first.tried, digest: Number(digest) };
}

/**
 * False if a batch has only commands. Reads only the version, because decoding a whole log is slow.
 */
export function mayHaveAddresses(batch: Uint8Array | undefined): boolean {
  if (batch === undefined) return false;
  const [head = 0] = batch;
  // The version follows the head of a MessagePack array: up to 15 fields, up to 65,535, or more.
  const version = batch[head === 0xdd ? 5 : head === 0xdc ? 3 : 1];
  return version !== logFormats.commands;
}

function itemOf(first: unknown, second: unknown): LogItem {
  if (first === null && isVersion(second)) return { version: second };
  if (first === null && second === null) return { check: true };
  if (first === null && second === true) return { expire: true };
  if (first === null && second === false) return { upgrade: logFormats.transactions };
  if (second instanceof Uint8Array) return commandOf(first, second);
  return noteOf(first, second) ?? memberAddressOf(first, second);
}

/** For error messages. */
export function formatOf(value: unknown): number | string {
  return isVersion(value) ? value : 'unknown';
}

export function isVersion(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 1;
}

/** Throws a DecodeError. */
export function memberAddressOf(id: unknown, address: unknown): MemberAddress {
  const isText = typeof address === 'string' && partsOfAddress(address) !== null;
  if (validateNodeId(id) === null && (isText || address === null)) {
    return { id: id as NodeId, address };
  }
  throw new DecodeError('a batch has an item that is no command, address or version');
}

/** Throws a DecodeError. */
export function commandOf(requestId: unknown, command: unknown): LoggedCommand {
  if (!(command instanceof Uint8Array)) throw new DecodeError('a command is not bytes');
  const isValid =
    requestId instanceof Uint8Array ? isNumbered(requestId) : validateRequestId(requestId) === null;
  if (requestId !== null && !isValid) {
    throw new DecodeError('a command has an invalid request id');
  }
  return { requestId: requestId as RequestId | null, command };
}

/** Says what is wrong with a request id, or null. */
export function validateRequestId(id: unknown): string | null {
  const isText = typeof id === 'string' && id.length > 0 && id.length <= maxRequestIdLength;
  // A lone surrogate has no UTF-8: it would be read again as another, longer text.
  if (isText && !/\p{Surrogate}/u.test(id)) return null;
  return `a request id is a text of 1 to ${maxRequestIdLength} characters, such as a UUID`;
}

/** Three numbers of eight bytes. */
const numberedIdBytes = 24;

/** A scratch buffer for all ids: a DataView per id is slow. */
const idBytes = new Uint8Array(numberedIdBytes);
const idNumbers = new DataView(idBytes.buffer);

/**
 * Numbers the commands of one client, so that each can be repeated and is applied once (thesis
 * §6.3). An id also says which answers the client no longer needs.
 */
export class RequestIds {
  private readonly client = randomInteger();
  private last = 0;
  private answered = 0;
  /** Numbers that have ended before an earlier one. */
  private readonly ended = new Set<number>();

  /** Returns the number of a new command. It may be retried until `end(number)` is called. */
  begin(): number {
    return (this.last += 1);
  }

  idOf(number: number): Uint8Array {
    idNumbers.setFloat64(0, this.client);
    idNumbers.setFloat64(8, number);
    idNumbers.setFloat64(16, this.answered);
    return idBytes.slice();
  }

  end(number: number): void {
    if (number > this.answered + 1) this.ended.add(number);
    if (number !== this.answered + 1) return;
    do this.answered += 1;
    while (this.ended.delete(this.answered + 1));
  }
}

/**
 * True if the id is three safe integers from 0. A snapshot with other numbers could not be read.
 */
function isNumbered(id: Uint8Array): boolean {
  if (id.length !== numberedIdBytes) return false;
  const { client, number, answered } = parseRequestId(id);
  return isCount(client) && isCount(number) && isCount(answered);
}

export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

/** From 0 to below 2^52. */
export function randomInteger(): number {
  const [high = 0, low = 0] = crypto.getRandomValues(new Uint32Array(2));
  return high * 2 ** 20 + (low >>> 12);
}

/** The parts of a request id. */
export interface ParsedRequestId {
  readonly client: string | number;
  readonly number: number;
  /** The client has the answers up to this number. */
  readonly answered: number;
}

export function parseRequestId(id: RequestId): ParsedRequestId {
  // A text id counts as a client of its own, with one command.
  if (typeof id === 'string') return { client: id, number: 1, answered: 0 };
  idBytes.set(id);
  return {
    client: idNumbers.getFloat64(0),
    number: idNumbers.getFloat64(8),
    answered: idNumbers.getFloat64(16),
  };
}
