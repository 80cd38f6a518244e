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
import type { Receiver } from '../../clock/virtual-time.js';
import type { Admission } from '../../rpc/admission.js';
import { ownProgram } from '../../rpc/admission.js';
import type { Failure } from '../../rpc/protocol.js';
import { isCertain, isFailure, overloadIn } from '../../rpc/protocol.js';
import type { RequestQueue } from '../../rpc/request-queue.js';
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

/** The first result of a burst waits for the last one. */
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
  const results: (NodeAnswer | undefined)[] = [];
  const ids: RequestId[] = [];
  let [unanswered, lastNumber] = [writes.length, 0];
  let uncertain: Failure | undefined;

  const release = (count: number, size: number, answer: NodeAnswer | Failure): void => {
    admission.release(ownProgram, size, count);
    window.onAnswer({ count, bytes: size }, answer);
  };
  const end = (settle: (receiver: Receiver<NodeAnswer>, result: NodeAnswer) => void): void => {
    release(room.count, room.bytes, uncertain ?? done);
    queue.end(room, lastNumber);
    results.forEach((result, at) => result && settle((writes[at] as Write).receiver, result));
  };
  const applied: Receiver<null> = {
    resolve: () => end((receiver, result) => receiver.resolve(result)),
    reject: (error) => end((receiver) => receiver.reject(error)),
  };
  const onFailure = (write: Write, number: number, failure: Failure): void => {
    if (overloadIn(failure) === null || tracker.phase !== 'open') {
      lastNumber = Math.max(lastNumber, number);
      if (!isCertain(failure)) uncertain = failure;
      measure?.(failure);
      return write.receiver.reject(parts.errorOf(failure));
    }
    const single = parts.requestOf(write, since, measure);
    room.count -= 1;
    room.bytes -= single.bytes;
    release(1, single.bytes, failure);
    queue.onOverload(single, number, failure);
  };
  node.requests.answerAll(writes, (at, answer, id) => {
    if (isFailure(answer)) onFailure(writes[at] as Write, first + at, answer);
    else {
      results[at] = answer;
      ids.push(id as RequestId);
      lastNumber = Math.max(lastNumber, first + at);
    }
    unanswered -= 1;
    if (unanswered > 0) return;
    if (ids.length > 0) measure?.(done, ids.length);
    const isOwnAnswer = role === 'leader' && term === tracker.current.term;
    if (isOwnAnswer || ids.length === 0) applied.resolve(null);
    else ownWrites.wait(ids, applied);
  });
  return true;
}

/** Stands for the results of a burst. */
const done: NodeAnswer = { type: 'result', result: new Uint8Array() };
