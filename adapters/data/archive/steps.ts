/** The items of a log entry, with their revisions and times. A moment lies between two of them. */
import type { LogItem } from '../../node/replica/internal.js';
import { unpackBatch } from '../../node/replica/internal.js';
import { encodeTransaction, isTransaction, revisionAt, timeOf } from '../store/internal.js';
import type { Entry } from './source.js';

export interface Step {
  readonly item: LogItem;
  readonly offset: number;
  readonly revision: number;
  readonly isWrite: boolean;
  /** By the clock of the leader. Null: it is no write, or an older leader has logged no time. */
  readonly time: number | null;
}

/** An empty transaction only dates the writes before it. */
const emptyBytes = encodeTransaction({ checks: [], operations: [] }).length;

/** A plain put or delete has the time of the next transaction in its entry. */
export function stepsOf({ position, entry }: Entry): Step[] {
  const items = entry.type === 'command' ? unpackBatch(entry.command) : [];
  const steps: Step[] = [];
  let time: number | null = null;
  for (let offset = items.length - 1; offset >= 0; offset -= 1) {
    const item = items[offset] as LogItem;
    let isWrite = 'command' in item;
    if ('command' in item && isTransaction(item.command)) {
      time = validTime(timeOf(item.command));
      isWrite = item.command.length > emptyBytes;
    }
    const revision = revisionAt(position.index, offset);
    steps.push({ item, offset, revision, isWrite, time: isWrite ? time : null });
  }
  return steps.reverse();
}

function validTime(time: number): number | null {
  return time >= 1 && time < 1e15 ? Math.floor(time) : null;
}
