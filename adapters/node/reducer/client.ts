/** Sends commands to a replicated state from outside of its cluster, for pages and services. */
import type { Observable } from 'rxjs';
import { NotApplied, OutcomeUnknown } from '../../errors.js';
import type { RpcClientOptions } from '../rpc/client.js';
import { webDialer } from '../rpc/connection.js';
import { failureError, isFailure } from '../rpc/protocol.js';
import { ClusterClient } from '../replica/cluster-client.js';
import { atTheCall, oncePerOutcome } from '../../state-machine/internal.js';
import { validateRequestId } from '../replica/requests/command-log.js';
import type { ReplicaCodecs } from './codecs.js';
import { codecsOf, encodeCommand } from './codecs.js';
import type { DispatchOptions } from './options.js';

export {
  CommandFailed,
  RequestError,
  StateFull,
  NotApplied,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
} from '../../errors.js';
export type { Outcome } from '../../errors.js';
export type { ReplicaCodecs } from './codecs.js';
export type { Observed, ObserveOptions, ObserverStatus } from './observe.js';
export { observe } from './observe.js';
export type { DispatchOptions } from './options.js';
export type { Select } from './select.js';

export interface ClientOptions<Command, Result> extends RpcClientOptions {
  /** The codecs of the nodes. */
  readonly codecs?: Partial<ReplicaCodecs<Command, Result>>;
}

/** Can be destructured. */
export interface Client<Command, Result> {
  /**
   * Resolves with the result of the reducer, or rejects with a RequestError, whose `outcome` is
   * `notApplied`, `failed` or `unknown`. If a connection is lost, the client asks the next node,
   * and the command is applied once.
   */
  readonly dispatch: (command: Command, options?: DispatchOptions) => Promise<Result>;
  /**
   * The same as an Observable, which sends the command as it was at the call. Each outcome that it
   * delivers stands for one command: if a subscription ends before its outcome, as by `timeout`,
   * the next one takes over that command. Any other subscription sends a new one. To retry after an
   * `OutcomeUnknown`, give a `requestId`.
   */
  readonly dispatch$: (command: Command, options?: DispatchOptions) => Observable<Result>;
  /** Ends all pending requests. An open client keeps a Node process alive. */
  readonly close: () => void;
}

/**
 * Connects to the nodes of a reducer, to send them commands. `urls` has the addresses of the nodes,
 * as `host:port` or URLs. Throws a TypeError if an address is invalid.
 *
 * @example
 * ```ts
 * import { client } from 'rxraft/client';
 *
 * // The reducer of these nodes adds a number to a sum.
 * const counter = client<number, number>(['127.0.0.1:7001', '127.0.0.1:7002', '127.0.0.1:7003']);
 * console.log('the sum is', await counter.dispatch(2));
 * counter.close();
 * ```
 */
export function client<Command, Result>(
  urls: readonly string[],
  options: ClientOptions<Command, Result> = {},
): Client<Command, Result> {
  const { commands, results } = codecsOf(options.codecs);
  const rpc = new ClusterClient(urls, { ...options, dialer: webDialer(urls, options) });
  const encode =
    (command: Command): (() => Uint8Array) =>
    () =>
      encodeCommand(commands, command);
  const kept = atTheCall();
  const send = async (bytesOf: () => Uint8Array, how: DispatchOptions = {}): Promise<Result> => {
    const { requestId } = how;
    const fault = requestId === undefined ? null : validateRequestId(requestId);
    if (fault !== null) throw new NotApplied(fault);
    const answer = await rpc.ask({
      type: 'dispatch',
      requestId: requestId ?? null,
      command: bytesOf(),
    });
    if (isFailure(answer)) throw failureError(answer, null);
    if (answer.type === 'result') return results.decode(answer.result);
    throw new OutcomeUnknown('the node sent an unexpected answer');
  };
  return {
    dispatch: (command, how) => send(encode(command), how),
    dispatch$: (command, how) => {
      const bytesOf = kept('dispatch$', encode(command));
      return oncePerOutcome(() => send(bytesOf, how));
    },
    close: () => void rpc.close(),
  };
}
