/** Sends requests to the program of a replica, as JSON over HTTP. */
import type { ReplicaStatus } from '../../../../adapters/node/reducer/replica.js';

/** A command for the reducer of the program. */
export interface ReplicaCommand {
  readonly type: 'put' | 'cas' | 'delete' | 'refuse' | 'node' | 'fill';
  /** The request id. It stays the same when the command is repeated. */
  readonly id?: string;
  readonly key?: string;
  readonly value?: string;
  readonly expected?: string | null;
  /** The newest position that was known before the first try: see `reducer.mjs`. */
  readonly since?: Position;
  /** For `fill`: the size of the result. */
  readonly size?: number;
  readonly node?: string;
  readonly address?: string;
}

/** The numbers of applied commands and of bytes in their results. */
export interface Position {
  readonly version: number;
  readonly bytes: number;
}

/** The number of applied commands, and a digest over all of them. */
export interface StateVersion {
  readonly version: number;
  readonly digest: string;
}

export type VersionedPosition = StateVersion & Position;

/** An acknowledged command with its position. */
export interface Sample extends VersionedPosition {
  readonly command: ReplicaCommand & { readonly id: string; readonly size: number };
}

export interface Done extends VersionedPosition {
  readonly outcome: 'done';
  /** The value of the key before. */
  readonly found: string | null;
  /** Whether a cas found the value that it expected. */
  readonly isMet: boolean;
  /** The command had no effect, because the id of an earlier try may have been removed. */
  readonly isLate: boolean;
  /** For a read: the process that answered. */
  readonly run: string;
  /** For `fill`: some of the acknowledged commands. */
  readonly samples?: readonly Sample[];
}

export interface Failed {
  /** The outcome of a RequestError. `refused`: the node was not reachable. */
  readonly outcome: 'notApplied' | 'failed' | 'unknown' | 'refused';
  readonly name?: string;
  readonly text: string;
}

export type ReplicaAnswer = Done | Failed;

export interface StatusAnswer extends ReplicaStatus, StateVersion {
  /** A digest of the whole state. */
  readonly whole: string;
  /** The number of effects that are not done yet. */
  readonly due: number;
  /** The number of permits of the rate limit that this process got. */
  readonly granted: number;
}

/** After this time without an answer, the outcome of a request is unknown. */
export const callTimeoutMs = 3000;

export async function request(
  address: string,
  path: 'dispatch' | 'fill' | 'read' | 'voters' | 'quiet',
  body: unknown,
  timeoutMs = callTimeoutMs,
): Promise<ReplicaAnswer> {
  try {
    const signal = AbortSignal.timeout(timeoutMs);
    const init = { method: 'POST', body: JSON.stringify(body), signal };
    const response = await fetch(`http://${address}/${path}`, init);
    return (await response.json()) as ReplicaAnswer;
  } catch (error) {
    const { cause } = error as { cause?: { code?: string } };
    const outcome = cause?.code === 'ECONNREFUSED' ? 'refused' : 'unknown';
    return { outcome, text: `${String(error)} ${cause?.code ?? ''}` };
  }
}

/** Null: the node does not answer, or has no state yet. */
export async function statusOf(address: string): Promise<StatusAnswer | null> {
  try {
    const signal = AbortSignal.timeout(2000);
    const response = await fetch(`http://${address}/state`, { signal });
    return response.ok ? ((await response.json()) as StatusAnswer) : null;
  } catch {
    return null;
  }
}
