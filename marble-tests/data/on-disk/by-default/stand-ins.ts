/** What `setup.ts` puts in the place of records in memory. */
import { expect } from 'vitest';
import { runningTestScheduler } from '../../../../adapters/clock/diagram-end.js';
import { PagedRecords } from '../../../../adapters/data/store/disk/paged-records.js';
import { Pages } from '../../../../adapters/data/store/disk/pages.js';
import type { createStore, Fields, Store } from '../../../../adapters/data/store/internal.js';
import { MemoryFile } from '../../store/memory-file.js';

/** By the store, and by the disk of its node. */
const files = new WeakMap<object, MemoryFile>();

export function placeOnDisk(store: object, disk: object): void {
  const file = files.get(disk) ?? new MemoryFile();
  files.set(disk, file).set(store, file);
}

/** Whether the test lets virtual time pass without an `await`. */
function isSynchronous(): boolean {
  return !!runningTestScheduler() || /app\/live\.test/.test(expect.getState().testPath ?? '');
}

export function withFile(create: typeof createStore): typeof createStore {
  return (options) => {
    if (options.openFile !== undefined || isSynchronous()) return create(options);
    const store: Store = create({
      ...options,
      openFile: (isFresh) => (files.get(store) ?? new MemoryFile()).open(isFresh),
    });
    return store;
  };
}

/** Writes its pages after each turn that has set a record. */
export class CommittingRecords extends PagedRecords {
  private isDue = false;

  constructor(private readonly own = new Pages(new MemoryFile().connect(), console.error)) {
    super(own);
  }

  override set(fields: Fields): number {
    if (!this.isDue) void Promise.resolve().then(() => this.commit());
    this.isDue = true;
    return super.set(fields);
  }

  private commit(): Promise<void> {
    this.isDue = false;
    this.seal();
    return this.own.commit(null);
  }
}
