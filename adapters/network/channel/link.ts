/**
 * Whether a channel reaches its relay. The stream of channels can't tell: it emits nothing while
 * the relay is down, and nothing while a relay that only forwards has no other client.
 */
import type { Observable } from 'rxjs';
import { BehaviorSubject, defer, of, switchAll, tap } from 'rxjs';
import { shared } from '../../shared.js';
import type { PeerChannel } from './options.js';

/** For one subscription to `channel$`. `isConnected$` emits the current value at once. */
export interface Link {
  readonly channel$: Observable<PeerChannel>;
  readonly isConnected$: Observable<boolean>;
}

const linkMakers = /* @__PURE__ */ shared(
  'linkMakers',
  new WeakMap<Observable<PeerChannel>, () => Link>(),
);
const states = /* @__PURE__ */ shared(
  'linkStates',
  new WeakMap<PeerChannel, Observable<boolean>>(),
);

/** Channels for which `linkOf` knows the state of the connection. */
export function channelsWith(makeLink: () => Link): Observable<PeerChannel> {
  const channels = defer(() => {
    const { channel$, isConnected$ } = makeLink();
    return channel$.pipe(tap((each) => states.set(each, isConnected$)));
  });
  linkMakers.set(channels, makeLink);
  return channels;
}

/**
 * Behind an operator such as `defer` or `switchMap`, the state is known from the first channel on.
 * Until then, and for a channel without a relay, the link counts as connected.
 */
export function linkOf(channels: Observable<PeerChannel>): Link {
  const known = linkMakers.get(channels)?.();
  if (known !== undefined) return known;
  const state$ = new BehaviorSubject(of(true));
  return {
    channel$: channels.pipe(tap((each) => state$.next(states.get(each) ?? of(true)))),
    isConnected$: state$.pipe(switchAll()),
  };
}
