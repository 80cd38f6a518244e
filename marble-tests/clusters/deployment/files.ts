/** Replaces `node:fs`: each process has a folder in memory, and asynchronous calls take time. */
import fs, { constants } from 'node:fs';
import { basename, dirname } from 'node:path';
import { archivePath, Volume } from './archive-volume.js';
import { asFile, asFolder, File, Folder, systemError } from './disk.js';
import type { System } from './system.js';

export interface FileCall {
  /** Of the node. */
  readonly id: string;
  readonly type: 'open' | 'read' | 'write' | 'sync' | 'rename' | 'remove' | 'other';
  readonly name: string;
}

/** The folder of the current process. */
export const folderPath = '/simulated';
/** One folder for all processes. */
export const sharedPath = '/simulated-shared';

/** Far above the real ones. */
const firstDescriptor = 1e6;

/** Reading the zeros of a whole segment would take most of the time of a run. */
const zeros = Buffer.alloc(4096);

/** Shortens the zeros with which the log allocates blocks. */
function withFewerZeros(bytes: Buffer): Buffer {
  const zerosAt = bytes.indexOf(zeros);
  return zerosAt < 0 ? bytes : bytes.subarray(0, zerosAt + zeros.length);
}

interface Descriptor {
  readonly entry: File | Folder;
  readonly path: string;
  readonly syncsWrites: boolean;
  position: number;
}

type Data = string | Uint8Array;
type Options = { encoding?: BufferEncoding; flag?: string; force?: true; recursive?: true };
type Call = (...values: unknown[]) => unknown;

const callTypes: Readonly<Record<string, FileCall['type']>> = {
  open: 'open',
  read: 'read',
  readFile: 'read',
  fsync: 'sync',
  fdatasync: 'sync',
  write: 'write',
  writeFile: 'write',
  ftruncate: 'write',
  rename: 'rename',
  rm: 'remove',
  unlink: 'remove',
};

export class Files {
  /** Called before each call takes effect. It may end the process, or throw to fail the call. */
  onCall: (call: FileCall) => void = () => undefined;
  /** Calls of these types wait in these folders. */
  readonly hanging = new Map<Folder, RegExp>();
  /** What the disks of these folders report. Default: 4 TB. */
  readonly freeBytes = new Map<Folder, number>();
  private readonly shared = new Folder();
  private readonly descriptors = new Map<number, Descriptor>();
  private nextDescriptor = firstDescriptor;
  maxCallMs: number;
  readonly volume: Volume;

