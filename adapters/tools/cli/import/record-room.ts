/** Refuses a row that can't fit a record, before its values fill the heap. */
import { maxValueBytes } from '../../../data/store/internal.js';
import { InputError } from '../shell/input.js';

/** Has room for the largest record with the longest key. */
const maxBytes = maxValueBytes + (128 << 10);

/** Counts the bytes that the record of one row needs at least. */
export class RecordRoom {
  private bytes = 0;

  clear(): void {
    this.bytes = 0;
  }

  take(bytes: number): void {
    this.bytes += bytes;
    if (this.bytes <= maxBytes) return;
    throw new InputError(`a record has at most ${maxValueBytes} bytes: split it, or see --ignore`);
  }
}
