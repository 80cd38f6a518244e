/** The members agree on the version of the reducer. */
import type { Observable } from 'rxjs';
import {
  distinctUntilChanged,
  EMPTY,
  exhaustMap,
  map,
  switchMap,
  timer,
  withLatestFrom,
} from 'rxjs';
import { uniqueNodes } from '../../../lib/cluster-config.js';
import type { NodeId } from '../../../lib/position.js';
import { errorMessage } from '../../errors.js';
import type { Connection } from '../../rpc/node-connection.js';
import type { VersionedState } from '../../state-machine/versions.js';
import type { VersionSwitch } from '../requests/command-log.js';
import type { ReplicaStatus } from '../status.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from '../protocol.js';

export interface VersionSwitchOptions {
  readonly versions: VersionedState<unknown, never, unknown>;
  readonly status$: Observable<ReplicaStatus>;
  readonly connect: (id: NodeId) => Promise<Connection<NodeRequest, NodeAnswer>>;
  /** Adds an item to the log. */
  readonly dispatch: (item: VersionSwitch) => Promise<unknown>;
}

/** Between two rounds of questions. */
const intervalMs = 1000;

/**
 * While this node leads, asks all members which versions they can run, and activates the newest one
 * that all have. Works until the node ends.
 */
export function switchVersions(options: VersionSwitchOptions): void {
  const { versions, status$ } = options;
  const rounds$ = status$.pipe(
    map(({ role }) => role === 'leader' && versions.logged < versions.newest),
    distinctUntilChanged(),
    switchMap((isDue) => (isDue ? timer(0, intervalMs) : EMPTY)),
    withLatestFrom(status$),
    exhaustMap(([, status]) => proposeSwitch(status, options)),
  );
  // The error of `status$` is that of the node, and is reported there.
  rounds$.subscribe({ error: () => undefined });
}

async function proposeSwitch(
  { id, config }: ReplicaStatus,
  { versions, connect, dispatch }: VersionSwitchOptions,
): Promise<void> {
  const others = uniqueNodes(config).filter((each) => each !== id);
  const members = await Promise.all(others.map((each) => statusOf(each, connect)));
  const newest = members.map((member) => (member === null ? 0 : (member.reducer?.newest ?? 1)));
  const version = Math.min(versions.newest, ...newest);
  if (version <= versions.logged) return;
  try {
    // If `migrate` throws for this state, the switch would end all nodes.
    versions.migrated();
    await dispatch({ version });
    versions.fault = null;
  } catch (error) {
    versions.fault = errorMessage(error);
  }
}

/** Asks another node. Null: it does not answer. */
export async function statusOf(
  id: NodeId,
  connect: VersionSwitchOptions['connect'],
): Promise<NodeStatus | null> {
  try {
    const connection = await connect(id);
    try {
      const answer = await connection.ask({ type: 'status' });
      return answer.type === 'status' ? answer.status : null;
    } finally {
      connection.close();
    }
  } catch {
    return null;
  }
}
