/** A watch that reconnects: it reports each change exactly once, also when nodes are lost. */
import type { Observable } from 'rxjs';
import { defer } from 'rxjs';
import { currentScheduler } from '../../clock/internal.js';
import type { LogIndex } from '../../../lib/index.js';
import { errorMessage } from '../../errors.js';
import type { NodeAnswer, NodeRequest } from '../../node/replica/internal.js';
import { nodeProtocol } from '../../node/replica/internal.js';
import type { FollowOptions, Reader } from '../../node/rpc/internal.js';
import { follow, FollowedHistory, Forbidden, Unavailable } from '../../node/rpc/internal.js';
import type { NamedAnswer, WatchRequest } from './protocol.js';
import { decodeWatchAnswer, toNodeRequest } from './protocol.js';
import { named } from './watch-request.js';

export interface WatchSettings extends FollowOptions, Omit<WatchRequest, 'type'> {
  /** Errors when no node has answered for this time. Default 10,000. */
  readonly timeoutMs?: number;
}

/** The connection to a node was lost. The next node follows. */
export interface Lost {
  readonly type: 'lost';
  readonly cause: string;
}

/** Errors after `timeoutMs` without an answer, or if the client lacks the right. */
export function watchThroughReconnects(settings: WatchSettings): Observable<NamedAnswer | Lost> {
  const { key, isPrefix, timeoutMs = 10_000, scheduler = currentScheduler() } = settings;
  return defer(() => {
    let { from, offset } = settings;
    let answeredAt = scheduler.now();
    /** `watching` answers of this connection. The first can precede a long transfer. */
    let idleAnswers = 0;
    // The indexes of another history mean nothing there, so get its current values.
    const history = new FollowedHistory(() => (from = 0));
    if (settings.history) history.current = settings.history;
    const reader: Reader<NodeRequest, NodeAnswer, NamedAnswer | Lost> = {
      position: () => from,
      isCaughtUp: () => idleAnswers > 1,
      resume: (url) => ({
        request: toNodeRequest({
          type: 'watch',
          key,
          isPrefix,
          from,
          offset: from === settings.from ? offset : 0,
        }),
        history: history.check(url),
      }),
      onAnswer: (answer) => {
        if (answer.type !== 'reply') throw new Error('the node sent an unexpected answer');
        const update = decodeWatchAnswer(answer.reply);
        answeredAt = scheduler.now();
        if (update.type === 'watching') idleAnswers += 1;
        // Current values come in several answers: continue after the last one.
        if (update.type !== 'current' || update.isLast) from = nextIndex(update.index);
        else if (update.index < (from ?? 0)) from = 0;
        if (update.type === 'current') offset = 0;
        return named(update, settings, history.current);
      },
      onLost: (error) => {
        idleAnswers = 0;
        if (error instanceof Unavailable) answeredAt = scheduler.now();
        if (error instanceof Forbidden || scheduler.now() - answeredAt > timeoutMs) throw error;
        return { type: 'lost', cause: errorMessage(error) };
      },
    };
    return follow(nodeProtocol(), reader, settings);
  });
}

/** Stays a safe integer, whatever a node sends. */
function nextIndex(index: LogIndex): LogIndex {
  return Math.min(index + 1, Number.MAX_SAFE_INTEGER);
}
