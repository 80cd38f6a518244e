/**
 * Finds the streams of a `channelNetwork` behind operators such as `tap`. Requests on those streams
 * go around the operators. So the node stops using them at the first message that an operator
 * drops, delays or replaces: it may be there to cut the node off, or to encrypt commands.
 */
import type { MonoTypeOperatorFunction } from 'rxjs';
import { Observable, pipe, tap } from 'rxjs';
import type { ChannelStreams, NetworkWatcher, PeerStreams } from '../network/channel/streams.js';
import { networkWatcher } from '../network/channel/streams.js';
import type { Devices } from './options.js';

/** `mustKeep`: the node can't do without the streams, whatever the operators do. */
export function findStreams(
  network: Devices['network'],
  onStreams: (streams: PeerStreams | undefined) => void,
  mustKeep: boolean,
): Devices['network'] {
  return (action$) =>
    new Observable((subscriber) => {
      const found: ChannelStreams[] = [];
      let isTransparent = true;
      const onChanged = (): void => {
        if (mustKeep || !isTransparent) return;
        isTransparent = false;
        onStreams(undefined);
        for (const streams of found) streams.closeAll();
      };
      const [actions, inputs] = [new Passage(onChanged), new Passage(onChanged)];
      const watch: NetworkWatcher = (streams, inner) => {
        found.push(streams);
        return pipe(actions.exit(), inner, inputs.entry());
      };
      networkWatcher.run(watch, () =>
        action$.pipe(actions.entry(), network, inputs.exit()).subscribe(subscriber),
      );
      onStreams(found.length === 1 && isTransparent ? found[0] : undefined);
    });
}

/** Reports each value that enters, and does not reach the exit itself and at once. */
class Passage {
  private readonly underway = new Set<unknown>();

  constructor(private readonly onChanged: () => void) {}

  entry<T>(): MonoTypeOperatorFunction<T> {
    return (value$) =>
      new Observable((subscriber) =>
        value$.subscribe({
          next: (value) => {
            this.underway.add(value);
            subscriber.next(value);
            if (this.underway.delete(value)) this.onChanged();
          },
          error: (error: unknown) => subscriber.error(error),
          complete: () => subscriber.complete(),
        }),
      );
  }

  exit<T>(): MonoTypeOperatorFunction<T> {
    return tap((value) => this.underway.delete(value));
  }
}
