/** Limits the age of request ids. The log measures it, so that all nodes drop the same ids. */
import type { Observable } from 'rxjs';
import { exhaustMap, filter, ignoreElements, interval } from 'rxjs';
import { uniqueNodes } from '../../../lib/cluster-config.js';
import type { SessionExpiry } from '../requests/command-log.js';
import { expiryVersion } from '../requests/command-log.js';
import type { ReplicatedState } from '../state/replicated-state.js';
import type { StateChecksOptions } from '../state/state-checks.js';
import { statusOf } from './version-switch.js';

interface ExpiryOptions extends Pick<StateChecksOptions, 'connect' | 'tracker' | 'scheduler'> {
  readonly state: Pick<ReplicatedState, 'sessions'>;
  readonly dispatch: (item: SessionExpiry) => Promise<unknown>;
}

const hourMs = 3_600_000;

/** Logs an expiry after each hour in which this node leads, if all members can read it. */
export function expireSessions(options: ExpiryOptions): Observable<never> {
  const { connect, dispatch, scheduler, state, tracker } = options;
  const propose = async (): Promise<void> => {
    const { id, config } = tracker.current;
    const others = uniqueNodes(config).filter((each) => each !== id);
    const members = await Promise.all(others.map((each) => statusOf(each, connect)));
    if (members.some((member) => (member?.logFormat ?? 0) < expiryVersion)) return;
    await dispatch({ expire: true }).catch(() => undefined);
  };
  return tracker.whileLeader(interval(hourMs, scheduler)).pipe(
    filter(() => !state.sessions.isEmpty),
    exhaustMap(propose),
    ignoreElements(),
  );
}
