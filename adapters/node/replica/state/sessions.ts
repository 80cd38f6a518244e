/**
 * Remembers the answers to the latest commands with a request id, so that a repeated command gets
 * the same answer and is not applied twice (thesis §6.3). The table is part of the replicated
 * state: only the log may decide what it contains, or the nodes' states would differ. What it
 * evicts moves to `EvictedIds`, which is not replicated.
 */
import { DecodeError, textCodec } from '../../../codec/index.js';
import { pack, unpackList } from '../../../codec/internal.js';
import { OutcomeUnknown } from '../../../errors.js';
import type { ParsedRequestId, RequestId } from '../requests/command-log.js';
import { isCount } from '../requests/command-log.js';
import type { Answer, NumberedAnswer } from './answer-queue.js';
import { AnswerQueue } from './answer-queue.js';
import { EvictedIds, evictedBytes } from './evicted-ids.js';

/** A session ends after more idle hours than this. The leader logs one expiry per hour. */
export const maxIdleHours = 24;

/** Limits for each kind of request ids. They must be the same on all nodes. */
export const rememberedClients = 10_000;
export const rememberedBytes = 16 << 20;

/**
 * The maximum length of a remembered error. Every error counts as this many bytes: messages differ
 * between versions of Node, but the table must drop the same answers on all nodes.
 */
export const maxErrorLength = 256;

const notKept = 'the answer to this command is not kept any more';

interface Session {
  /** Commands up to this number are not applied any more. */
  answered: number;
  /** The number of expiries since its last command. */
  idleHours: number;
  readonly answers: AnswerQueue;
}

type Client = string | number;

/** Mutable: copying the table for each command would be slow. */
export class SessionTable {
  // Each custom id takes one session. Many of them must not displace the other clients.
  private readonly customIds: Sessions;
  private readonly generatedIds: Sessions;

  constructor(keepsEvicted = true) {
    this.customIds = new Sessions(keepsEvicted ? new EvictedIds() : null);
    this.generatedIds = new Sessions(keepsEvicted ? new EvictedIds() : null);
  }

  get isEmpty(): boolean {
    return this.customIds.sessions.size + this.generatedIds.sessions.size === 0;
  }

  get bytes(): number {
    const evicted = this.evictedIds.reduce((sum, { bytes }) => sum + bytes, 0);
    return this.customIds.bytes + this.generatedIds.bytes + evicted;
  }

  /** False if the id would evict another one, for which there is no room. */
  hasRoomFor({ client }: ParsedRequestId): boolean {
    const { evicted, sessions } = this.tableOf(client);
    return (evicted?.bytes ?? 0) < evictedBytes || sessions.has(client);
  }

  /** Like `find`, but also for evicted ids. No command's effect may depend on it. */
  recall(id: ParsedRequestId): Answer | undefined {
    const answer = this.find(id) ?? this.tableOf(id.client).evicted?.find(id.client, id.number);
    if (answer === null) throw new OutcomeUnknown(notKept);
    return answer;
  }

  /** Throws an OutcomeUnknown if the table no longer has the answer to this command. */
  find({ client, number }: ParsedRequestId): Answer | undefined {
    const session = this.tableOf(client).sessions.get(client);
    const answer = session?.answers.find(number);
    if (answer === undefined && session !== undefined && number <= session.answered) {
      throw new OutcomeUnknown(notKept);
    }
    return answer;
  }

  add({ client, number, answered }: ParsedRequestId, answer: Answer): void {
    const table = this.tableOf(client);
    const session = table.touch(client, answered);
    table.add(session, number, answer);
    table.trim(session);
  }

  /** A table that changes apart from this one. It keeps no evicted ids. */
  clone(): SessionTable {
    const table = new SessionTable(false);
    table.customIds.copyFrom(this.customIds);
    table.generatedIds.copyFrom(this.generatedIds);
    return table;
  }

  expire(): void {
    this.customIds.expire();
    this.generatedIds.expire();
  }

  /** See `EvictedIds.age`. */
  *ageEvicted(): Generator<void> {
    for (const evicted of this.evictedIds) yield* evicted.age();
  }

