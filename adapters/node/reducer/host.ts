/** A reducer on a node with a disk and a port. */
import { ConfigError } from '../../../lib/index.js';
import { isPromise } from '../../codec/internal.js';
import type { NodeRequest } from '../replica/protocol.js';
import type { Identity } from '../rpc/identity.js';
import { HostedNode } from '../server/host.js';
import type { ProgramOptions } from '../server/program-options.js';
import { hostOptionsOf } from '../server/program-options.js';
import { reducerMachine } from './machine.js';
import { heapLimit, sharedStateSize } from '../../state-machine/internal.js';
import type { Authorize } from '../server/security/rights.js';
import { kindOf } from '../replica/protocol.js';
import { VoterHeap } from './memory/voter-heap.js';
import type { ReducerOptions, Replica } from './options.js';
import { ReplicaStreams } from './streams.js';

/** What a client may ask of a replica. */
export type ClientRequest<Command> =
  | { readonly type: 'dispatch'; readonly command: Command }
  /** Reads the state, or follows it. */
  | { readonly type: 'read' }
  /** Changes the members or the leader, or takes a snapshot or a backup. */
  | { readonly type: 'administer' };

export interface ReplicaOptions<State, Command, Result>
  extends ReducerOptions<State, Command, Result>, ProgramOptions {
  /** Names a command in the audit log. Leave out its values. Default: `dispatch`. */
  readonly auditName?: (command: Command) => string;
  /**
   * Returns whether a client may make a request. Needs `certs`. The node that the client has asked
   * calls it, and then the leader. It is not called for what the role of the client rules out, and
   * for the program's own `dispatch` and `read`. Default: the role is enough, but a client whose
   * rights are limited to prefixes of keys may only ask for the status.
   */
  readonly authorize?: (who: Identity, request: ClientRequest<Command>) => boolean;
  /**
   * The limit of this replica's state, as its estimated memory. It can't raise the limit that all
   * replicas of a process share, 40 % of the heap. Default: only that limit applies.
   */
  readonly maxStateBytes?: number;
  /**
   * Returns whether a command makes the state smaller. When the state is full, the leader accepts
   * only such commands, and refuses others with a StateFull. Default: none is accepted.
   */
  readonly shrinksState?: (command: Command) => boolean;
}

/** Throws a ConfigError. */
export function hostReplica<State, Command, Result>(
  options: ReplicaOptions<State, Command, Result>,
): Replica<State, Command, Result> {
  const { cluster = 'replica', maxStateBytes } = options;
  if (Reflect.get(options, 'onDisk') !== undefined) {
    const text = 'the state of a reducer is in memory: remove it, or use startApp or keyValueNode';
    throw new ConfigError('onDisk', text);
  }
  const shared = hostOptionsOf(options, (text) => machine.warn(text));
  if (options.authorize !== undefined && options.certs === undefined) {
    throw new ConfigError('authorize', 'it needs certs: without them, clients have no names');
  }
  const heap = new VoterHeap(
    sharedStateSize(),
    maxStateBytes,
    (): unknown => machine.versions.state,
  );
  const memory = { heap, capacity: heap, shrinksState: options.shrinksState };
  const machine = reducerMachine(options, heapLimit(memory));
  const streams = new ReplicaStreams(machine);
  const { codecs } = machine;
  sharedStateSize().track(machine);
  const hostOptions = {
    ...options,
    ...shared,
    cluster,
    authorize: authorizer(options.authorize, (bytes) => codecs.commands.decode(bytes)),
    describe: {
      request: (request: NodeRequest) => {
        if (request.type !== 'dispatch') return request.type;
        // The program may return a field of the command, which a client can give any type.
        const name: unknown =
          options.auditName?.(codecs.commands.decode(request.command)) ?? request.type;
        return String(name);
      },
    },
  };
  return streams.createReplica(new HostedNode(hostOptions, machine));
}

function authorizer<Command>(
  authorize: ReplicaOptions<unknown, Command, unknown>['authorize'],
  decode: (bytes: Uint8Array) => Command,
): Authorize {
  const refusal = ({ name }: Identity): string => `the program does not allow this to ${name}`;
  if (authorize === undefined) return (who) => (who.prefixes.length === 0 ? null : refusal(who));
  const simplified = (request: NodeRequest): ClientRequest<Command> => {
    if (request.type === 'dispatch') return { type: 'dispatch', command: decode(request.command) };
    return { type: kindOf(request).role === 'admin' ? 'administer' : 'read' };
  };
  return (who, request) => {
    const isAllowed: unknown = authorize(who, simplified(request));
    // Only true allows: a promise or an Observable of false is truthy.
    if (!isPromise(isAllowed)) return isAllowed === true ? null : refusal(who);
    isAllowed.catch(() => undefined);
    return 'authorize must return a boolean, not a promise';
  };
}
