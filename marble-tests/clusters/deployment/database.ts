/** The file of records on a simulated disk, and what damage and a power loss leave of it. */
import { recordsFileName } from '../../../adapters/storage/disk/records-file.js';
import type { PageBatch } from '../../../adapters/storage/page-file.js';
import { StoreError } from '../../../adapters/storage/store.js';
import { headId } from '../../../adapters/data/store/disk/pages.js';
import type { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import type { Folder } from './disk.js';
import { File, flipBit } from './disk.js';

export const damages = ['flipped', 'stale', 'missing', 'unreadable'] as const;
export type Damage = (typeof damages)[number];

interface Page {
  readonly bytes: Uint8Array;
  /** What it had before its last write. */
  readonly old: Uint8Array | undefined;
  /** What a read gets instead, until the next write. */
  readonly damaged?: Uint8Array | null | StoreError;
}

/** Each batch is atomic. A power loss takes back any number of them, up to the last sync. */
export class Database extends File {
  wasDamaged = false;
  damagedReads = 0;
  pages = new Map<number, Page>();
  retired: readonly number[] = [];
  private unsynced: Pick<Database, 'pages' | 'retired'>[] = [];

  /** Without the head. */
  get usedIds(): number[] {
    return [...this.pages.keys()].filter((id) => id !== headId && !this.retired.includes(id));
  }

  read(id: number, isIntact: boolean): Uint8Array | null {
    const { bytes, damaged } = this.pages.get(id) ?? {};
    if (isIntact || damaged === undefined) return bytes?.slice() ?? null;
    this.damagedReads += 1;
    if (damaged instanceof StoreError) throw damaged;
    return damaged && new Uint8Array(damaged);
  }

  commit(batch: PageBatch): void {
    const { pages, retired } = this;
    this.unsynced.push({ pages: new Map(pages), retired });
    for (const [id, bytes] of batch.pages) pages.set(id, { bytes, old: pages.get(id)?.bytes });
    for (const id of batch.freed) pages.delete(id);
    this.retired = [...retired, ...batch.retired].filter((id) => !batch.freed.includes(id));
  }

  /** A stale page without an earlier content gets that of another page. */
  damage(id: number, damage: Damage, random: Random): void {
    const page = this.pages.get(id);
    if (page === undefined) return;
    const flipped = Buffer.from(page.bytes);
    flipBit(flipped, random.below(flipped.length), random.below(8));
    const other = page.old ?? this.pages.get(random.pick(this.usedIds) ?? id)?.bytes;
    const stale = other && Buffer.compare(other, page.bytes) !== 0 ? other : flipped;
    const unreadable = new StoreError('damaged', recordsFileName, 'a block is unreadable');
    const damaged = { flipped, stale, missing: null, unreadable }[damage];
    this.pages.set(id, { ...page, damaged });
    this.wasDamaged = true;
  }

  override sync(): void {
    this.unsynced = [];
  }

  override losePower(random: Random): void {
    Object.assign(this, random.oneOf<object>({}, ...this.unsynced));
    this.sync();
  }

  override copy(): Database {
    const { pages, retired, wasDamaged } = this;
    return Object.assign(new Database(), { pages: new Map(pages), retired, wasDamaged });
  }
}

export function databaseIn({ files }: Folder): Database | undefined {
  return files.get(recordsFileName) as Database | undefined;
}
