/** A snapshot that can't be sent leaves a node behind at each try, so that must not be silent. */
import type { NodeId } from '../../lib/position.js';
import { errorMessage } from '../errors.js';

interface Sender {
  readonly id: NodeId;
  readonly onEvent?: unknown;
}

const warned = new WeakSet<Sender>();

/** Runs `prepare`. If it throws, this also warns once for each network, unless `onEvent` is set. */
export function prepareOrWarn<T>(sender: Sender, prepare: () => T): T {
  try {
    return prepare();
  } catch (error) {
    if (!warned.has(sender) && sender.onEvent === undefined) {
      console.warn(
        `rxraft: ${sender.id} can't send its snapshot (${errorMessage(error)}), so a node ` +
          'stays behind. See the options snapshots and maxSnapshotBytes of its network',
      );
    }
    warned.add(sender);
    throw error;
  }
}
