/** Replaces `node:fs/promises`: each node has one folder in memory, and each call takes time. */
import fs, { constants } from 'node:fs';
import { basename } from 'node:path';
import type { System } from './system.js';

/** The buffers never change in place. */
interface File {
  bytes: Buffer;
  durable: Buffer;
}

export interface FileCall {
  /** Of the node. */
  readonly id: string;
  readonly type: 'open' | 'read' | 'write' | 'sync' | 'rename' | 'remove' | 'other';
  readonly name: string;
}

export const folderPath = '/simulated';

/** Reading the zeros of a whole segment would take most of the time of a run. */
const maxPreallocatedBytes = 4096;

/** Shortens the zeros with which the log allocates blocks. */
function withFewerZeros(bytes: Uint8Array): Uint8Array {
  const zerosAt = Buffer.from(bytes).indexOf(Buffer.alloc(maxPreallocatedBytes));
  return zerosAt < 0 ? bytes : bytes.subarray(0, zerosAt + maxPreallocatedBytes);
}

export const systemError = (code: string): Error => Object.assign(new Error(code), { code });

export class Folder {
  private durable: ReadonlyMap<string, File>;

  /** `inode`: of all its files. */
  constructor(
    public files = new Map<string, File>(),
    public inode = 1,
  ) {
    this.durable = new Map(files);
  }

  get(name: string): File {
    const file = this.files.get(name);
    if (file === undefined) throw systemError('ENOENT');
    return file;
  }

  sync(): void {
    this.durable = new Map(this.files);
  }

  /** Loses all that was not synced. `storage/disk/power-loss.test.ts` also loses parts of it. */
  losePower(): void {
    this.files = new Map(this.durable);
    for (const file of this.files.values()) file.bytes = file.durable;
  }

  /** A snapshot of the file system. */
  copy(): Folder {
    return new Folder(
      new Map([...this.files].map(([name, file]) => [name, { ...file }])),
      this.inode,
    );
  }
}

export class Files {
  /** Called before each call takes effect. It may end the process, or throw to fail the call. */
  onCall: (call: FileCall) => void = () => undefined;
  private readonly maxCallMs: number;

  constructor(
    private readonly system: System,
    private readonly folderOf: (id: string) => Folder,
  ) {
    this.maxCallMs = system.random.oneOf(0.5, 3, 10);
    system.replace(fs.promises, {
      mkdir: (path: string) => this.call('other', path, () => undefined),
      readdir: (path: string) => this.call('other', path, ({ files }) => [...files.keys()]),
      stat: (path: string) => this.call('other', path, ({ inode }) => ({ ino: inode })),
      readFile: (path: string) => this.call('read', path, (folder, name) => folder.get(name).bytes),
      rm: (path: string) => this.call('remove', path, ({ files }, name) => files.delete(name)),
      rename: (path: string, to: string) =>
        this.call('rename', path, (folder, name) => {
          folder.files.set(basename(to), folder.get(name)).delete(name);
        }),
      open: (path: string, flags: string | number = 'r') =>
        this.call('open', path, (folder) => this.open(folder, path, flags)),
    });
  }

  /** Adds an empty file to the folder of the current process. */
  create(path: string): void {
    const bytes = Buffer.alloc(0);
    this.folderOf(this.system.current.id).files.set(basename(path), { bytes, durable: bytes });
  }

  private open(folder: Folder, path: string, flags: string | number): object {
    const call = <T>(type: FileCall['type'], effect: () => T) => this.call(type, path, effect);
    const close = () => call('other', () => undefined);
    if (path === folderPath) return { close, sync: () => call('sync', () => folder.sync()) };
    const has = (flag: number): boolean => typeof flags === 'number' && (flags & flag) !== 0;
    const creates = has(constants.O_CREAT) || /[aw]/.test(String(flags));
    if (creates && !folder.files.has(basename(path))) this.create(path);
    const file = folder.get(basename(path));
    const resize = (size: number) => (file.bytes = Buffer.concat([file.bytes], size));
    const sync = () => call('sync', () => (file.durable = file.bytes));
    if (has(constants.O_TRUNC)) resize(0);
    return {
      ...{ close, sync, datasync: sync },
      stat: () => call('other', () => ({ size: file.bytes.length })),
      truncate: (size: number) => call('write', () => resize(Math.min(size, maxPreallocatedBytes))),
      read: (target: Uint8Array, offset: number, length: number, at: number) =>
        call('read', () => ({
          bytesRead: file.bytes.subarray(at, at + length).copy(target, offset),
        })),
      write: (source: Uint8Array, offset: number, length: number, at: number) =>
        call('write', () => {
          const written = source.subarray(offset, offset + length);
          const kept = has(constants.O_DSYNC) ? withFewerZeros(written) : written;
          const bytes = resize(Math.max(file.bytes.length, at + kept.length));
          bytes.set(kept, at);
          if (has(constants.O_DSYNC)) file.durable = bytes;
          return { bytesWritten: length };
        }),
    };
  }

  private async call<T>(
    type: FileCall['type'],
    path: string,
    effect: (folder: Folder, name: string) => T,
  ): Promise<T> {
    const { current, random } = this.system;
    const name = basename(path);
    await this.system.delay(random.next() * this.maxCallMs);
    this.onCall({ id: current.id, type, name });
    return current.isAlive ? effect(this.folderOf(current.id), name) : new Promise(() => undefined);
  }
}