  /** The synchronous functions of `node:fs`, without `Sync` in their names. */
  readonly calls = {
    exists: (path: string): boolean => this.find(path) !== undefined,
    access: (path: string): void => void this.entry(path),
    chmod: (path: string): void => void this.entry(path),
    realpath: (path: string): string => path,
    stat: (path: string | number): object => this.stat(this.entry(path)),
    lstat: (path: string): object => this.calls.stat(path),
    fstat: (fd: number): object => this.calls.stat(fd),
    statfs: (): object => {
      const free = this.freeBytes.get(this.system.current.folder);
      const bavail = free === undefined ? 1e9 : free / 4096;
      return { type: 0xef53, bsize: 4096, blocks: 1e9, bavail };
    },
    readdir: (path: string): string[] => asFolder(this.find(path)).names(),
    mkdir: (path: string, options?: Options): string | undefined => {
      if (options?.recursive && this.calls.exists(path)) return undefined;
      const first = options?.recursive && this.calls.mkdir(dirname(path), options);
      this.add(path, new Folder());
      return first ?? path;
    },
    link: (path: string, to: string): void => this.add(to, this.entry(path)),
    copyFile: (path: string, to: string): void => this.calls.writeFile(to, this.file(path).bytes),
    rename: (path: string, to: string): void => {
      const [entry, { files }] = [this.entry(path), this.parent(to)];
      this.calls.unlink(path);
      files.set(basename(to), entry);
    },
    unlink: (path: string): void => {
      if (!this.parent(path).files.delete(basename(path))) throw systemError('ENOENT');
    },
    rm: (path: string, options?: Options): void => {
      if (options?.force && !this.calls.exists(path)) return;
      if (!options?.recursive) this.file(path);
      this.calls.unlink(path);
    },
    utimes: (path: string | number, _: unknown, time: Date | number): void => {
      this.entry(path).mtimeMs = typeof time === 'number' ? time * 1000 : time.getTime();
    },
    readFile: (path: string | number, options?: Options | BufferEncoding): Data => {
      const encoding = typeof options === 'string' ? options : options?.encoding;
      const { bytes } = this.file(path);
      return encoding ? bytes.toString(encoding) : Buffer.from(bytes);
    },
    writeFile: (path: string | number, data: Data, options?: Options & { flush?: true }): void => {
      const fd = typeof path === 'number' ? path : this.open(path, options?.flag ?? 'w');
      this.calls.write(fd, Buffer.from(data));
      if (options?.flush) this.calls.fsync(fd);
      if (fd !== path) this.calls.close(fd);
    },
    open: (path: string, flags: string | number = 'r'): number => this.open(path, flags),
    close: (fd: number): void => void this.descriptors.delete(fd),
    fsync: (fd: number): void => this.entry(fd).sync(),
    fdatasync: (fd: number): void => this.entry(fd).sync(),
    ftruncate: (fd: number, size = 0): void => {
      const file = this.file(fd);
      file.truncate(Math.min(size, file.bytes.length + zeros.length));
    },
    read: (fd: number, target: Uint8Array, offset: number, length: number, at: number): number =>
      this.file(fd)
        .bytes.subarray(at, at + length)
        .copy(target, offset),
    write: (fd: number, data: Data, offset?: number, length?: number, at?: number): number => {
      if (typeof data === 'string')
        return this.calls.write(fd, Buffer.from(data), 0, undefined, offset);
      const descriptor = this.descriptor(fd);
      const bytes = Buffer.from(data.subarray(offset).subarray(0, length));
      const kept = descriptor.syncsWrites ? withFewerZeros(bytes) : bytes;
      this.file(fd).write(kept, at ?? descriptor.position);
      if (at === undefined) descriptor.position += bytes.length;
      return bytes.length;
    },
  };

  constructor(private readonly system: System) {
    this.maxCallMs = system.random.oneOf(0.5, 3, 10);
    this.volume = new Volume(system);
    const synchronous: Record<string, Call> = {};
    const promises: Record<string, Call> = {};
    for (const [name, simulated] of Object.entries(this.calls) as [keyof Files['calls'], Call][]) {
      // Other paths stay real, because Node loads modules with these functions.
      const real = fs[`${name}Sync`] as Call;
      synchronous[`${name}Sync`] = (...values) =>
        (isSimulated(values[0]) ? simulated : real)(...values);
      if (!(name in fs.promises)) continue;
      promises[name] = async (path, ...rest) => {
        if (!isSimulated(path) && name !== 'open') return real(path, ...rest);
        const result = await this.call(name, String(path), path, ...rest);
        return name === 'open' ? this.handle(result as number) : result;
      };
    }
    system.replace(fs, synchronous);
    system.replace(fs.promises, promises);
  }

  find(path: string): File | Folder | undefined {
    if (path === folderPath) return this.system.current.folder;
    if (path === sharedPath) return this.shared;
    if (path === archivePath) return this.volume.root;
    if (dirname(path) === '/proc/self/fd')
      return this.descriptors.get(Number(basename(path)))?.entry;
    const parent = path === dirname(path) ? undefined : this.find(dirname(path));
    return parent instanceof Folder ? parent.files.get(basename(path)) : undefined;
  }

  private descriptor(fd: number): Descriptor {
    const descriptor = this.descriptors.get(fd);
    if (descriptor === undefined) throw systemError('EBADF');
    return descriptor;
  }

