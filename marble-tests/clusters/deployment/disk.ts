/** Files and folders in memory, and what a power loss leaves of them. */
import type { Random } from '../../../adapters/tools/testing/simulation/faults.js';

export const systemError = (code: string): Error => Object.assign(new Error(code), { code });

const sectorBytes = 512;

export class File {
  mtimeMs = Date.now();
  private buffer: Buffer;
  private size: number;
  private durableSize: number;
  /** The durable content of each sector that was written since the last sync, by its position. */
  private readonly dirty = new Map<number, Buffer>();

  constructor(bytes: Uint8Array = new Uint8Array()) {
    this.buffer = Buffer.from(bytes);
    this.size = this.durableSize = bytes.length;
  }

  /** Valid until the next write. */
  get bytes(): Buffer {
    return this.buffer.subarray(0, this.size);
  }

  get isSynced(): boolean {
    return this.dirty.size === 0;
  }

  write(bytes: Uint8Array, at: number): void {
    const end = at + bytes.length;
    if (end + sectorBytes > this.buffer.length) {
      this.buffer = Buffer.concat([this.buffer], 2 * end + sectorBytes);
    }
    for (let sector = at - (at % sectorBytes); sector < end; sector += sectorBytes) {
      if (this.dirty.has(sector)) continue;
      this.dirty.set(sector, Buffer.from(this.buffer.subarray(sector, sector + sectorBytes)));
    }
    this.buffer.set(bytes, at);
    this.size = Math.max(this.size, end);
    this.mtimeMs = Date.now();
  }

  truncate(size: number): void {
    this.write(Buffer.alloc(Math.abs(size - this.size)), Math.min(size, this.size));
    this.size = size;
  }

  sync(): void {
    this.dirty.clear();
    this.durableSize = this.size;
  }

  /** A sector that was not synced is old or new. Bytes that replace zeros can end anywhere. */
  losePower(random: Random): void {
    for (const [at, old] of this.dirty) {
      const sector = this.buffer.subarray(at, at + sectorBytes);
      const [before, after] = [endOfData(old), endOfData(sector)];
      const isAppend = before < after && old.compare(sector, 0, before, 0, before) === 0;
      if (isAppend && random.chance(0.6)) sector.fill(0, random.between(before, after));
      else if (random.chance(0.6)) sector.set(old);
    }
    this.size = random.oneOf(this.durableSize, this.size);
    this.buffer.fill(0, this.size);
    this.sync();
  }

  copy(): File {
    return Object.assign(new File(this.bytes), { mtimeMs: this.mtimeMs });
  }
}

/** The position after the last byte that is not zero. */
export function endOfData(bytes: Uint8Array): number {
  let end = bytes.length;
  while (bytes[end - 1] === 0) end -= 1;
  return end;
}

export function flipBit(bytes: Buffer, at: number, bit = 0): void {
  bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << bit), at);
}

export class Folder {
  mtimeMs = Date.now();
  private durable: ReadonlyMap<string, File | Folder>;

  /** `inode`: of all its files. */
  constructor(
    public files = new Map<string, File | Folder>(),
    public inode = 1,
  ) {
    this.durable = new Map(files);
  }

  get(name: string): File {
    return asFile(this.files.get(name));
  }

  /** In ascending order. */
  names(pattern = /^/): string[] {
    return [...this.files.keys()].filter((name) => pattern.test(name)).sort();
  }

  sync(): void {
    this.durable = new Map(this.files);
  }

  losePower(random: Random): void {
    if (random.chance(0.2)) this.sync();
    this.files = new Map(this.durable);
    for (const each of this.files.values()) each.losePower(random);
  }

  /** A snapshot of the file system. */
  copy(): Folder {
    const files = [...this.files].map(([name, each]) => [name, each.copy()] as const);
    return new Folder(new Map(files), this.inode);
  }
}

export function asFile(entry: File | Folder | undefined): File {
  if (entry instanceof File) return entry;
  throw systemError(entry === undefined ? 'ENOENT' : 'EISDIR');
}

export function asFolder(entry: File | Folder | undefined): Folder {
  if (entry instanceof Folder) return entry;
  throw systemError(entry === undefined ? 'ENOENT' : 'ENOTDIR');
}
