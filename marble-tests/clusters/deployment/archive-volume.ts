/** The volume with the archive. All nodes share it, and its faults hit one node at a time. */
import { File, Folder, systemError } from './disk.js';
import type { System } from './system.js';

export const archivePath = '/simulated-archive';

export const volumeFaults = ['slow', 'hanging', 'full', 'unreachable'] as const;

export interface ArchivedFile {
  readonly path: string;
  readonly name: string;
  readonly folder: Folder;
}

export class Volume {
  root = new Folder();
  /** By the id of the node. */
  readonly faults = new Map<string, (typeof volumeFaults)[number]>();

  constructor(private readonly system: System) {}

  /** Delays or fails a call of the current process. */
  async admit(call: string): Promise<void> {
    const { system, faults } = this;
    const { id } = system.current;
    if (faults.get(id) === 'slow') await system.delay(system.random.below(400));
    while (faults.get(id) === 'hanging') await system.delay(50);
    if (faults.get(id) === 'unreachable') throw systemError('EIO');
    if (faults.get(id) === 'full' && call === 'write') throw systemError('ENOSPC');
  }

  losePower(id: string): void {
    for (const { files } of this.histories) files.get(id)?.losePower(this.system.random);
  }

  remove(id: string): void {
    for (const { files } of this.histories) files.delete(id);
  }

  /** The complete files whose paths match, in ascending order. */
  files(pattern = /^/): ArchivedFile[] {
    return filesIn(this.root, archivePath).filter(
      ({ path }) => pattern.test(path) && !path.endsWith('.part'),
    );
  }

  private get histories(): Folder[] {
    return [...this.root.files.values()] as Folder[];
  }
}

function filesIn(folder: Folder, parent: string): ArchivedFile[] {
  return folder.names().flatMap((name) => {
    const entry = folder.files.get(name) as File | Folder;
    const path = `${parent}/${name}`;
    return entry instanceof File ? { path, name, folder } : filesIn(entry, path);
  });
}
