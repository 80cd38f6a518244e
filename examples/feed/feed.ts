/** Both ends of the feed, without sockets: what a node sends, and how a client resumes. */
import { concat, defer, filter, map, repeat, retry, share, tap, timeout } from 'rxjs';
import type { Observable } from 'rxjs';
import type { AppliedEvent } from 'rxraft/replica/custom';
import type { Command, State } from './model.js';

/** A command, or a marker: the state with exactly the commands up to its cursor. */
export type Change = { readonly cursor: number } & ({ command: Command } | { state: State });

/** A node that is ready sends this each second. `members` are URLs. */
export interface Heartbeat {
  readonly node: string;
  readonly url: string;
  readonly members: readonly string[];
}

export type Frame = (Change & { readonly cluster: string }) | Heartbeat;

/** The last change that a client has. A restored cluster may lack that change. */
export interface Bookmark {
  readonly cluster: string;
  readonly cursor: number;
}

/**
 * Keeps the last `size` commands, and returns the feed for a client with a bookmark. The feed
 * begins with a marker if this node can't supply each command after the bookmark.
 *
 *     applied$         M-1-2-3-4-      M: a marker
 *     after 1               (23)4-
 *     after 3, early    ^-------4-
 *     no bookmark            M-4-
 */
export function serveFeed(
  cluster: string,
  applied$: Observable<AppliedEvent<State, Command, unknown>>,
  size = 1000,
): (after: Bookmark | null) => Observable<Frame> {
  // Each subscription to applied$ begins with a marker of the current state.
  const fromMarker$ = applied$.pipe(
    filter((event) => !('error' in event)),
    map((event) => ({
      cluster,
      cursor: event.at.index * 4096 + event.at.offset,
      ...('isSnapshot' in event ? { state: event.state } : { command: event.command }),
    })),
  );
  const live$ = fromMarker$.pipe(share());

  /** `recent` has each command after the cursor `floor`. */
  let floor = 0;
  let recent: (Change & Bookmark)[] = [];
  live$.subscribe((change) => {
    if ('state' in change) [floor, recent] = [change.cursor, []];
    else if (recent.push(change) > size) floor = recent.shift()?.cursor ?? floor;
  });

  return (after) =>
    defer(() =>
      after?.cluster === cluster && after.cursor >= floor
        ? concat(recent, live$).pipe(filter(({ cursor }) => cursor > after.cursor))
        : fromMarker$,
    );
}

/**
 * Follows the feed on one node after the other. Leaves a node that fails, closes the connection or
 * is silent for three seconds, and gives the next node the bookmark of the last change.
 *
 *     node a     M-1-2-#
 *     node b            250ms 3-4-
 *     frames     M-1-2- 250ms 3-4-
 */
export function followFeed(
  firstUrls: readonly string[],
  open: (url: string, after: Bookmark | null) => Observable<Frame>,
): Observable<Frame> {
  return defer(() => {
    let urls = firstUrls;
    let url = '';
    let after: Bookmark | null = null;
    return defer(() => {
      url = urls[(urls.indexOf(url) + 1) % urls.length] ?? '';
      return open(url, after);
    }).pipe(
      timeout(3000),
      tap((frame) => {
        if ('cursor' in frame) after = { cluster: frame.cluster, cursor: frame.cursor };
        else urls = [...new Set([...urls, ...frame.members])];
      }),
      retry({ delay: 250 }),
      repeat({ delay: 250 }),
    );
  });
}

export function feedUrl(url: string, after: Bookmark | null): string {
  const query = after === null ? '' : `?cluster=${after.cluster}&cursor=${after.cursor}`;
  return `${url.replace('http', 'ws')}/feed${query}`;
}
