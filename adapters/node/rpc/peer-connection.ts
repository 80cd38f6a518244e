/**
 * Requests from one node to another, on a stream of their network. The frames are those of
 * `protocol.ts`. An empty frame is a ping, which the other side returns.
 */
import type { SchedulerLike } from 'rxjs';
import { filter, interval } from 'rxjs';
import type { NodeId } from '../../../lib/index.js';
import { promiseOf } from '../../clock/internal.js';
import { ConnectionLost, errorMessage } from '../../errors.js';
import type { PeerStream, PeerStreams } from '../../network/internal.js';
import type { OnAnswer } from './forwarding.js';
import { CannotForward } from './forwarding.js';
import type { Connection } from './connection.js';
import type { Failure, Protocol, Typed } from './protocol.js';
import { batchesOf, decodeRequests, encodeAnswer, encodeBatch, overloadIn } from './protocol.js';
import { RefusalOrder } from './refusal-order.js';
import { RequestManager } from './request-manager.js';

export interface PeerOptions<Request, Answer extends Typed> {
  readonly protocol: Protocol<Request, Answer>;
  readonly scheduler: SchedulerLike;
  /** How long the peer may be silent while requests wait. At least `openMs` counts. */
  readonly silenceMs: number;
}

const ping = new Uint8Array();

/** Only a further frame shows that the last one was lost. */
const pingMs = 250;
const openMs = 2000;

/**
 * Resolves when the peer has returned a ping. So no request is sent, and no outcome is unknown, if
 * the peer takes no requests or has not read an earlier stream. Rejects with ConnectionLost or
 * CannotForward.
 */
export function connectToPeer<Request, Answer extends Typed>(
  streams: PeerStreams,
  address: NodeId,
  { protocol, scheduler, silenceMs }: PeerOptions<Request, Answer>,
): Promise<Connection<Request, Answer>> {
  return promiseOf((opening) => {
    const stream = streams.open(address);
    if (stream === null) return opening.reject(new ConnectionLost(address, 'unreachable', false));
    if (stream === 'outdated') {
      const text = `${address} runs rxraft 0.8, which takes no forwarded requests on this network`;
      return opening.reject(new CannotForward(`${text}. Upgrade ${address}`));
    }
    const send = (frames: readonly Uint8Array[]): void => {
      for (const frame of frames) stream.send(frame);
    };
    const requests = new RequestManager(protocol, { address, forwarded: true, send, scheduler });
    let isOpening = true;
    let silentMs = 0;
    const pings = interval(pingMs, scheduler).subscribe(() => {
      silentMs = requests.isIdle && !isOpening ? 0 : silentMs + pingMs;
      if (silentMs > Math.max(openMs, isOpening ? streams.dialMs : silenceMs))
        close('no answer in time');
      else if (silentMs > 0) stream.send(ping);
    });
    // A slow link is no fault.
    pings.add(stream.progress$.pipe(filter(() => !isOpening)).subscribe(() => (silentMs = 0)));
    const close = (cause = 'closed'): void => {
      if (pings.closed) return;
      pings.unsubscribe();
      stream.close();
      requests.end(cause);
      if (isOpening) opening.reject(new ConnectionLost(address, cause, false));
    };
    const connection: Connection<Request, Answer> = {
      address,
      get isOpen() {
        return requests.isOpen;
      },
      ask: (request) => promiseOf((receiver) => requests.send(request, receiver)),
      send: (request, receiver) => requests.send(request, receiver),
      answers: (request) => requests.answers(request),
      close,
    };
    const onFrame = (frame: Uint8Array): void => {
      silentMs = 0;
      if (isOpening) {
        isOpening = false;
        return opening.resolve(connection);
      }
      try {
        if (frame.length > 0) requests.onFrame(frame);
      } catch (error) {
        close(`the node breaks the protocol: ${errorMessage(error)}`);
      }
    };
    stream.received$.subscribe({ next: onFrame, complete: close });
    stream.send(ping);
  });
}

const behindRefused: Failure = {
  type: 'refused',
  reason: 'overloaded',
  text: 'limit reached: no room for an earlier command of this node',
};

/** Answers each request once, until the stream ends. */
export function servePeer<Request, Answer extends Typed>(
  stream: PeerStream,
  answer: (request: Request, onAnswer: OnAnswer<Answer>) => void,
  { protocol, scheduler }: PeerOptions<Request, Answer>,
): void {
  const unsent: Uint8Array[] = [];
  const flush = (): void => {
    for (const batch of batchesOf(unsent.splice(0), protocol.maxFrameBytes)) {
      stream.send(encodeBatch(batch));
    }
  };
  const reply = (id: number, outcome: Answer | Failure): void => {
    if (unsent.push(encodeAnswer(protocol, id, outcome)) === 1) scheduler.schedule(flush);
  };
  const order = new RefusalOrder();
  const onRequest = (id: number, request: Request): void => {
    const text = protocol.validate(request);
    const sequence = protocol.sequenceOf?.(request);
    const onOutcome = (outcome: Answer | Failure): void => {
      if (sequence && overloadIn(outcome) !== null) order.onRefused('', sequence);
      reply(id, outcome);
    };
    if (text !== null) onOutcome({ type: 'refused', reason: 'tooLarge', text });
    else if (sequence && !order.allows('', sequence)) onOutcome(behindRefused);
    else answer(request, onOutcome);
  };
  stream.received$.subscribe((frame) => {
    if (frame.length === 0) return stream.send(ping);
    try {
      for (const { asked } of decodeRequests(protocol, frame)) onRequest(asked.id, asked.request);
    } catch {
      stream.close();
    }
  });
}
