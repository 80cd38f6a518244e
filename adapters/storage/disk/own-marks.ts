/** The marks that show whose data a folder has: the id of its cluster, and its identity. */
import type { HardState, StorageAction } from '../../../lib/action.js';
import type { Recovered } from '../../../lib/config.js';
import { isCopy, markAsCopy, saveIdentity } from './copy-detection.js';
import { readMarks, writeMark } from './folder.js';

type Write = Pick<StorageAction, 'sequence' | 'hardState' | 'startedFrom'>;

export class OwnMarks {
  private hasIdentity = false;

  private constructor(
    private readonly folder: string,
    private readonly generation: number,
    private clusterIds: readonly number[],
    private isCopy: boolean,
  ) {}

  /** Writes nothing. */
  static async read(folder: string, generation: number): Promise<OwnMarks> {
    const clusterIds = (await readMarks(folder, 'clusterid')).flat();
    return new OwnMarks(folder, generation, clusterIds, await isCopy(folder));
  }

  /** An interrupted write can leave two ids, or an id without a term or a vote. */
  recovered({ currentTerm, votedFor }: HardState): Pick<Recovered, 'clusterId' | 'isCopy'> {
    const [clusterId, other] = currentTerm > 0 || votedFor !== null ? this.clusterIds : [];
    return {
      ...(clusterId !== undefined && other === undefined && { clusterId }),
      ...(this.isCopy && { isCopy: true }),
    };
  }

  /** Gives this run an identity of its own, unless the folder is a copy. */
  async identify(): Promise<void> {
    if (!this.isCopy && !this.hasIdentity) await this.saveIdentity('store');
  }

  async saveIdentity(by: 'replica' | 'store'): Promise<void> {
    await saveIdentity(this.folder, this.generation, by);
    this.hasIdentity = true;
    this.isCopy = false;
  }

  /** A backup of this run then has an older identity, also if it is restored in place. */
  async close(): Promise<void> {
    // If the disk fails, the present identity stays valid.
    if (this.hasIdentity && !this.isCopy) await this.saveIdentity('store').catch(() => undefined);
  }

  markAsCopy(): Promise<void> {
    this.isCopy = true;
    return markAsCopy(this.folder);
  }

  /** Calls `write` for the actions, and saves the marks that belong before and after it. */
  async around(actions: readonly Write[], write: () => Promise<void>): Promise<void> {
    // A tool such as `seedStore` makes one write, and its folder may then be copied to a machine.
    const isOfCore = ({ startedFrom, sequence }: Write): boolean => !!startedFrom || sequence > 1;
    if (!this.hasIdentity && actions.some(isOfCore)) await this.identify();
    const hardState = actions.filter((action) => action.hardState).at(-1)?.hardState;
    if (hardState) await this.saveClusterId(hardState.clusterId);
    await write();
    if (this.isCopy && hardState && !hardState.isCopy) await this.saveIdentity('store');
  }

  private async saveClusterId(clusterId: number | undefined): Promise<void> {
    if (this.clusterIds.length < 2 && this.clusterIds[0] === clusterId) return;
    const numbers = clusterId === undefined ? null : [clusterId];
    await writeMark(this.folder, 'clusterid', numbers);
    this.clusterIds = numbers ?? [];
  }
}
