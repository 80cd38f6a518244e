/**
 * Finds the streams of a `channelNetwork` behind other operators, such as `tap`. `pipe` drops the
 * property `streams`, but it subscribes to each of its operators synchronously.
 */
import type { PeerStreams } from './streams.js';

let found: Set<PeerStreams> | null = null;

/** A network calls this when it is subscribed. */
export function announceStreams(streams: PeerStreams): void {
  found?.add(streams);
}

/** Returns the streams of the network that `subscribe` starts, if that is exactly one. */
export function findStreams(subscribe: () => void): PeerStreams | undefined {
  const outer = found;
  const own = (found = new Set());
  try {
    subscribe();
  } finally {
    found = outer;
  }
  return own.size === 1 ? [...own][0] : undefined;
}
