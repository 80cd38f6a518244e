/**
 * Keeps the pages that running snapshots read. Ids only grow, so a view needs at most those below
 * the next id at its start.
 */
interface View {
  readonly endId: number;
  /** A generator that was never started can't release its view. */
  reader: WeakRef<object> | null;
  /** The pages that the records no longer use, and no newer view. */
  readonly retired: number[];
}

export class Views {
  /** The newest is last. */
  private readonly views: View[] = [];

  /** `unused`: retired pages that no view reads. */
  constructor(readonly unused: number[]) {}

  /** Returns the function that releases the view. */
  add(reader: object, endId: number): () => void {
    const view: View = { endId, reader: new WeakRef(reader), retired: [] };
    this.views.push(view);
    return () => {
      view.reader = null;
      this.dropReleased();
    };
  }

  needs(id: number): boolean {
    return id < (this.views.at(-1)?.endId ?? 0);
  }

  /** For a page that a view `needs`. */
  retire(id: number): void {
    this.views.at(-1)?.retired.push(id);
  }

  dropReleased(): void {
    const { views, unused } = this;
    for (const [place, { reader, retired }] of [...views.entries()].reverse()) {
      if (reader?.deref() !== undefined) continue;
      views.splice(place, 1);
      const older = views[place - 1];
      for (const id of retired) (older && id < older.endId ? older.retired : unused).push(id);
    }
  }
}
