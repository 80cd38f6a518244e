/** A store whose records are in a file. */
import type { Observable } from 'rxjs';
import { Subject } from 'rxjs';
import type { Pieces, StateFile } from '../../../node/replica/internal.js';
import { FileFault, logFormats, Pace } from '../../../node/replica/internal.js';
import type { OpenPageFile } from '../../../storage/internal.js';
import { Keyspace } from '../engine/keyspace.js';
import { isUpgradedPiece, readRecords } from '../engine/snapshot-pieces.js';
import type { StoreOptions, Trees } from '../store.js';
import { Store } from '../store.js';
import type { FileHead } from './file-head.js';
import { headPage, headPiece, readHead } from './file-head.js';
import { PagedRecords } from './paged-records.js';
import { headId, pageLimits, Pages } from './pages.js';
import { readAhead } from './read-ahead.js';

interface Content extends Trees {
  readonly pages: Pages;
  readonly trees: readonly PagedRecords[];
  /** Of a file that an earlier run has written. */
  readonly head: FileHead | undefined;
}

/** Sorted writes change no page twice, so larger commits would only take memory. */
const sortedCommitShare = 1 / 4;

/** Without `openFile`, the records are in memory. */
export function createStore(
  options: StoreOptions & { readonly openFile?: OpenPageFile | undefined },
): Store {
  return options.openFile ? new FileStore(options, options.openFile) : new Store(options);
}

export class FileStore extends Store implements StateFile {
  override readonly file: StateFile = this;
  private readonly failed$ = new Subject<unknown>();
  readonly fault$: Observable<unknown> = this.failed$.asObservable();
  private readonly firstFormat = this.format.active;
  private content: Content | null = null;
  /** Opening and closing run one after the other. */
  private replaced: Promise<unknown> = Promise.resolve();
  private isClosed = false;
  private writesInOrder = false;

  constructor(
    options: StoreOptions,
    private readonly openFile: OpenPageFile,
  ) {
    super(options);
  }

  get isChanged(): boolean {
    return this.content?.pages.isChanged ?? false;
  }

  get changedBytes(): number {
    return this.content?.pages.changedBytes ?? 0;
  }

  get isFull(): boolean {
    const share = this.writesInOrder ? sortedCommitShare : 1;
    return this.changedBytes >= share * pageLimits.commitBytes;
  }

  get isSlow(): boolean {
    return this.content?.pages.isSlow ?? false;
  }

  open(): Promise<readonly Uint8Array[] | string> {
    this.isClosed = false;
    return this.afterClosing(async () => {
      const file = await this.openFile(false);
      try {
        const page = file.read(headId);
        if (page === null) return 'is missing or incomplete';
        const [head, checkpoint = []] = (await readHead(page)) ?? [];
        if (head === undefined) return 'is of another version of rxraft';
        if ('derivation' in head !== (this.derivation !== undefined))
          return 'is of another program';
        this.content = contentOf(new Pages(file, this.onFault, head.nextId), head);
        return checkpoint;
      } finally {
        if (this.content === null) await file.close();
      }
    });
  }

  async clear(): Promise<void> {
    await this.beginFile();
    this.format.active = this.firstFormat;
    this.show();
  }

  override resume(): void {
    const { head } = this.opened;
    this.hide();
    this.restoring$.next();
    if (head !== undefined) {
      this.format.active = head.activeFormat;
      this.derivation?.resume?.(head.derivation);
    }
    this.show();
  }

  override checksums(): Iterable<number | null> {
    return this.loaded === null ? [null] : nullAtFault(super.checksums());
  }

  commit(checkpoint?: Iterable<Uint8Array>): Promise<void> {
    const { pages, trees } = this.opened;
    const first = headPiece({
      trees: trees.map((tree) => tree.seal()),
      nextId: pages.nextId,
      activeFormat: this.format.active,
      derivation: this.derivation && (this.derivation.save?.() ?? null),
    });
    if (checkpoint === undefined) return pages.commit(null);
    return pages.commit(async () => {
      const [pieces, pace] = [[first], new Pace()];
      for (const piece of checkpoint) {
        pieces.push(piece);
        if (pace.isDue) await pace.pause();
      }
      return headPage(pieces);
    });
  }

  async makeRoom(checkpoint?: Iterable<Uint8Array>): Promise<void> {
    // Code that goes on after the error of a command must not miss a fault.
    this.opened.pages.requireIntact();
    if (!this.isFull) return;
    const earlier = this.settled();
    void this.commit(checkpoint);
    await earlier;
  }

  settled(): Promise<void> {
    return this.opened.pages.settled();
  }

  readAhead(command: Uint8Array): Iterable<unknown> {
    return readAhead(command, this.opened, this.isLoading ? undefined : this.derivation);
  }

  work(): boolean {
    this.writesInOrder = this.derivation?.work?.(this.keys, this.derived) ?? false;
    return this.writesInOrder;
  }

  close(): Promise<void> {
    this.isClosed = true;
    return this.abandon();
  }

  abandon(): Promise<void> {
    this.hide();
    return this.afterClosing(() => Promise.resolve());
  }

  protected override async readSnapshot(pieces: Pieces): Promise<number> {
    const { keyspace } = await this.beginFile();
    let format = this.firstFormat;
    for await (const piece of pieces) {
      format = isUpgradedPiece(piece) ? logFormats.transactions : 0;
      await this.runSteps(readRecords(keyspace, piece));
    }
    return format;
  }

  /** A step may wait for the disk, so the time ends a slice. */
  protected override async runSteps(steps: Iterator<unknown>): Promise<void> {
    const pace = new Pace();
    this.writesInOrder = true;
    while (steps.next().done !== true) {
      if (this.isFull) await this.makeRoom();
      if (pace.isDue) await pace.pause();
    }
    this.writesInOrder = false;
  }

  protected override get opened(): Content {
    if (this.content === null) throw new FileFault();
    return this.content;
  }

  private readonly onFault = (error: unknown): void => {
    this.hide();
    this.failed$.next(error);
  };

  private beginFile(): Promise<Content> {
    this.derivation?.clear();
    return this.afterClosing(async () => {
      // Another process may have the folder by now.
      if (this.isClosed) throw new FileFault();
      return (this.content = contentOf(new Pages(await this.openFile(true), this.onFault)));
    });
  }

  private afterClosing<T>(next: () => Promise<T>): Promise<T> {
    const result = this.replaced.then(async () => {
      const { content } = this;
      this.content = null;
      await content?.pages.close();
      return next();
    });
    this.replaced = result.catch(() => undefined);
    return result;
  }
}

function contentOf(pages: Pages, head?: FileHead): Content {
  const treeAt = (place: number): PagedRecords => new PagedRecords(pages, head?.trees[place]);
  const trees = [treeAt(0), treeAt(1), treeAt(2)] as const;
  const [keys, timers, derived] = trees;
  return { pages, trees, keyspace: new Keyspace(keys, timers), derived, head };
}

/** The sum of a part of the state must not be compared. */
function* nullAtFault(checksums: Iterable<number | null>): Generator<number | null> {
  try {
    yield* checksums;
  } catch (error) {
    if (!(error instanceof FileFault)) throw error;
    yield null;
  }
}
