/** The connections to all members. The page follows the members that the leader reports. */
import type { BehaviorSubject, Observable } from 'rxjs';
import { endWith, filter, mergeMap, pairwise, share, startWith, takeUntil, tap } from 'rxjs';
import type { NodeId } from '../../../../../lib/index.js';
import type { ConnectionOptions, ConnectionEvent } from './connection.js';
import { connectToNode } from './connection.js';
import type { Model } from './model.js';

/** The address of each node, as `host:port`. */
export type Members = Readonly<Record<NodeId, string>>;

/**
 * Connects to every member, and updates the model with each event before emitting it. Connections
 * to members that stay are kept when others change. A connection to a removed or moved member ends
 * with `down`, so that pending requests on it fail at once.
 */
export function connectToMembers(
  model: Model,
  members$: BehaviorSubject<Members>,
  dial: ConnectionOptions,
): Observable<ConnectionEvent> {
  return members$.pipe(
    tap((members) => model.setMembers(members)),
    startWith<Members>({}),
    pairwise(),
    mergeMap(([before, after]) =>
      Object.entries(after).filter(([id, address]) => before[id] !== address),
    ),
    mergeMap(([id, address]) =>
      connectToNode(id, address, dial).pipe(
        takeUntil(members$.pipe(filter((members) => members[id] !== address))),
        endWith<ConnectionEvent>({ type: 'down', id }),
      ),
    ),
    tap((event) => {
      model.onConnectionEvent(event, performance.now());
      if (event.type !== 'frame' || event.frame.type !== 'status') return;
      if (model.nodes.get(event.id)?.foreignStatus) return;
      const { members } = event.frame;
      if (isAuthority(model, event.id, members)) members$.next(members);
      else if (needsMembers(model) && namesMore(members, members$.value)) {
        members$.next({ ...members, ...members$.value });
      }
    }),
    share(),
  );
}

/**
 * A page that was loaded from a new node may know this node alone. If no leader appears, it would
 * never find the others, so it adds the members that any node reports. The first status of a leader
 * corrects the list.
 */
function needsMembers(model: Model): boolean {
  return model.leader === null && !model.hasQuorum;
}

function namesMore(members: Members, known: Members): boolean {
  return Object.keys(members).some((id) => !Object.hasOwn(known, id));
}

/**
 * Are the members that this node reports the current ones? Those of the leader are. If the page
 * does not reach the leader, because that has moved, or because all former members were replaced
 * while the page slept, it takes those of a node that reports where the leader is now.
 */
function isAuthority({ leader, reportedLeader, nodes }: Model, id: NodeId, members: Members) {
  if (leader !== null) return id === leader.id;
  if (id !== reportedLeader?.reporter) return false;
  return nodes.get(reportedLeader.leader)?.address !== members[reportedLeader.leader];
}
