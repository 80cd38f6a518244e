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
import { abilities, lacking } from '../replica/formats.js';
import type { Service } from '../replica/machine.js';
import type { VersionedState } from './state/versions.js';
import type { NodeView } from '../replica/node-view.js';

type Versions = VersionedState<unknown, never, unknown>;

/** Between two rounds of questions. */
const intervalMs = 1000;

/**
 * While this node leads, asks all members which versions they can run, and activates the newest one
 * that all have.
 */
export function switchVersions(node: NodeView, versions: Versions): Observable<never> {
  return node.tracker.status$.pipe(
    map(({ role }) => role === 'leader' && versions.logged < versions.newest),
    distinctUntilChanged(),
    switchMap((isDue) => (isDue ? timer(0, intervalMs, node.scheduler) : EMPTY)),
    exhaustMap(() => proposeSwitch(node, versions)),
    ignoreElements(),
  );
}

async function proposeSwitch(node: NodeView, versions: Versions): Promise<void> {
  const members = await node.askMembers();
  const isCommon = (each: number): boolean =>
    lacking(members, abilities.version(each)).length === 0;
  let version = versions.newest;
  while (version >= versions.oldest && !isCommon(version)) version -= 1;
  if (version < versions.oldest || version <= versions.logged) return;
  try {
    // If `migrate` throws for this state, the switch would end all nodes.
    versions.migrated();
    await node.log.dispatch({ version });
    versions.fault = null;
  } catch (error) {
    versions.fault = errorMessage(error);
  }
}

/**
 * Logs commands, after the oldest version of the reducer that this program has. A new log begins
 * with version 1, which the program may lack.
 */
export function afterFirstVersion({ log }: NodeView, versions: Versions): Service['write'] {
  const logVersion = async (): Promise<void> => {
    // The log may have commands that are not applied yet.
    await log.read();
    if (versions.logged === 0) await log.dispatch({ version: versions.oldest });
  };
  return (command, receiver) => {
    if (versions.logged > 0) return log.requests.dispatch(command, receiver);
    logVersion().then(
      () => log.requests.dispatch(command, receiver),
      (error: unknown) => receiver.reject(error),
    );
  };
}
