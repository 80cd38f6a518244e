/** The transfer of a snapshot over a channel (§7). */
import type { Observable } from 'rxjs';
import { catchError, concat, defer, ignoreElements, timer } from 'rxjs';
import { packSnapshot } from '../../codec/entries.js';
import { errorMessage } from '../../errors.js';
import type { InstallSnapshot, NetworkEvent } from '../network.js';
import type { Content } from './frames.js';
import type { ChannelSettings } from './options.js';
import type { ChannelSender } from './outgoing.js';
import { PartWriter } from './parts.js';

/** When to ask whether a peer is running, in milliseconds: its channel may not be open yet. */
const asksMs = [0, 100, 300, 700, 1500];

/** The delay after a failed transfer, so that the leader does not repeat it at once. */
const retryDelayMs = 2000;

/**
 * One transfer. The snapshot is only posted after the peer has answered, because a frozen tab would
 * keep it in memory. Completes when the peer has received it, or, after a delay, if that failed.
 * It never errors: each later leader would fail at the same snapshot.
 */
export function transferSnapshot<C, S>(
  { to, term, snapshot }: InstallSnapshot<C, S>,
  sender: ChannelSender,
  settings: ChannelSettings<C, S>,
  report: (event: NetworkEvent) => void,
  onUnsendable?: (error: unknown) => void,
): Observable<never> {
  const { handshakeTimeoutMs, id, scheduler, stallTimeoutMs } = settings;
  const post = (contentOf: (ask: number) => Content): Observable<never> =>
    sender.isRemote(to)
      ? new PartWriter(to, sender, settings).transfer('snapshot', [contentOf(sender.nextAsk())])
      : sender.ask(to, contentOf, stallTimeoutMs, [0]);
  return defer(() => {
    let bytes: Uint8Array;
    try {
      bytes = packSnapshot(snapshot, settings.snapshots);
      if (bytes.length > settings.maxSnapshotBytes) throw new Error('too large');
    } catch (error) {
      onUnsendable?.(error);
      throw error;
    }
    if (to === id) throw new Error('the receiver is this node');
    return concat(
      sender.ask(to, (ask) => ({ type: 'ask', ask }), handshakeTimeoutMs, asksMs),
      defer(() => post((ask) => ({ type: 'snapshot', term, bytes, ask }))),
    );
  }).pipe(
    catchError((error: unknown) => {
      report({ type: 'transferFailed', to, cause: errorMessage(error) });
      return timer(retryDelayMs, scheduler);
    }),
    ignoreElements(),
  );
}
