/**
 * Records what a program does to the files of a folder, and creates the folder as a power loss
 * would leave it: of what was not synced, any sectors can be missing.
 */
import fs, { constants } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { mkdir, open, writeFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { basename, join } from 'node:path';
import { vi } from 'vitest';
import type { Random } from '../../../adapters/tools/testing/storage-model.js';

type Event =
  | { readonly type: 'create'; readonly name: string; readonly file: number }
  | { readonly type: 'rename'; readonly name: string; readonly to: string }
  | { readonly type: 'remove'; readonly name: string }
  | { readonly type: 'write'; readonly file: number; readonly at: number; readonly bytes: Buffer }
  | { readonly type: 'resize'; readonly file: number; readonly size: number }
  /** These events survive a power loss from now on. */
  | { readonly type: 'durable'; readonly events: readonly Event[] }
  | { readonly type: 'acknowledged'; readonly sequence: number };

const sectorBytes = 512;

type Method<Result> = (this: FileHandle, ...args: unknown[]) => Promise<Result>;

/** The methods of all open files, to be replaced by a test. */
export interface FileMethods {
  write: Method<{ readonly bytesWritten: number }>;
  truncate: Method<void>;
  sync: Method<void>;
  datasync: Method<void>;
}

export async function fileMethods(): Promise<FileMethods> {
  const handle = await open('.');
  await handle.close();
  return Object.getPrototypeOf(handle) as FileMethods;
}

export class RecordedDisk {
  readonly events: Event[] = [];
  private readonly files = new WeakMap<FileHandle, number | null>();
  private readonly names = new Map<string, number>();

  /** Records while `body` runs. */
  async record(body: () => Promise<void>): Promise<void> {
    const methods = await fileMethods();
    const { promises } = fs;
    const real = { open: promises.open, rename: promises.rename, rm: promises.rm };
    const { write, truncate, sync, datasync } = methods;
    const events = this.events;
    const fileOf = (file: FileHandle) => this.files.get(file) ?? null;
    const changesOf = (file: number | null) =>
      events.filter((each) =>
        file === null
          ? each.type === 'create' || each.type === 'rename' || each.type === 'remove'
          : (each.type === 'write' || each.type === 'resize') && each.file === file,
      );
    const synced = (call: Method<void>): Method<void> =>
      async function () {
        const before = changesOf(fileOf(this));
        await call.call(this);
        events.push({ type: 'durable', events: before });
      };
    const directs = new WeakSet<FileHandle>();
    vi.spyOn(promises, 'open').mockImplementation(async (path, flags, mode) => {
      const file = await real.open(path, flags, mode);
      if ((await file.stat()).isDirectory()) this.files.set(file, null);
      else this.files.set(file, this.opened(basename(String(path)), flags));
      if (typeof flags === 'number' && flags & constants.O_DSYNC) directs.add(file);
      return file;
    });
    vi.spyOn(promises, 'rename').mockImplementation(async (from, to) => {
      const [name, other] = [basename(String(from)), basename(String(to))];
      events.push({ type: 'rename', name, to: other });
      this.names.set(other, this.names.get(name) ?? 0);
      await real.rename(from, to);
    });
    vi.spyOn(promises, 'rm').mockImplementation(async (path, options) => {
      events.push({ type: 'remove', name: basename(String(path)) });
      this.names.delete(basename(String(path)));
      await real.rm(path, options);
    });
    vi.spyOn(methods, 'write').mockImplementation(async function (this: FileHandle, ...args) {
      const [data, , , at] = args as [Uint8Array, number, number, number];
      const file = fileOf(this) ?? 0;
      const event: Event = { type: 'write', file, at, bytes: Buffer.from(data) };
      events.push(event);
      const result = await write.apply(this, args);
      if (directs.has(this)) events.push({ type: 'durable', events: [event] });
      return result;
    });
    vi.spyOn(methods, 'truncate').mockImplementation(async function (this: FileHandle, size) {
      events.push({ type: 'resize', file: fileOf(this) ?? 0, size: Number(size) });
      await truncate.call(this, size);
    });
    vi.spyOn(methods, 'sync').mockImplementation(synced(sync));
    vi.spyOn(methods, 'datasync').mockImplementation(synced(datasync));
    syncBuiltinESMExports();
    try {
      await body();
    } finally {
      vi.restoreAllMocks();
      syncBuiltinESMExports();
    }
  }

  private opened(name: string, flags: string | number | undefined): number {
    const known = this.names.get(name);
    if (known !== undefined) {
      const isEmptied = typeof flags === 'number' && flags & constants.O_TRUNC;
      if (isEmptied) this.events.push({ type: 'resize', file: known, size: 0 });
      return known;
    }
    const file = this.events.length + 1;
    this.names.set(name, file);
    this.events.push({ type: 'create', name, file });
    return file;
  }

  /** The last acknowledged write before this event. */
  acknowledgedBefore(end: number): number {
    const answers = this.events.slice(0, end).filter((each) => each.type === 'acknowledged');
    return answers.at(-1)?.sequence ?? 0;
  }

  /**
   * Creates the folder as it is after a power loss before event `end`. Of what was not durable, a
   * part is kept: `kept` from 0 to 1.
   */
  async lose(folder: string, end: number, kept: number, chance: Random): Promise<void> {
    const events = this.events.slice(0, end);
    const durable = new Set(events.flatMap((each) => (each.type === 'durable' ? each.events : [])));
    const isKept = (event: Event) => durable.has(event) || chance() < kept;
    const names = new Map<string, number>();
    const contents = new Map<number, Buffer>();
    // Names are created in the order of the journal. Any deletion can be undone.
    let isJournalKept = true;
    for (const event of events) {
      if (event.type === 'create') {
        isJournalKept &&= isKept(event);
        if (isJournalKept) names.set(event.name, event.file);
      } else if (event.type === 'rename') {
        isJournalKept &&= isKept(event);
        const file = names.get(event.name);
        if (!isJournalKept || file === undefined) continue;
        names.delete(event.name);
        names.set(event.to, file);
      } else if (event.type === 'remove') {
        if (isKept(event)) names.delete(event.name);
      } else if (event.type === 'write' || event.type === 'resize') {
        const before = contents.get(event.file) ?? Buffer.alloc(0);
        contents.set(
          event.file,
          changed(before, event, () => isKept(event)),
        );
      }
    }
    await mkdir(folder);
    for (const [name, file] of names) {
      await writeFile(join(folder, name), contents.get(file) ?? '');
    }
  }
}

function changed(
  before: Buffer,
  event: Extract<Event, { type: 'write' | 'resize' }>,
  isKept: () => boolean,
): Buffer {
  if (event.type === 'resize') {
    if (!isKept()) return before;
    return Buffer.concat([before.subarray(0, event.size)], event.size);
  }
  const { at, bytes } = event;
  const after = Buffer.concat([before], Math.max(before.length, at + bytes.length));
  for (let begin = at; begin < at + bytes.length;) {
    const end = Math.min(at + bytes.length, (Math.floor(begin / sectorBytes) + 1) * sectorBytes);
    if (isKept()) after.set(bytes.subarray(begin - at, end - at), begin);
    begin = end;
  }
  return after;
}
