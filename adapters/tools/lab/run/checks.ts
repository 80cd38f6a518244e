/** What must never happen, in words for users. `simulate` checks all invariants of Raft. */
import type { LogCell } from '../../../node/views/internal.js';
import { commandOf } from './plan.js';

interface Confirmed {
  readonly index: number;
  readonly term: number;
  readonly key: string;
  readonly value: string;
}

interface Applied {
  readonly node: string;
  readonly cell: LogCell;
}

const copiesDiffer = 'The copies differ for good';

/** Whether a violation is one of State Machine Safety. */
export const isDisagreement = (violation: string): boolean => violation.startsWith(copiesDiffer);

export class Checks {
  private readonly leaders = new Map<number, string>();
  private readonly applied = new Map<number, Applied>();
  /** Indexes where the nodes have applied different entries. */
  private readonly differing = new Set<number>();
  private readonly confirmed: Confirmed[] = [];

  constructor(private readonly fail: (node: string, text: string) => void) {}

  /** The index that a read of the key must see, if it begins now. */
  confirmedIndex(key: string): number {
    return this.confirmed.filter((entry) => entry.key === key).at(-1)?.index ?? 0;
  }

  /** Election Safety, and Leader Completeness for all that clients were told (Figure 3). */
  onLeader(id: string, term: number, termAt: (index: number) => number | null): void {
    const other = this.leaders.get(term);
    this.leaders.set(term, id);
    if (other !== undefined && other !== id) {
      this.fail(id, `Two leaders in term ${term}: ${other} and ${id}.`);
    }
    const lost = this.confirmed.find(
      (entry) => ![0, entry.term].includes(termAt(entry.index) ?? -1),
    );
    if (lost === undefined) return;
    this.fail(
      id,
      `${commandOf(lost)} is lost: a client was told that it is written, ` +
        `but ${id} leads without it.`,
    );
  }

  /** State Machine Safety (Figure 3). */
  onApply(node: string, index: number, cell: LogCell): void {
    const known = this.applied.get(index);
    if (known === undefined) this.applied.set(index, { node, cell });
    else if (!isSame(known.cell, cell) && !this.differing.has(index)) {
      this.differing.add(index);
      // Report only the first of consecutive entries.
      if (this.differing.has(index - 1)) return;
      const [one, other] = [known.cell, cell].map(nameOf);
      this.fail(
        node,
        `${copiesDiffer}: entry ${index} is ${one} on ${known.node}, and ${other} on ${node}.`,
      );
    }
  }

  wasApplied(cell: LogCell, index: number): boolean {
    const known = this.applied.get(index);
    return known !== undefined && isSame(known.cell, cell);
  }

  onConfirmed(write: Confirmed): void {
    this.confirmed.push(write);
    this.confirmed.sort((a, b) => a.index - b.index);
  }

  /** Linearizable reads (§8). */
  onRead(id: string, answer: string, index: number, least: number): void {
    const newer = this.confirmed.find((entry) => entry.index === least);
    if (index >= least || newer === undefined) return;
    this.fail(
      id,
      `${id} answers ${answer}, but a client was told before that ${commandOf(newer)} is written.`,
    );
  }
}

function isSame(a: LogCell, b: LogCell): boolean {
  return a.term === b.term && a.text === b.text;
}

function nameOf({ kind, text, term }: LogCell): string {
  if (kind === 'term') return `the start of term ${term}`;
  const names = { digest: 'the command ', config: 'the members ', command: '' };
  return `${names[kind]}${text} (term ${term})`;
}