  private entry(path: string | number): File | Folder {
    const entry = typeof path === 'number' ? this.descriptor(path).entry : this.find(path);
    if (entry === undefined) throw systemError('ENOENT');
    return entry;
  }

  private file(path: string | number): File {
    return asFile(this.entry(path));
  }

  private parent(path: string): Folder {
    return asFolder(this.find(dirname(path)));
  }

  private add(path: string, entry: File | Folder): void {
    if (this.calls.exists(path)) throw systemError('EEXIST');
    this.parent(path).files.set(basename(path), entry);
  }

  private stat(entry: File | Folder): object {
    const { mtimeMs } = entry;
    const isFile = entry instanceof File;
    return {
      ino: this.system.current.folder.inode,
      size: isFile ? entry.bytes.length : 0,
      mtimeMs,
      mtime: new Date(mtimeMs),
      birthtimeMs: 0,
      isFile: () => isFile,
      isDirectory: () => !isFile,
    };
  }

  private open(path: string, flags: string | number): number {
    const has = (bit: number, letter: RegExp): boolean =>
      typeof flags === 'number' ? (flags & bit) !== 0 : letter.test(flags);
    const isNew = has(constants.O_EXCL, /x/) || !this.calls.exists(path);
    if (has(constants.O_CREAT, /[aw]/) && isNew) this.add(path, new File());
    if (has(constants.O_TRUNC, /w/)) this.file(path).truncate(0);
    this.descriptors.set((this.nextDescriptor += 1), {
      entry: this.entry(path),
      path,
      syncsWrites: has(constants.O_DSYNC, /s/),
      position: has(constants.O_APPEND, /a/) ? this.file(path).bytes.length : 0,
    });
    return this.nextDescriptor;
  }

  /** A `FileHandle`. Its `close` waits for the calls that are under way. */
  private handle(fd: number): object {
    const { path, entry, syncsWrites } = this.descriptor(fd);
    let pending: Promise<unknown> = Promise.resolve();
    const method =
      (name: keyof Files['calls']) =>
      (...values: unknown[]) => {
        const result = this.call(name, path, fd, ...values);
        pending = Promise.allSettled([pending, result]).then(() => undefined);
        return result;
      };
    return {
      fd,
      sync: method('fsync'),
      datasync: method('fsync'),
      stat: method('stat'),
      truncate: method('ftruncate'),
      utimes: method('utimes'),
      chmod: method('chmod'),
      readFile: method('readFile'),
      writeFile: method('writeFile'),
      close: () => pending.then(() => this.call('close', path, fd)),
      read: async (...values: unknown[]) => ({ bytesRead: await method('read')(...values) }),
      write: async (...values: unknown[]) => {
        const bytesWritten = await method('write')(...values);
        // A power loss during this delay tears the write.
        if (syncsWrites) await this.system.delay(this.maxCallMs / 10).then(() => entry.sync());
        return { bytesWritten };
      },
    };
  }

  private async call(
    name: keyof Files['calls'],
    path: string,
    ...values: unknown[]
  ): Promise<unknown> {
    const { current, random } = this.system;
    const type = callTypes[name] ?? 'other';
    const isArchive = path.startsWith(archivePath);
    // The reads of a check take no time.
    if (isArchive && current === this.system.operator) return (this.calls[name] as Call)(...values);
    await this.system.delay(random.next() * this.maxCallMs);
    if (isArchive) await this.volume.admit(name);
    else while (this.hanging.get(current.folder)?.test(type)) await this.system.delay(50);
    this.onCall({ id: current.id, type, name: basename(path) });
    return current.isAlive ? (this.calls[name] as Call)(...values) : new Promise(() => undefined);
  }
}

function isSimulated(path: unknown): boolean {
  if (typeof path === 'number') return path >= firstDescriptor;
  return /^\/(simulated|proc\/self\/fd\/\d{7})/.test(String(path));
}
