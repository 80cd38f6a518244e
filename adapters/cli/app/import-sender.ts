/** Sends the parts of one import, and reports what triggers have done in it. */
import type { Edit, Edited } from '../../app/admin/edits.js';
import { adminCodes } from '../../app/admin/errors.js';
import type { TableSummary } from '../../app/admin/reads.js';
import type { TriggerEffect } from '../../app/data/trigger-effects.js';
import { changedTables, describeEffects, sumOfEffects } from '../../app/data/trigger-effects.js';
import type { TriggerMode } from '../../app/model/migration.js';
import { AppError } from '../../app/wire/errors.js';
import type { AdminClient } from './admin-client.js';

export class ImportSender {
  private readonly filled = new Set<string>();
  private effects: readonly TriggerEffect[] = [];
  /** A node or its leader is older, and takes only plain edits. */
  private isPlain = false;

  constructor(
    private readonly client: AdminClient,
    private readonly triggers: TriggerMode,
  ) {}

  /** Applies the first edits. Rejects as `AdminClient` does. */
  async send(edits: Edit<string>[]): Promise<Edited> {
    const edited = await this.ask(edits);
    const skipped = new Set(edited.skipped);
    const stored = edits.slice(0, edited.count).filter((_, at) => !skipped.has(at));
    for (const { table } of stored) this.filled.add(table);
    this.effects = sumOfEffects([...this.effects, ...(edited.effects ?? [])]);
    return edited;
  }

  /** A sentence for each line. */
  report(tables: readonly TableSummary[]): string[] {
    const watched = tables.filter(({ name, triggers }) => triggers && this.filled.has(name));
    const listed = watched.map(({ name, triggers = [] }) => `${name} (${triggers.join(', ')})`);
    const lines = describeEffects(this.effects);
    if (this.triggers === 'none') {
      lines.push(...listed.map((each) => `The triggers of ${each} did not run`));
    }
    if (this.isPlain && listed.length > 0) {
      lines.push(
        `Warning: the triggers of ${listed.join(' and ')} ran under an older rxraft, which does ` +
          'not report them. If the file has their results, too, a total counts each record twice',
      );
    }
    const others = new Set(changedTables(this.effects).filter((each) => this.filled.has(each)));
    for (const table of this.filled.size > 1 ? others : []) {
      lines.push(`Both the file and triggers wrote to ${table}: check that it has nothing twice`);
    }
    return lines.map((line) => `${line}.`);
  }

  private async ask(edits: Edit<string>[]): Promise<Edited> {
    const { client, triggers } = this;
    if (this.isPlain) return client.ask({ type: 'edit', edits });
    try {
      return await client.ask({ type: 'import', edits, triggers, filled: [...this.filled] });
    } catch (error) {
      const isOlder = error instanceof AppError && error.code === adminCodes.oldLeader;
      if (!isOlder || triggers !== 'all') throw error;
      this.isPlain = true;
      return this.ask(edits);
    }
  }
}
