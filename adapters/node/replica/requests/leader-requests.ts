/** The requests that only the leader answers. */
import type { LogIndex } from '../../../../lib/index.js';
import type { Receiver } from '../../../clock/internal.js';
import { converting } from '../../../clock/internal.js';
import { NotApplied } from '../../../errors.js';
import type { Administration, AdministrationRequest } from '../duties/administration.js';
import type { OwnView } from '../duties/own-view.js';
import type { Machine, Service } from '../machine.js';
import type { NodeAnswer, NodeRequest, QueryRequest } from '../protocol.js';
import type { Loading } from './repetitions.js';
import { answerRepetitions } from './repetitions.js';

export class LeaderRequests {
  private readonly write: Service['write'];

  constructor(
    private readonly node: OwnView,
    private readonly service: Service,
    private readonly administration: Administration | undefined,
    saved: Loading,
  ) {
    this.write = answerRepetitions(node, saved, service.write);
  }

  /** Rejects as the state machine does. */
  answer(request: NodeRequest, receiver: Receiver<NodeAnswer>): void {
    const { log, machine } = this.node;
    switch (request.type) {
      case 'dispatch':
        return this.write(request, converting(receiver, resultAnswer));
      case 'add':
      case 'remove':
      case 'changeVoters':
      case 'transfer':
      case 'barrier':
        return this.administer(request, receiver);
      case 'query':
        return this.service.read(
          request,
          converting(receiver, () => replyTo(request, machine, log.appliedIndex)),
        );
      case 'readIndex':
      // A node answers the following ones before they get here, unless a transport lacks them.
      case 'status':
      case 'snapshot':
      case 'start':
      case 'watch':
      case 'subscribe':
      case 'backup':
        return log.requests.read(
          converting<unknown, NodeAnswer>(receiver, () => {
            return { type: 'readIndex', index: log.appliedIndex };
          }),
        );
      default:
        return receiver.reject(
          new TypeError('unknown request', { cause: request satisfies never }),
        );
    }
  }

  private administer(request: AdministrationRequest, receiver: Receiver<NodeAnswer>): void {
    if (this.administration) return settle(this.administration.answer(request), receiver);
    const text = 'a room takes no requests to change its members or its leader';
    receiver.resolve({ type: 'changeRefused', reason: 'wrongNode', text });
  }
}

export function replyTo(request: QueryRequest, { queries }: Machine, index: LogIndex): NodeAnswer {
  if ('refusal' in queries) throw new NotApplied(queries.refusal);
  return { type: 'reply', reply: queries.answer(request, index) };
}

function resultAnswer(result: Uint8Array): NodeAnswer {
  return { type: 'result', result };
}

function settle<T>(promise: Promise<T>, receiver: Receiver<T>): void {
  promise.then(
    (value) => receiver.resolve(value),
    (error: unknown) => receiver.reject(error),
  );
}
