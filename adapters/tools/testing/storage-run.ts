/** Drives a store in tests, from its opening to its close or crash. */
import { Subject } from 'rxjs';
import type { StorageAction } from '../../../lib/index.js';
import { recoveredOf } from '../../../lib/internal.js';
import type { Store } from '../../storage/index.js';
import { check, checkEqual } from './check.js';
import type { Bytes, StoreContent, Write } from './storage-model.js';
import { between, randomOf, recoveredContent, randomWrite, applyWrite } from './storage-model.js';

/** A backend, such as a folder, that is empty at first and keeps its data between stores. */
export interface StorageUnderTest {
  /** Opens a store for node 'a' of cluster 'acceptance'. Called again after the store is closed. */
  open(): Store<Bytes, Bytes> | Promise<Store<Bytes, Bytes>>;
  /** Deletes the backend. Called at the end of a test. */
  remove?(): void | Promise<void>;
}

/** An open store, and its acknowledgements. */
export class Run {
  readonly action$ = new Subject<StorageAction<Bytes, Bytes>>();
  readonly answers: number[] = [];
  ending: 'running' | 'completed' | 'failed' = 'running';
  error: unknown = null;
  sequence = 0;
  private readonly changed$ = new Subject<void>();
  private readonly subscription;

  constructor(readonly store: Store<Bytes, Bytes>) {
    this.subscription = this.action$.pipe(store.storage).subscribe({
      next: ({ type, sequence }) => {
        if (type !== 'persisted') return this.end('failed');
        this.answers.push(sequence);
        this.changed$.next();
      },
      error: (error: unknown) => {
        this.error = error;
        this.end('failed');
      },
      complete: () => this.end('completed'),
    });
  }

  get acknowledged(): number {
    return this.answers.at(-1) ?? 0;
  }

  persist(write: Write): void {
    this.sequence += 1;
    const rest = { hardState: null, entries: null, snapshot: null, ...write };
    this.action$.next({ type: 'persist', sequence: this.sequence, ...rest });
  }

  /** Waits until all writes are acknowledged, or the stream has ended. */
  async settled(): Promise<void> {
    await this.until(() => this.acknowledged === this.sequence);
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition() && this.ending === 'running') {
      await new Promise<void>((resolve) => this.changed$.subscribe({ next: resolve }));
    }
  }

  async close(): Promise<void> {
    await this.settled();
    this.action$.complete();
    await this.until(() => false);
    checkEqual(this.ending, 'completed', 'completes when its actions complete');
    await this.store.close();
  }

  async crash(): Promise<void> {
    this.subscription.unsubscribe();
    await this.store.close();
  }

  private end(ending: 'completed' | 'failed'): void {
    this.ending = ending;
    this.changed$.next();
  }
}

/**
 * Opens the store, writes at random, and closes or crashes it. The store must recover one of the
 * `possible` states. Returns the states that it may recover the next time.
 */
export async function randomRun(
  backend: StorageUnderTest,
  seed: number,
  possible: StoreContent[],
): Promise<StoreContent[]> {
  const random = randomOf(seed);
  const run = new Run(await backend.open());
  let content = recoveredContent(run.store.recovered);
  recoveredOf({ id: 'a', ...run.store.recovered });
  const found = JSON.stringify(content);
  const known = possible.some((each) => JSON.stringify(each) === found);
  check(known, `before seed ${seed}: ${found} was never the state of this store`);
  const contents = [content];
  for (let step = between(random, 0, 20); step > 0; step -= 1) {
    const write = randomWrite(random, content);
    content = applyWrite(content, write);
    contents.push(content);
    run.persist(write);
    if (random() < 0.3) await run.settled();
  }
  const crash = random() < 0.5;
  if (!crash) await run.settled();
  // All acknowledged writes, and any number of the others.
  const left = contents.slice(run.acknowledged);
  await (crash ? run.crash() : run.close());
  return left;
}
