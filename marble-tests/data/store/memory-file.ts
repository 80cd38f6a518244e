import type { OpenPageFile, PageFile } from '../../../adapters/storage/page-file.js';

/** A file of pages in memory. Tests may change its `pages`. A write takes effect at once. */
export class MemoryFile {
  pages = new Map<number, Uint8Array>();
  retired = new Set<number>();
  reads = 0;
  readBytes = 0;
  writtenBytes = 0;

  readonly open: OpenPageFile = async (isFresh) => {
    if (isFresh) [this.pages, this.retired] = [new Map<number, Uint8Array>(), new Set()];
    return this.connect();
  };

  connect(): PageFile {
    return {
      retired: [...this.retired],
      read: (id) => {
        const page = this.pages.get(id)?.slice() ?? null;
        this.reads += 1;
        this.readBytes += page?.length ?? 0;
        return page;
      },
      write: async ({ pages, retired, freed }) => {
        for (const [id, page] of pages) this.pages.set(id, page.slice());
        for (const page of pages.values()) this.writtenBytes += page.length;
        for (const id of retired) this.retired.add(id);
        for (const id of freed) for (const each of [this.pages, this.retired]) each.delete(id);
      },
      close: async () => undefined,
    };
  }
}