  /**
   * Copies the table as it is now, and encodes each piece when it is taken.
   *
   * A piece is a flat list of rows `client, answered, number, digest, result`. The last row of an
   * idle or empty session has the number 0, and holds `idleHours` in `digest`. Each block of
   * evicted ids is the `result` of one more such row of the last session. So a node that knows no
   * evicted ids skips them, and has the same table.
   */
  pieces(): Iterable<Uint8Array> & { readonly length: number } {
    const copies: SessionCopy[] = [];
    let bytes = 0;
    for (const table of [this.customIds, this.generatedIds]) {
      table.sessions.forEach(({ answered, idleHours, answers }, client) => {
        copies.push({ client, answered, idleHours, answers: answers.toArray() });
      });
      bytes += table.bytes + table.sessions.size * sessionBytes;
    }
    const blocks = copies.length === 0 ? [] : this.evictedIds.flatMap((each) => each.save());
    const length = Math.ceil(bytes / pieceBytes) + blocks.length;
    return Object.assign(encodeSessions(copies, blocks), { length });
  }

  /** Adds the answers of a piece. Throws a DecodeError. */
  restore(piece: Uint8Array): void {
    const fields = unpackList(piece);
    for (let at = 0; at < fields.length; at += 5) {
      const [client, answered, number, digest, result] = fields.slice(at, at + 5);
      const isClient = typeof client === 'string' || isCount(client);
      const isResult = typeof result === 'string' || result instanceof Uint8Array;
      const areCounts = isCount(answered) && isCount(number) && isCount(digest);
      if (!isClient || !isResult || !areCounts) {
        throw new DecodeError('an invalid entry in the session table');
      }
      const table = this.tableOf(client);
      const session = table.touch(client, answered);
      const copy = typeof result === 'string' ? result : new Uint8Array(result);
      if (number === 0) session.idleHours = digest;
      else table.add(session, number, { digest, result: copy });
      if (number > 0 || typeof copy === 'string') continue;
      EvictedIds.restore(copy, (each) => this.tableOf(each).evicted as EvictedIds);
    }
  }

  private get evictedIds(): EvictedIds[] {
    return [this.customIds, this.generatedIds].flatMap(({ evicted }) => evicted ?? []);
  }

  private tableOf(client: Client): Sessions {
    return typeof client === 'string' ? this.customIds : this.generatedIds;
  }
}

/** The sessions of one kind of request ids, within the limits. */
class Sessions {
  /** The one with the newest command is last. */
  readonly sessions = new Map<Client, Session>();
  /** The sum of `sizeOf` over all answers. */
  bytes = 0;
  private newest: Client | null = null;
  /** `toEqual` ignores `#` fields, so tests compare only what is replicated. */
  readonly #evicted: EvictedIds | null;

  /** Null: what is evicted is dropped. */
  constructor(evicted: EvictedIds | null) {
    this.#evicted = evicted;
  }

  get evicted(): EvictedIds | null {
    return this.#evicted;
  }

  copyFrom({ sessions, bytes, newest }: Sessions): void {
    sessions.forEach(({ answered, idleHours, answers }, client) => {
      this.sessions.set(client, { answered, idleHours, answers: answers.clone() });
    });
    this.bytes = bytes;
    this.newest = newest;
  }

  /** Returns the session of a client, and makes it the newest one. */
  touch(client: Client, answered: number): Session {
    const session = this.sessions.get(client) ?? {
      answered,
      idleHours: 0,
      answers: new AnswerQueue(),
    };
    if (client !== this.newest) {
      this.sessions.delete(client);
      this.sessions.set(client, session);
      this.newest = client;
    }
    session.idleHours = 0;
    if (answered > session.answered) session.answered = answered;
    return session;
  }

  add(session: Session, number: number, answer: Answer): void {
    session.answers.add(number, answer.digest, truncate(answer.result));
    this.bytes += sizeOf(answer);
  }

  /** Removes the answers that the client has, and the oldest ones beyond the limits. */
  trim(session: Session): void {
    const { answers, answered } = session;
    while (answers.first !== null && answers.first.number <= answered) this.removeFirst(answers);
    if (this.isFull()) this.evict();
  }

