/** The members agree on the version of the reducer. */
import type { Observable } from 'rxjs';
import {
  distinctUntilChanged,
  EMPTY,
  exhaustMap,
  ignoreElements,
  map,
  switchMap,
  timer,
} from 'rxjs';
import { errorMessage } from '../errors.js';
import type { VersionedState } from './state/versions.js';
import type { NodeView } from '../replica/node-view.js';
import { askMembers } from '../replica/peers.js';

/** Between two rounds of questions. */
const intervalMs = 1000;

/**
 * While this node leads, asks all members which versions they can run, and activates the newest one
 * that all have.
 */
export function switchVersions<S>(node: NodeView<S>): Observable<never> {
  const { versions } = node.options.application;
  if (versions === undefined) return EMPTY;
  return node.tracker.status$.pipe(
    map(({ role }) => role === 'leader' && versions.logged < versions.newest),
    distinctUntilChanged(),
    switchMap((isDue) => (isDue ? timer(0, intervalMs, node.scheduler) : EMPTY)),
    exhaustMap(() => proposeSwitch(node, versions)),
    ignoreElements(),
  );
}

async function proposeSwitch<S>(
  node: NodeView<S>,
  versions: VersionedState<unknown, never, unknown>,
): Promise<void> {
  const members = await askMembers(node);
  const newest = members.map((member) => (member === null ? 0 : (member.reducer?.newest ?? 1)));
  const version = Math.min(versions.newest, ...newest);
  if (version <= versions.logged) return;
  try {
    // If `migrate` throws for this state, the switch would end all nodes.
    versions.migrated();
    await node.state.machine.dispatch({ version });
    versions.fault = null;
  } catch (error) {
    versions.fault = errorMessage(error);
  }
}
