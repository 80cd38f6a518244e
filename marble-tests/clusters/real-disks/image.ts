/** An ext4 file system in an image file, which can fill up and lose power. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, statfsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { until } from '../processes/cluster.js';

export class Image {
  /** Where it is mounted. */
  readonly path: string;

  private constructor(private readonly home: string) {
    this.path = join(home, 'disk');
  }

  static async create(): Promise<Image> {
    const root = process.env['RXRAFT_IMAGES'];
    if (!root)
      throw new Error(
        'this test mounts images: start it with marble-tests/clusters/real-disks/run',
      );
    const image = new Image(mkdtempSync(join(root, 'node-')));
    await image.shell('truncate -s 500M image; mkfs.ext4 -q -b 4096 -m 0 image; mkdir disk');
    await image.mount();
    return image;
  }

  /** Kill the node first. A copy of the image has only what the file system has written out. */
  async losePower(): Promise<void> {
    const device = basename((await this.shell('findmnt -n -o SOURCE --mountpoint disk')).trim());
    const read = (name: string): string => readFileSync(`/sys/block/${device}/${name}`, 'utf8');
    // A copy during a write of the kernel could show a state that the disk never had.
    await until('a copy without a write', async () => {
      const before = read('stat');
      await this.shell('cp --sparse=always image copy');
      return !/[1-9]/.test(read('inflight')) && read('stat') === before;
    });
    await this.shell('umount disk; mv copy image');
    await this.mount();
  }

  /** Takes all space except about these bytes. */
  async fill(freeBytes: number): Promise<void> {
    const { bavail, bsize } = statfsSync(this.path);
    await this.shell(`fallocate -l ${bavail * bsize - freeBytes} disk/filler`).catch(
      (error: unknown) => {
        // The node has written meanwhile. The filler keeps what it has got.
        if (!String(error).includes('No space left')) throw error;
      },
    );
  }

  async free(): Promise<void> {
    await this.shell('rm -f disk/filler');
  }

  private async mount(): Promise<void> {
    await this.shell('mount -o loop,noinit_itable image disk');
  }

  private async shell(line: string): Promise<string> {
    const options = { cwd: this.home, env: { ...process.env, LC_ALL: 'C' } };
    return (await promisify(execFile)('sh', ['-ec', line], options)).stdout;
  }
}
