/**
 * Tells when a leader's calls wait behind entries on a connection. A heartbeat then passes them on
 * a second connection. A ping follows the entries, and its pong shows that they have arrived.
 *
 *     messages      -Ep--c--c--c-----c--      E: entries, p: ping, c: any call
 *     pongs         ---------------p----
 *     heartbeats    -----h--h--h--------
 *
 * The heartbeat has the round and the commit index of the call, and names the position before the
 * entries that are under way. The peer would refuse a later one, and get the entries twice. The
 * call itself stays in its place, so that the peer refuses it if entries were lost.
 */
import type { SchedulerLike } from 'rxjs';
import type { WebSocket } from 'ws';
import type { AppendEntriesCall } from '../../../lib/message.js';
import type { LogIndex, LogPosition, Term } from '../../../lib/position.js';

/** The least time between two pings or heartbeats, so that a busy leader sends few of them. */
const pauseMs = 25;

const pingText = 'entries';

export class Backlog {
  private term: Term = 0;
  /** Where the entries of this term begin that were sent before the ping, and after it. */
  private beforePing: LogPosition | null = null;
  private afterPing: LogPosition | null = null;
  private isPinging = false;
  private lastAt = -Infinity;

  constructor(
    private readonly socket: Pick<WebSocket, 'on' | 'ping'>,
    private readonly scheduler: SchedulerLike,
  ) {
    socket.on('pong', (data) => {
      if (String(data) !== pingText) return;
      this.isPinging = false;
      this.beforePing = null;
    });
  }

  /** The entries after this index wait for the pong. */
  get index(): LogIndex | undefined {
    return this.beforePing?.index;
  }

  /** Call it after each call. Returns the position for a heartbeat, if one is due. */
  onSent({ term, entries }: AppendEntriesCall): LogPosition | null {
    // The log may have lost a position of an earlier term, and the peer would commit up to it.
    if (term !== this.term) this.beforePing = this.afterPing = null;
    this.term = term;
    if (entries.length > 0) this.afterPing = earlier(entries.prevPosition, this.afterPing);
    if (!this.isPinging && this.afterPing === null) return null;
    const now = this.scheduler.now();
    if (Math.abs(now - this.lastAt) < pauseMs) return null;
    this.lastAt = now;
    if (this.isPinging) {
      return earlier(earlier(entries.prevPosition, this.afterPing), this.beforePing);
    }
    this.isPinging = true;
    [this.beforePing, this.afterPing] = [this.afterPing, null];
    this.socket.ping(pingText);
    return null;
  }
}

function earlier(position: LogPosition, other: LogPosition | null): LogPosition {
  return other !== null && other.index < position.index ? other : position;
}
