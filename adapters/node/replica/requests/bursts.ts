/**
 * The commands that a busy program sends at one go become one request: they take their room, are
 * timed, and wait for this node's state together. Each keeps its own id and its own outcome.
 *
 *     dispatch     -a-(bcd)-----e-
 *     requests     -a-B---------e-      a is pending, so b, c and d become B
 *
 * Commands that would have to wait for room go one by one, as does one that a node has refused as
 * overloaded. In virtual time all do.
 */
import type { Receiver } from '../../../clock/internal.js';
import type { Admission } from '../../rpc/admission.js';
import { ownProgram } from '../../rpc/admission.js';
import type { Failure } from '../../rpc/protocol.js';
import { isFailure, overloadIn } from '../../rpc/protocol.js';
import type { RequestQueue, Room } from '../../rpc/request-queue.js';
import type { NodeOptions } from '../options.js';
import type { NodeAnswer, NodeRequest } from '../protocol.js';
import type { RequestId } from './command-log.js';
import { sizeOfItem } from './command-log.js';
import type { LocalRequest, Measure } from './local-request.js';
import type { NodeRequests } from './node-requests.js';
import type { OwnWrites, OwnWritesOptions } from './own-writes.js';
import type { WriteWindow } from './write-window.js';

export interface Write {
  readonly request: Extract<NodeRequest, { type: 'dispatch' }>;
  readonly receiver: Receiver<NodeAnswer>;
}

/** What a burst shares with the single requests of its client. */
export interface BurstParts {
  readonly node: Pick<OwnWritesOptions, 'tracker' | 'scheduler'> & {
    readonly options: Pick<NodeOptions, 'onRequest'>;
    readonly admission: Admission;
    readonly requests: Pick<NodeRequests, 'answerAll'>;
  };
  readonly queue: RequestQueue;
  readonly window: WriteWindow;
  readonly ownWrites: OwnWrites;
  /** Sends a command by itself. */
  ask(write: Write): void;
  /** A command that is under way, as a request of its own. */
  requestOf(write: Write, since: number, measure: Measure | undefined): LocalRequest<NodeAnswer>;
  errorOf(failure: Failure): Error;
}

/** A burst starts only if all of it has room. */
const maxWrites = 512;
const maxBytes = 512 << 10;

export class Bursts {
  private writes: Write[] = [];
  private bytes = 0;

  constructor(private readonly parts: BurstParts) {}

  add(write: Write): void {
    if (this.writes.length === 0 && !this.parts.queue.hasWrites) return this.parts.ask(write);
    if (this.writes.push(write) === 1) queueMicrotask(() => this.flush());
    this.bytes += sizeOfItem(write.request);
    if (this.writes.length >= maxWrites || this.bytes >= maxBytes) this.flush();
  }

  /** Call it before a request that must not overtake these commands. */
  flush(): void {
    const { writes, bytes, parts } = this;
    if (writes.length === 0) return;
    this.writes = [];
    this.bytes = 0;
    if (writes.length > 1 && start(parts, writes, bytes)) return;
    for (const write of writes) parts.ask(write);
  }
}

/** False if there is no room for all of them now. */
function start(parts: BurstParts, writes: readonly Write[], bytes: number): boolean {
  const { node, queue, window, ownWrites } = parts;
  const { tracker, admission } = node;
  const room = { kind: 'write' as const, count: writes.length, bytes };
  if (tracker.phase !== 'open' || !window.isOpen || !queue.isOpenFor(room)) return false;
  if (admission.take(ownProgram, bytes, room.count) !== null) return false;
  const first = queue.begin(room);
  window.begin(room);
  const since = node.scheduler.now();
  const measure = node.options.onRequest?.((writes[0] as Write).request, room.count);
  const { role, term } = tracker.current;
  let arrived: Results | null = null;

  const release = (part: Room, answer: NodeAnswer | Failure): void => {
    admission.release(ownProgram, part.bytes, part.count);
    window.onAnswer(part, answer);
  };
  const report = (): void => {
    const results = arrived as Results;
    const { ids, held } = results;
    arrived = null;
    measure?.(done, results.count);
    const end = (settle: (each: Results['held'][0]) => void): void => {
      release(results, done);
      queue.end(results, results.lastNumber);
      held.forEach(settle);
    };
    const resolve = (): void => end(([receiver, result]) => receiver.resolve(result));
    const reject = (error: unknown): void => end(([receiver]) => receiver.reject(error));
    if (ids.length === 0) resolve();
    else ownWrites.wait(ids, { resolve, reject });
  };
  const onFailure = (write: Write, number: number, failure: Failure): void => {
    const single = parts.requestOf(write, since, measure);
    release(single, failure);
    if (overloadIn(failure) !== null && tracker.phase === 'open') {
      return queue.onOverload(single, number, failure);
    }
    queue.end(single, number);
    measure?.(failure);
    write.receiver.reject(parts.errorOf(failure));
  };
  node.requests.answerAll(writes, (at, answer, id) => {
    const write = writes[at] as Write;
    if (isFailure(answer)) return onFailure(write, first + at, answer);
    if (arrived === null) queueMicrotask(report);
    arrived ??= { kind: 'write', count: 0, bytes: 0, lastNumber: 0, ids: [], held: [] };
    arrived.count += 1;
    arrived.bytes += sizeOfItem(write.request);
    arrived.lastNumber = Math.max(arrived.lastNumber, first + at);
    if (role === 'leader' && term === tracker.current.term) return write.receiver.resolve(answer);
    arrived.ids.push(id as RequestId);
    arrived.held.push([write.receiver, answer]);
  });
  return true;
}

/** The results of a burst that arrive at one go. */
interface Results extends Room {
  count: number;
  bytes: number;
  lastNumber: number;
  /** Those of another leader wait until this node has applied their commands. */
  readonly ids: RequestId[];
  readonly held: [Receiver<NodeAnswer>, NodeAnswer][];
}

/** Stands for such results. */
const done: NodeAnswer = { type: 'result', result: new Uint8Array() };
