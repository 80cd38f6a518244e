/**
 * What must hold. A node states facts about itself, and a run collects them. Two facts that
 * contradict each other are a violation, however much time lies between them. The numbers are
 * those of the simulator's invariants.
 */
import type { LogPosition, NodeId } from '../../../lib/index.js';

export type Fact =
  /** A node leads this term. `terms` are those of its entries after the index `base`. */
  | { type: 'elected'; id: NodeId; term: number; base: number; terms: readonly number[] }
  /** A log has this entry behind one of the term `after`, or a client was told so. */
  | { type: 'logged'; position: LogPosition; after: number; entry: string }
  /** A node in this term takes the entry for committed. */
  | { type: 'committed'; position: LogPosition; term: number }
  /** A state machine has this state, which lists all entries up to the index. */
  | { type: 'applied'; index: number; state: string }
  /** A node has answered a read, lost entries, or restored a snapshot. See `Scenario.reaches`. */
  | { type: 'answered' | 'truncated' | 'restored'; id: NodeId }
  /** A node has applied the configuration at this index. It serves `Scenario.reaches`, too. */
  | { type: 'reconfigured'; index: number }
  /** A process starts on another disk, so the messages to its predecessor are lost. */
  | { type: 'replaced'; id: NodeId }
  /** Such a process has ended with a ConfigError. It serves `Scenario.reaches`. */
  | { type: 'excluded'; id: NodeId }
  /** A violation that one node shows alone. */
  | { type: 'broken'; rule: string };

/** The rule that two facts break together, or null. */
export function contradiction(a: Fact, b: Fact): string | null {
  return inThisOrder(a, b) ?? inThisOrder(b, a);
}

function inThisOrder(a: Fact, b: Fact): string | null {
  if (a.type === 'broken') return a.rule;
  if (a.type === 'elected' && b.type === 'elected' && a.term === b.term && a.id < b.id) {
    return `(1) Election Safety: ${a.id} and ${b.id} lead term ${a.term}`;
  }
  if (a.type === 'logged' && b.type === 'logged') {
    const { index, term } = a.position;
    const isSamePosition = index === b.position.index && term === b.position.term;
    if (isSamePosition && (a.after !== b.after || a.entry !== b.entry)) {
      return `(2) Log Matching: two logs differ up to index ${index} of term ${term}`;
    }
  }
  if (a.type === 'elected' && b.type === 'committed' && a.term > b.term) {
    const { index, term } = b.position;
    // A snapshot has replaced the entries up to `base`. The facts `applied` check its content.
    if (index > a.base && a.terms[index - a.base - 1] !== term) {
      return `(3) Leader Completeness: ${a.id} leads term ${a.term} without entry ${index}`;
    }
  }
  if (a.type === 'applied' && b.type === 'applied' && a.index <= b.index) {
    if (!b.state.startsWith(a.state)) {
      return `(4) State Machine Safety: two nodes apply different entries up to index ${a.index}`;
    }
  }
  return null;
}
