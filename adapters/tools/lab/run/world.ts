/** What the parts of a run share. */
import type { VirtualTime } from '../../testing/simulation/node-time.js';
import type { Checks } from './checks.js';
import type { LabNode } from './node.js';
import type { Sentence } from './sentences.js';

export interface World {
  readonly time: VirtualTime;
  readonly nodes: ReadonlyMap<string, LabNode>;
  readonly checks: Checks;
  /** Adds an event. `node` is null if it concerns the whole cluster. */
  readonly tell: (node: LabNode | null, sentence: Sentence) => void;
}
