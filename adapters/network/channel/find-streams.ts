/** Finds the streams of a `channelNetwork` behind other operators, such as `tap`. */
import { whileSubscribing } from '../while-subscribing.js';
import type { PeerStreams } from './streams.js';

const found = /* @__PURE__ */ whileSubscribing<Set<PeerStreams>>('foundStreams');

/** A network calls this when it is subscribed. */
export function announceStreams(streams: PeerStreams): void {
  found.current()?.add(streams);
}

/** Returns the streams of the network that `subscribe` starts, if that is exactly one. */
export function findStreams(subscribe: () => void): PeerStreams | undefined {
  const all = new Set<PeerStreams>();
  found.run(all, subscribe);
  return all.size === 1 ? [...all][0] : undefined;
}
