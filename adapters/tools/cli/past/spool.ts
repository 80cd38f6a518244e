/** Keeps lines in temporary files, to give them back in the order of their groups. */
import { createReadStream } from 'node:fs';
import { appendFile, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { errorMessage } from '../../../errors.js';
import { InputError } from '../shell/input.js';

/** Of all groups together. */
const maxBufferedLength = 256 << 10;

export class Spool {
  private readonly buffers: string[];
  private length = 0;

  constructor(
    private readonly folder: string,
    groups: number,
  ) {
    this.buffers = new Array<string>(groups).fill('');
  }

  add(group: number, line: string): void {
    this.buffers[group] = (this.buffers[group] ?? '') + line;
    this.length += line.length;
  }

  async makeRoom(): Promise<void> {
    if (this.length > maxBufferedLength) await this.flush();
  }

  async *read(signal: AbortSignal): AsyncGenerator<string> {
    await this.flush();
    for (const group of this.buffers.keys()) {
      const options = { encoding: 'utf8', signal } as const;
      yield* createReadStream(this.pathOf(group), options) as AsyncIterable<string>;
    }
  }

  private async flush(): Promise<void> {
    for (const [group, text] of this.buffers.entries()) {
      await appendFile(this.pathOf(group), text).catch(failed);
    }
    this.buffers.fill('');
    this.length = 0;
  }

  private pathOf(group: number): string {
    return join(this.folder, String(group));
  }
}

/** Only the owner can open the folder, which is removed when `use` has settled. */
export async function withSpool<T>(groups: number, use: (spool: Spool) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), 'rxraft-past-')).catch(failed);
  try {
    return await use(new Spool(folder, groups));
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

function failed(cause: unknown): never {
  const text = `the lines can't be kept in ${tmpdir()} (${errorMessage(cause)})`;
  throw new InputError(`${text}: set TMPDIR to a folder with room for them`, { cause });
}