  expire(): void {
    for (const [client, session] of this.sessions) {
      session.idleHours += 1;
      if (session.idleHours <= maxIdleHours) continue;
      while (session.answers.first !== null) this.removeFirst(session.answers);
      this.sessions.delete(client);
      if (client === this.newest) this.newest = null;
    }
  }

  private isFull(): boolean {
    return this.sessions.size > rememberedClients || this.bytes > rememberedBytes;
  }

  /** Removes the clients that have sent nothing for longest, but never the newest answer. */
  private evict(): void {
    for (const [client, session] of this.sessions) {
      if (!this.isFull()) return;
      const { answers } = session;
      const answer = answers.first;
      while (answers.first !== null) {
        if (!this.isFull() || (client === this.newest && answers.first === answers.last)) return;
        session.answered = Math.max(session.answered, answers.first.number);
        this.removeFirst(answers);
      }
      if (client === this.newest) continue;
      this.sessions.delete(client);
      // A client gets no result again, so large results of commands without an id take no room.
      if (typeof client === 'number') this.#evicted?.add([client, session.answered, null]);
      else this.#evicted?.add([client, answer?.digest ?? 0, answer?.result ?? null]);
    }
  }

  private removeFirst(answers: AnswerQueue): void {
    if (answers.first !== null) this.bytes -= sizeOf(answers.first);
    answers.removeFirst();
  }
}

const pieceBytes = 128 << 10;

/** A session counts as this many bytes of a piece, in addition to its answers. */
const sessionBytes = 32;

interface SessionCopy extends Omit<Session, 'answers'> {
  readonly client: Client;
  readonly answers: readonly NumberedAnswer[];
}

/**
 * Yields exactly as many pieces as `pieces()` announced. An answer larger than a piece may be
 * followed by empty pieces.
 */
function* encodeSessions(
  sessions: readonly SessionCopy[],
  blocks: readonly (() => Uint8Array)[],
): Generator<Uint8Array> {
  const fields: unknown[] = [];
  let bytes = 0;
  for (const { client, answered, idleHours, answers } of sessions) {
    for (const answer of answers) {
      fields.push(client, answered, answer.number, answer.digest, answer.result);
      bytes += sizeOf(answer);
      for (; bytes >= pieceBytes; bytes -= pieceBytes) yield pack(fields.splice(0));
    }
    if (idleHours > 0 || answers.length === 0) fields.push(client, answered, 0, idleHours, '');
    bytes += sessionBytes;
  }
  for (; bytes > 0; bytes -= pieceBytes) yield pack(fields.splice(0));
  const last = sessions.at(-1);
  for (const block of blocks) {
    yield pack([last?.client, last?.answered, 0, last?.idleHours, block()]);
  }
}

/** A shorter result counts as this many bytes, so each kind of id has at most 524,288 answers. */
const minResultBytes = 32;

function sizeOf({ result }: Answer): number {
  return typeof result === 'string' ? maxErrorLength : Math.max(result.length, minResultBytes);
}

/** Shortens an error message, and replaces lone surrogates with U+FFFD, as encoding would. */
function truncate(result: Answer['result']): Answer['result'] {
  if (typeof result !== 'string') return result;
  // Make a copy: a slice keeps the whole message in memory.
  return textCodec.decode(new TextEncoder().encode(result.slice(0, maxErrorLength)));
}

/** A client never gives one number to two commands, but a text may be used twice by mistake. */
export function digestOfCommand(requestId: RequestId, command: Uint8Array): number {
  return typeof requestId === 'string' ? digestOf(command) : 0;
}

/** Returns the first result of a repeated command, or throws its error. */
export function repeatedResult(earlier: Answer, requestId: RequestId, digest: number): Uint8Array {
  if (earlier.digest !== digest) {
    throw new Error(`the request id ${String(requestId)} belongs to another command`);
  }
  if (typeof earlier.result === 'string') throw new Error(earlier.result);
  return earlier.result;
}

/** FNV-1a with 32 bits. It detects mistakes, not attacks. */
export function digestOf(bytes: Uint8Array): number {
  let digest = 0x811c9dc5;
  for (let at = 0; at < bytes.length; at += 1) {
    digest = Math.imul(digest ^ (bytes[at] as number), 0x01000193);
  }
  return digest >>> 0;
}
