/** Sends the parts of one import, and reports what triggers have done in it. */
import type { Edit, Edited } from '../../app/admin/edits.js';
import { adminCodes } from '../../app/admin/errors.js';
import type { ImportProgress } from '../../app/admin/import-part.js';
import type { TableSummary } from '../../app/admin/reads.js';
import type { TriggerEffect } from '../../app/data/trigger-effects.js';
import { describeEffects, sumOfEffects } from '../../app/data/trigger-effects.js';
import type { TriggerMode } from '../../app/model/migration.js';
import { AppError } from '../../app/wire/errors.js';
import { errorMessage } from '../../errors.js';
import type { AdminClient } from './admin-client.js';

export const upgradeHint = '. For --missing, upgrade all nodes';

/** What a node of 0.4 answers to `skipsExisting`. */
const unknownOption = /^the request is invalid.*"skipsExisting"$/;

export class ImportSender {
  /** Those of the lines that are done. */
  private readonly tables = new Set<string>();
  private progress: ImportProgress | undefined;
  private effects: readonly TriggerEffect[] = [];
  /** A node or its leader is older, and takes only plain edits. */
  private isPlain = false;

  /** `triggers`: the default is like `all`, but stops before it may double a total. */
  constructor(
    private readonly client: AdminClient,
    private readonly triggers: TriggerMode | undefined,
  ) {}

  /** Applies the first edits. Rejects as `AdminClient` does. */
  async send(edits: Edit<string>[]): Promise<Edited> {
    const edited = await this.ask(edits).catch((error: unknown) => {
      const text = errorMessage(error);
      throw unknownOption.test(text)
        ? new AppError(adminCodes.oldLeader, text + upgradeHint)
        : error;
    });
    for (const { table } of edits.slice(0, edited.count)) this.tables.add(table);
    this.progress = edited.progress ?? this.progress;
    this.effects = sumOfEffects([...this.effects, ...(edited.effects ?? [])]);
    return this.triggers === 'all' ? this.goOn(edited) : edited;
  }

  /** A sentence for each line. */
  report(tables: readonly TableSummary[]): string[] {
    const watched = tables.filter(({ name, triggers }) => triggers && this.tables.has(name));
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
    for (const table of this.progress?.changed.filter((each) => this.tables.has(each)) ?? []) {
      lines.push(
        `Warning: the file has ${table}, which triggers changed: check for doubled totals`,
      );
    }
    return lines.map((line) => `${line}.`);
  }

  /**
   * A leader stops before a trigger changes a table that the import has filled. The next part
   * begins with that line, and names no table as filled. A leader of 0.6 then goes on, too.
   */
  private goOn(edited: Edited): Edited {
    this.progress &&= { ...this.progress, stored: [], equal: [] };
    const isStopped = edited.error?.code === adminCodes.doubling && edited.count > 0;
    return isStopped ? { ...edited, error: undefined } : edited;
  }

  private async ask(edits: Edit<string>[]): Promise<Edited> {
    const { client, triggers = 'all' } = this;
    if (this.isPlain) return client.ask({ type: 'edit', edits });
    try {
      return await client.ask({ type: 'import', edits, triggers, progress: this.progress });
    } catch (error) {
      const isOlder = error instanceof AppError && error.code === adminCodes.oldLeader;
      if (!isOlder || triggers !== 'all') throw error;
      this.isPlain = true;
      return this.ask(edits);
    }
  }
}
