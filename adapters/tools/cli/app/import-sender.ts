/** Sends the parts of one import, and reports what triggers have done in it. */
import type {
  Edit,
  Edited,
  ImportProgress,
  TableSummary,
} from '../../../data/app/admin/internal.js';
import { adminCodes } from '../../../data/app/admin/internal.js';
import type { TriggerEffect } from '../../../data/app/internal.js';
import { describeEffects, sumOfEffects } from '../../../data/app/internal.js';
import type { TriggerMode } from '../../../data/app/index.js';
import type { AdminClient } from './admin-client.js';

export class ImportSender {
  /** Those of the lines that are done. */
  private readonly tables = new Set<string>();
  private progress: ImportProgress | undefined;
  private effects: readonly TriggerEffect[] = [];

  /** `triggers`: undefined only if the tables have none. */
  constructor(
    private readonly client: AdminClient,
    private readonly triggers: TriggerMode | undefined,
  ) {}

  /** Applies the first edits. Rejects as `AdminClient` does. */
  async send(edits: Edit<string>[]): Promise<Edited> {
    // The leader stops before a trigger changes a table that the import has filled. For new data,
    // the next part begins with that line, and names no table as filled.
    const { progress } = this;
    const isNew = this.triggers === 'all' && !edits.some(({ isTriggered }) => isTriggered);
    const edited = await this.client.ask({
      type: 'import',
      edits,
      triggers: this.triggers ?? 'all',
      progress: progress && isNew ? { ...progress, stored: [], equal: [] } : progress,
    });
    for (const { table } of edits.slice(0, edited.count)) this.tables.add(table);
    const next = edited.progress ?? progress;
    this.progress = next && {
      ...next,
      stored: [...new Set([...(progress?.stored ?? []), ...next.stored])],
      equal: [...new Set([...(progress?.equal ?? []), ...next.equal])],
    };
    this.effects = sumOfEffects([...this.effects, ...(edited.effects ?? [])]);
    const isStopped = edited.error?.code === adminCodes.doubling && edited.count > 0;
    return this.triggers === 'all' && isStopped ? { ...edited, error: undefined } : edited;
  }

  /** A sentence for each line. */
  report(tables: readonly TableSummary[]): string[] {
    const watched = tables.filter(({ name, triggers }) => triggers && this.tables.has(name));
    const listed = watched.map(({ name, triggers = [] }) => `${name} (${triggers.join(', ')})`);
    const lines = describeEffects(this.effects);
    if (this.triggers === 'none') {
      lines.push(...listed.map((each) => `The triggers of ${each} did not run`));
    }
    for (const table of this.progress?.changed.filter((each) => this.tables.has(each)) ?? []) {
      lines.push(
        `Warning: the file has ${table}, which triggers changed: check for doubled totals`,
      );
    }
    return lines.map((line) => `${line}.`);
  }
}
