/** What the log of this node has, also before it is committed or applied. */
import type {
  LogEntries,
  LogIndex,
  LogPosition,
  Recovered,
  StorageAction,
} from '../../../../lib/index.js';
import {
  comparePositions,
  lastPosition,
  origin,
  positionedEntries,
} from '../../../../lib/index.js';
import { mayHaveAddresses, unpackBatch } from '../requests/command-log.js';
import type { Note } from '../state/notes.js';
import { historyNote } from '../state/notes.js';
import type { Batch } from '../operators/unloading.js';
import { isPlaceholder } from '../operators/unloading.js';
import { isIncarnationNote } from './incarnations.js';
import { endOf } from './start-store.js';

export class OwnLog {
  last: LogPosition = origin;
  /** The identity that was committed when the store was opened, or null. */
  storedHistory: string | null = null;
  /**
   * By the name of the note. A truncation lowers none: the older disks of an id have lost their
   * vote in a committed entry before.
   */
  readonly incarnations = new Map<string, LogIndex>();
  private issued = 0;
  private persisted = 0;

  get isDurable(): boolean {
    return this.persisted >= this.issued;
  }

  /** `notes`: of its snapshot. */
  onOpened(recovered: Recovered<Batch>, notes: ReadonlyMap<string, string>): void {
    this.last = endOf(recovered);
    this.storedHistory = notes.get(historyNote) ?? null;
    this.onSnapshot(notes);
    for (const { index, note, value } of notesIn(recovered.entries)) {
      this.onNote({ note, value });
      const isCommitted = index <= (recovered.commitIndex ?? 0);
      if (note === historyNote && isCommitted) this.storedHistory ??= value;
    }
  }

  onSnapshot(notes: ReadonlyMap<string, string>): void {
    for (const [note, value] of notes) this.onNote({ note, value });
  }

  onPersist({ sequence, entries, snapshot }: StorageAction<Batch>): void {
    this.issued = sequence;
    if (entries !== null) this.last = lastPosition(entries);
    else if (snapshot !== null && comparePositions(snapshot.position, this.last) > 0) {
      this.last = snapshot.position;
    }
    for (const note of notesIn(entries)) this.onNote(note);
  }

  onPersisted(sequence: number): void {
    this.persisted = sequence;
  }

  private onNote({ note, value }: Note): void {
    const { incarnations } = this;
    if (!isIncarnationNote(note)) return;
    if (value === null) incarnations.delete(note);
    else if (Number(value) > (incarnations.get(note) ?? 0)) incarnations.set(note, Number(value));
  }
}

function mayHaveNotes(batch: Batch | undefined): batch is Uint8Array {
  return !isPlaceholder(batch) && mayHaveAddresses(batch);
}

export function notesIn(
  entries: LogEntries<Batch> | null,
): (Note & { readonly index: LogIndex })[] {
  if (entries?.commands?.some(mayHaveNotes) !== true) return [];
  const notes = [];
  for (const { entry, position } of positionedEntries(entries)) {
    if (entry.type !== 'command' || !mayHaveNotes(entry.command)) continue;
    try {
      for (const item of unpackBatch(entry.command)) {
        if ('note' in item) notes.push({ ...item, index: position.index });
      }
    } catch {
      // An unreadable batch ends the node only if it is committed.
    }
  }
  return notes;
}
