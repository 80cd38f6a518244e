import { catchError, defer, finalize, ignoreElements, lastValueFrom } from 'rxjs';
import { isInDiagram } from '../../../clock/internal.js';
import { isPromise } from '../../../codec/internal.js';
import type { Extensions } from '../extensions.js';
import type { Checkpoint } from '../file/checkpoint.js';
import type { NodeParts } from '../node-parts.js';
import type { RunningNode } from '../node.js';
import type { Devices, OpenDevices } from '../options.js';

/**
 * Opens the store, runs the node that `build` returns, and closes the store when that has ended.
 * With a synchronous store it subscribes synchronously.
 */
export async function withStore<S>(
  { options, scheduler, tracker, recent }: NodeParts,
  { largeData }: Extensions,
  open: OpenDevices<S>,
  build: (devices: Devices<S>, checkpoint: Checkpoint | null) => RunningNode,
): Promise<void> {
  const { replay, file } = options.machine;
  const end = (): void => {
    tracker.phase$.next('ended');
    recent?.end();
    tracker.end(tracker.fault);
  };
  const fail = (error: unknown): never => {
    tracker.fault ??= error instanceof Error ? error : new Error(String(error));
    throw error;
  };
  try {
    const opening = open();
    const devices = isPromise(opening) ? await opening : opening;
    if (devices === null) return;
    const { store } = devices;
    // The last marks and the state file are written after the loop has ended.
    store.keepOpen?.();
    let node: RunningNode | undefined;
    try {
      const checkpoint =
        file && largeData ? await largeData.openStateFile(file, store, options) : null;
      replay.open(store.marks, scheduler);
      const end$ = defer(() => (node = build(devices, checkpoint)).run$).pipe(
        ignoreElements(),
        catchError(fail),
        // No promise settles in a diagram, so the steps below would follow its last frame.
        finalize(() => tracker.fault && isInDiagram() && end()),
      );
      await lastValueFrom(end$, { defaultValue: null });
    } finally {
      tracker.phase$.next('ended');
      if (options.archiver) await options.archiver.close();
      await replay.close();
      if (file) await Promise.resolve(node?.filed?.finish()).finally(() => file.close());
      await store.close();
    }
  } catch (error) {
    fail(error);
  } finally {
    end();
  }
}
