/** Translates what `requests` and `connect` of `bareReplica` carry. */
import { of } from 'rxjs';
import type { LogIndex } from '../../lib/position.js';
import type { Codec } from '../codec/values.js';
import { errorMessage } from '../errors.js';
import type { ReplicaCodecs } from '../reducer/codecs.js';
import type { CustomReplica } from '../reducer/options.js';
import type { NodeAnswer, NodeRequest } from '../replica/protocol.js';
import type { CommandBatch } from '../replica/recent-commands.js';
import { commandOf } from '../replica/requests/command-log.js';
import { plainStates, stateDecoder } from '../reducer/state/decode-state.js';
import type { Connection } from '../rpc/connection.js';
import type { Failure, RefusalReason } from '../rpc/protocol.js';
import { lostResult, lostResultText } from './first-codecs.js';
import type { ChangeFault } from './first-replica.js';

type Bytes = Uint8Array;

type Request =
  | { readonly type: 'dispatch'; readonly requestId: string | null; readonly command: Bytes }
  | Extract<NodeRequest, { type: 'readIndex' | 'watch' | 'changeVoters' }>;

type Update =
  | { readonly type: 'snapshot'; readonly index: LogIndex; readonly state: Bytes }
  | {
      readonly type: 'entries';
      readonly index: LogIndex;
      readonly blocks: readonly CommandBatch[];
    };

interface Refusal<Type, Reason> {
  readonly type: Type;
  readonly reason: Reason;
  readonly text: string;
}

type Answer<Result> =
  | { readonly type: 'result'; readonly result: Result }
  | { readonly type: 'votersChanged' }
  | Extract<NodeAnswer | Failure, { type: 'readIndex' | 'unknown' }>
  | Refusal<'changeRefused', Exclude<ChangeFault, 'unreachable' | 'wrongNode' | 'notTransferred'>>
  | Refusal<'refused', Exclude<RefusalReason, 'full' | 'forbidden'>>
  | Update;

export type FirstConnection<Result> = Connection<Request, Answer<Result>>;

export interface Requests<Result> {
  readonly answer: (request: Request, isForwarded: boolean) => Promise<Answer<Result>>;
  readonly watch: (request: Request, signal: AbortSignal) => AsyncIterable<Update> | null;
}

/** The request ids that a node generates are bytes. They travel as this text and their base64. */
const idPrefix = 'rxraft-generated-id:';

const unsupported: Failure = {
  type: 'refused',
  reason: 'forbidden',
  text: 'this request needs customReplica',
};

export function firstRequests<Command, Result>(
  requests: CustomReplica<unknown, Command, Result>['requests'],
  { results, states }: ReplicaCodecs<Command, Result>,
): Requests<Result> {
  return {
    answer: async (request, isForwarded) => {
      try {
        const answer = await requests.answer(currentRequest(request), isForwarded);
        if (answer.type === 'result') return { ...answer, result: results.decode(answer.result) };
        // The newer answers and reasons belong to requests and limits that this node lacks.
        return answer.type === 'membersChanged'
          ? { type: 'votersChanged' }
          : (answer as Answer<Result>);
      } catch (error) {
        return { type: 'unknown', text: errorMessage(error) };
      }
    },
    watch: (request, signal) => {
      const answers = requests.watch(request, signal);
      return answers && firstUpdates(answers, states);
    },
  };
}

export function currentConnection<Result>(
  connection: FirstConnection<Result>,
  results: Codec<Result>,
): Connection<NodeRequest, NodeAnswer> {
  return {
    address: connection.address,
    get isOpen() {
      return connection.isOpen;
    },
    ask: async (request) => {
      const first = firstRequest(request);
      if (first === null) return unsupported;
      const answer = await connection.ask(first);
      // The node would repeat a request with an unknown outcome.
      if (answer.type === 'unknown' && answer.text === lostResultText)
        return { type: 'result', result: lostResult };
      if (answer.type === 'result') return { ...answer, result: results.encode(answer.result) };
      return answer.type === 'votersChanged'
        ? { type: 'membersChanged' }
        : (answer as NodeAnswer | Failure);
    },
    answers: () => of(unsupported),
    close: (cause) => connection.close(cause),
  };
}

/** Null: the first release has no such request. */
function firstRequest(request: NodeRequest): Request | null {
  if (request.type === 'readIndex' || request.type === 'changeVoters') return request;
  if (request.type !== 'dispatch') return null;
  const { requestId: id } = request;
  const requestId = id instanceof Uint8Array ? idPrefix + btoa(String.fromCharCode(...id)) : id;
  return { ...request, requestId };
}

/** Throws for an invalid request id, which must not get into the log. */
function currentRequest(request: Request): NodeRequest {
  if (request.type !== 'dispatch' || !request.requestId?.startsWith(idPrefix)) return request;
  const text = atob(request.requestId.slice(idPrefix.length));
  const id = Uint8Array.from(text, (char) => char.charCodeAt(0));
  return { type: 'dispatch', ...commandOf(id, request.command) };
}

async function* firstUpdates(
  answers: AsyncIterable<NodeAnswer>,
  states = plainStates(),
): AsyncGenerator<Update> {
  let decoder = stateDecoder({}, states, false);
  for await (const answer of answers) {
    if (answer.type === 'entries')
      yield { type: 'entries', index: answer.index, blocks: answer.batches };
    if (answer.type !== 'snapshot') continue;
    decoder.add(answer.piece);
    if (!answer.isLast) continue;
    yield { type: 'snapshot', index: answer.index, state: states.encode(decoder.end()) };
    decoder = stateDecoder({}, states, false);
  }
}
