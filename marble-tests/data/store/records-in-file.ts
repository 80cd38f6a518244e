import { afterEach, beforeEach } from 'vitest';
import type { PageFile } from '../../../adapters/storage/page-file.js';
import { PagedRecords } from '../../../adapters/data/store/disk/paged-records.js';
import { pageLimits, Pages } from '../../../adapters/data/store/disk/pages.js';

/** Makes the tests of a file or a `describe` read most pages from the file. */
export function withSmallCache() {
  const usual = { ...pageLimits };
  beforeEach(() => void Object.assign(pageLimits, { cacheBytes: 64 << 10, commitBytes: 64 << 10 }));
  afterEach(() => void Object.assign(pageLimits, usual));
}

export function recordsIn(file: PageFile, earlier?: { pages: Pages; records: PagedRecords }) {
  const faults: unknown[] = [];
  const pages = new Pages(file, (error) => faults.push(error), earlier?.pages.nextId);
  const records = new PagedRecords(pages, earlier?.records.seal());
  const commit = () => {
    records.seal();
    return pages.commit(null);
  };
  return { pages, records, faults, commit };
}
