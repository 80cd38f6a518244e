/** Tells a page in which step its values reach a point: the frames `sync` and `track`. */
import type { FrameId, TrackFrame } from '../wire/frames.js';
import { outcomeRevision } from '../leader/commands/outcomes.js';
import type { Reply, SessionHost } from './session.js';

const reached = { type: 'result', json: undefined } as const;

export class Marks {
  /** It waits for the queries. */
  synced: Reply | null = null;
  private cancelSync: (() => void) | undefined;
  /** By request id. */
  private readonly tracked = new Map<string, TrackFrame>();

  /** `owner`: the id of the user. */
  constructor(
    private readonly host: SessionHost,
    private readonly owner: string,
  ) {}

  sync(id: FrameId, onConfirmed: () => void): void {
    const { gateway } = this.host;
    this.cancelSync?.();
    this.cancelSync = gateway.confirm(() => {
      this.synced = { id, answer: reached, revision: gateway.revision };
      onConfirmed();
    });
  }

  track(frame: TrackFrame): void {
    const { tracked, host } = this;
    tracked.delete(frame.requestId);
    const [oldest = ''] = tracked.set(frame.requestId, frame).keys();
    if (tracked.size > host.runtime.limits.pendingCommands) tracked.delete(oldest);
  }

  /** For a step whose queries show this revision. */
  take(revision: number, hasValues: boolean): Reply[] {
    const { tracked, synced, owner } = this;
    const replies: Reply[] = [];
    for (const { id, requestId, sequence } of hasValues ? tracked.values() : []) {
      const stored = outcomeRevision(this.host.runtime.state, { owner, requestId, sequence });
      if (stored > revision) continue;
      tracked.delete(requestId);
      replies.push({ id, answer: reached, revision });
    }
    if (synced === null || synced.revision > revision) return replies;
    this.synced = null;
    return [...replies, synced];
  }

  close(): void {
    this.cancelSync?.();
  }
}
