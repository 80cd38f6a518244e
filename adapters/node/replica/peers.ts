/**
 * Asks other nodes, outside of the Raft protocol. Operators take these promises as Observables, so
 * the answers also arrive in a marble diagram.
 */
import { catchError, concat, defer, finalize, map, of, switchMap, toArray } from 'rxjs';
import { uniqueNodes } from '../../../lib/index.js';
import type { NodeId } from '../../../lib/index.js';
import { observablePromise, promiseOf } from '../../clock/internal.js';
import type { Connection } from '../rpc/connection.js';
import { CannotForward } from '../rpc/forwarding.js';
import type { Members } from './formats.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from './protocol.js';
import type { ReplicaStatus } from './status.js';

export type Connect = (id: NodeId) => Promise<Connection<NodeRequest, NodeAnswer>>;

/** Asks another node. Null: it does not answer. */
export function statusOf(id: NodeId, connect: Connect): Promise<NodeStatus | null> {
  const status$ = defer(() => connect(id)).pipe(
    switchMap((connection) =>
      defer(() => connection.ask({ type: 'status' })).pipe(finalize(() => connection.close())),
    ),
    map((answer) => (answer.type === 'status' ? answer.status : null)),
    catchError(() => of(null)),
  );
  return observablePromise(status$);
}

export function askMembers({ id, config }: ReplicaStatus, connect: Connect): Promise<Members> {
  const others = uniqueNodes(config).filter((each) => each !== id);
  // `statusOf` asks at once, so the requests run in parallel.
  const members$ = concat(...others.map((each) => statusOf(each, connect))).pipe(
    toArray(),
    map((statuses) => new Map(others.map((each, at) => [each, statuses[at] ?? null]))),
  );
  return observablePromise(members$);
}

export const withoutStreams =
  "its network carries only the messages of Raft. Use one of rxraft's networks, with the option " +
  '`streams: network.streams` if it has operators around it';

/** The `Connect` of a node whose network has no streams. */
export function noConnection(): Promise<never> {
  return promiseOf((opening) => opening.reject(new CannotForward(withoutStreams)));
}

export function noAnswer(): Promise<null> {
  return Promise.resolve(null);
}
