/**
 * The leader answers a repeated command without logging it. Once logged, it would be applied again
 * if the session table had evicted its id by then, and every release must decide that alike.
 *
 *     requests   -a-a-----a-
 *     log        -a---------
 *     answers    ----(aa)-a-      the second request waits for the first
 */
import type { Receiver } from '../../../clock/internal.js';
import { CommandFailed, OutcomeUnknown, Overloaded } from '../../../errors.js';
import { PendingMap } from '../../../pending-map.js';
import type { OwnView } from '../duties/own-view.js';
import type { Service } from '../machine.js';
import { evictedBytes } from '../state/evicted-ids.js';
import { digestOfCommand, repeatedResult } from '../state/sessions.js';
import type { SavedState } from '../state/snapshots.js';
import type { LoggedCommand, RequestId } from './command-log.js';
import { parseRequestId } from './command-log.js';
import { holdWrites } from './held-writes.js';

type Bytes = Uint8Array;
type Key = string | number;
export type Loading = Pick<SavedState<unknown>, 'isLoading'>;

const full =
  `${evictedBytes >> 20} MiB of request ids and results of the last ten minutes. Try again ` +
  'later, give a requestId only to commands that the program repeats, and reuse clients';

/** Passes only new commands on to `write`, and refuses them if their ids can't be kept. */
export function answerRepetitions(
  node: OwnView,
  saved: Loading,
  write: Service['write'],
): Service['write'] {
  const { replicated, machine } = node;
  /** The commands that are neither applied nor refused yet. `Admission` limits them. */
  const pending = new PendingMap<Key, PendingWrite>();

  const check: Service['write'] = (request, receiver) => {
    const requestId = request.requestId as RequestId;
    const id = parseRequestId(requestId);
    let result: Bytes | undefined;
    try {
      const earlier = replicated.sessions.recall(id);
      const { command } = request;
      result = earlier && repeatedResult(earlier, requestId, digestOfCommand(requestId, command));
    } catch (error) {
      return receiver.reject(error instanceof OutcomeUnknown ? error : new CommandFailed(error));
    }
    if (result !== undefined) return receiver.resolve(result);
    // Clients have random numbers of 52 bits. An equal sum would only make a command wait.
    const key = typeof id.client === 'string' ? id.client : id.client + id.number;
    const first = pending.get(key);
    if (first !== undefined) return void (first.repetitions ??= []).push([request, receiver]);
    if (!replicated.sessions.hasRoomFor(id)) return receiver.reject(new Overloaded(full));
    const own = new PendingWrite(key, receiver, onEnd);
    pending.set(key, own);
    try {
      write(request, own);
    } catch (error) {
      own.reject(error);
    }
  };
  // The table lacks the commands of earlier leaders until they are applied. While a damaged file
  // is rebuilt, it has that fault as the answer to a command which the rebuild will apply.
  const isBehind = (): boolean =>
    node.inherited() === 'commands' || machine.replay.isPending || saved.isLoading;
  const held = holdWrites(node, isBehind, check, machine.replay.passed$);
  const onEnd = ({ key, repetitions }: PendingWrite): void => {
    pending.delete(key);
    if (repetitions !== null)
      for (const [request, receiver] of repetitions) held(request, receiver);
  };
  return (request, receiver) => (request.requestId === null ? write : held)(request, receiver);
}

class PendingWrite implements Receiver<Bytes> {
  repetitions: [LoggedCommand, Receiver<Bytes>][] | null = null;

  constructor(
    readonly key: Key,
    private readonly receiver: Receiver<Bytes>,
    private readonly onEnd: (write: PendingWrite) => void,
  ) {}

  resolve(result: Bytes): void {
    this.onEnd(this);
    this.receiver.resolve(result);
  }

  reject(error: unknown): void {
    this.onEnd(this);
    this.receiver.reject(error);
  }
}
