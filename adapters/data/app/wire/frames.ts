/** What a page and a node send each other, as JSON. */
import type { Observable } from 'rxjs';
import type { ErrorFields } from './errors.js';
import type { Patch } from './patch.js';
import type { PageRequest } from './page.js';

export type FrameId = string | number;

interface Named {
  readonly id: FrameId;
  readonly name: string;
  readonly input?: unknown;
}

export interface CommandFrame extends Named {
  readonly type: 'command';
  /** With it, a repetition gets the first outcome. */
  readonly requestId?: string | undefined;
  /** Reuses the `requestId` of a finished command, with a higher number. Default 0. */
  readonly sequence?: number | undefined;
  /**
   * The id of the oldest command that has no outcome. After an answer without a revision, the node
   * refuses frames with this field until the oldest comes. The client repeats what is
   * `unavailable`.
   */
  readonly oldest?: FrameId | undefined;
  /** The last revision that the client has received. It dates the sending. */
  readonly seen?: number | undefined;
  /** The client gives up after this time, so the node need not begin it later. */
  readonly withinMs?: number | undefined;
  /** An earlier sending has got no answer. */
  readonly again?: boolean | undefined;
  /** Only in calls of the node's own program. A socket strips it. */
  readonly local?: LocalCall;
}

export interface LocalCall {
  /** The scope of the `requestId`. */
  readonly owner: string;
  /** Emits when the caller no longer waits. */
  readonly aborted$: Observable<unknown> | undefined;
}

/**
 * A command that does nothing. Its `sequence` keeps earlier ones of its request id from
 * running.
 */
export const cancelCall = '$cancel';

/** The first value has all that was committed before, so it meets any `minRevision`. */
export interface SubscribeFrame extends Named {
  readonly type: 'subscribe';
  /** The connections that have closed while it was `running`. At two, the node refuses it. */
  readonly crashes?: number | undefined;
  readonly page?: PageRequest | undefined;
  /** It stays open after the `error` of a `Refused`. */
  readonly recovers?: boolean | undefined;
  /** Only in calls of the node's own program: a record that the query has read has changed. */
  readonly onChange?: (() => void) | undefined;
}

/** `growth`: what a page, and a whole list, may gain beyond what was asked for. */
export const pageSizes = { usual: 20, most: 1000, growth: 1000 };

export function isPageSize(size: number): boolean {
  return Number.isInteger(size) && size >= 1 && size <= pageSizes.most;
}

/**
 * Gets a `result` with the first values that show this command. Its outcome may come later: through
 * the leader, or after a reconnect.
 */
export interface TrackFrame extends Readonly<Lane> {
  readonly id: FrameId;
  readonly type: 'track';
}

/**
 * The first frame of `connect`. It ends the earlier connections of its page on this node, and asks
 * for `alive` frames, and for long frames in parts.
 */
export interface HelloFrame {
  readonly id: FrameId;
  readonly type: 'hello';
  readonly page: string;
  /** It grows with each connection. */
  readonly attempt: number;
  /** The page takes a `patch` for its last value instead of a `value`. */
  readonly patches?: boolean | undefined;
}

/** A sign of life. `busyMs`: the node may be silent for this time before its next answer. */
export interface AliveFrame {
  readonly type: 'alive';
  readonly busyMs?: number;
  /** The node runs queries of this name until its next frame. Only after a reconnect. */
  readonly running?: string;
}

export type ClientFrame =
  | HelloFrame
  | CommandFrame
  | SubscribeFrame
  | TrackFrame
  /** Gets a `result` when the queries show all that is committed now. Only the last counts. */
  | { readonly id: FrameId; readonly type: 'sync' }
  | { readonly id: FrameId; readonly type: 'unsubscribe' }
  /** The first one is answered after the subscriptions before it. */
  | { readonly id: FrameId; readonly type: 'ping' };

export type ServerFrame = {
  readonly id: FrameId | null;
  readonly revision: number;
  /** The next frame belongs to the same step. */
  readonly more?: true;
} &
  /** `waits`: a migration holds up this page of a list, so its last value is out of date. */
  (
    | {
        readonly type: 'result' | 'next';
        readonly value?: unknown;
        readonly patch?: Patch;
        readonly waits?: true;
      }
    /** `retry`: other queries of the user take the room that this one needs. */
    | { readonly type: 'error'; readonly error: ErrorFields; readonly retry?: true }
    /** `user`: a checksum of the user's id. */
    | {
        readonly type: 'pong';
        readonly user: number;
        /** See `Caller`. */
        readonly fields?: string | undefined;
        readonly frameBytes: number;
        readonly pendingCommands: number;
        /** It changes with each restore. A new cluster has none for a moment. */
        readonly history?: string;
      }
  );

export type Pong = Extract<ServerFrame, { type: 'pong' }>;

/** A node keeps the input of each subscription. */
export const maxSubscribeBytes = 16 << 10;

export const closeCodes = {
  /** The node stops, has no leader, or is at a limit: connect again, to any node. */
  tryAgain: 1013,
  /** `disconnect` was called. A new connection is authenticated again. */
  disconnected: 4000,
  unauthenticated: 4401,
};

/** A request id with its next sequence number. */
export interface Lane {
  readonly requestId: string;
  sequence: number;
}

/** A client needs only as many request ids as it has pending commands. */
export class Lanes {
  private readonly free: Lane[] = [];

  take(): Lane {
    const lane = this.free.pop() ?? { requestId: randomId(), sequence: 0 };
    lane.sequence += 1;
    return lane;
  }

  release(lane: Lane): void {
    this.free.push(lane);
  }
}

/** Pages without https have no `randomUUID`. */
export function randomId(): string {
  const parts = crypto.getRandomValues(new Uint32Array(3));
  return Array.from(parts, (part) => part.toString(36)).join('-');
}
