import type { Observable } from 'rxjs';
import { defer, ignoreElements, lastValueFrom } from 'rxjs';
import type { NodeParts } from '../node-parts.js';
import type { Devices, OpenDevices } from '../options.js';

/**
 * Opens the store, subscribes to the result of `run`, and closes the store when that has ended.
 * With a synchronous store it subscribes synchronously.
 */
export async function withStore<S>(
  { options, scheduler, tracker, recent }: NodeParts,
  open: OpenDevices<S>,
  run: (devices: Devices<S>) => Observable<unknown>,
): Promise<void> {
  const { replay } = options.machine;
  const fail = (error: unknown): never => {
    tracker.fault ??= error instanceof Error ? error : new Error(String(error));
    throw error;
  };
  try {
    const opening = open();
    const devices = opening instanceof Promise ? await opening : opening;
    if (devices === null) return;
    const { store } = devices;
    try {
      replay.open(store.marks, scheduler);
      const end$ = defer(() => run(devices)).pipe(ignoreElements());
      await lastValueFrom(end$, { defaultValue: null }).catch(fail);
    } finally {
      tracker.phase$.next('ended');
      await replay.close();
      await store.close();
    }
  } catch (error) {
    fail(error);
  } finally {
    tracker.phase$.next('ended');
    recent.end();
    tracker.end(tracker.fault);
  }
}
