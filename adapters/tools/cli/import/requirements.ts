/** Refuses the lines of an import that would repeat or misread the past. */
import type { TableSummary } from '../../../data/app/admin/internal.js';
import type { TriggerMode } from '../../../data/app/index.js';
import { InputError } from '../shell/input.js';
import type { ExportedRecord } from './export-lines.js';

/** For each table, the last migration that the operator vouches for. */
export type Migrated = ReadonlyMap<string, string>;

/** Throws an InputError if the table has triggers, and the operator has not said what they do. */
export function requireTriggerMode(
  { name, triggers }: TableSummary,
  mode: TriggerMode | undefined,
): void {
  if (triggers === undefined || mode !== undefined) return;
  throw new InputError(
    `${name} has triggers (${triggers.join(', ')}), which could repeat a payment or double a ` +
      'total. Add --triggers writes for lost records, --triggers none for a copy that includes ' +
      'their results, or --triggers all for new data',
  );
}

/** Throws an InputError unless the line has passed exactly the migrations of its table. */
export function requireShape(
  { name, lastMigration: last, earlierMigrations = [] }: TableSummary,
  { migrated, deletedAt }: Pick<ExportedRecord, 'migrated' | 'deletedAt'>,
  vouched: Migrated | undefined,
): void {
  const passed = migrated ?? vouched?.get(name);
  if (passed === last) return;
  const at = deletedAt === undefined ? '' : ` --at ${deletedAt - 1}`;
  const rehearse = `rxraft rehearse --app FILE --from SOURCE${at} --export ${name}`;
  const convert =
    `convert the records with ${rehearse}. SOURCE is a backup or an archive, not an export. ` +
    'If you have only the export, import it into a new cluster that runs the old program, ' +
    'deploy the migration there, and export the table again';
  if (passed === undefined) {
    throw new InputError(
      `it does not say that it has passed the migration ${last} of ${name}. If the file is older ` +
        `than that migration, ${convert}. If it has the new shape, add --migrated ${name}=${last}`,
    );
  }
  if (earlierMigrations.includes(passed)) {
    throw new InputError(`it is from before the migration ${last} of ${name}: ${convert}`);
  }
  throw new InputError(
    `it has passed the migration ${passed.slice(0, 64)} of ${name}, which ` +
      (last === undefined ? 'the app lacks' : `is not the app's last one, ${last}`) +
      ': deploy the program that has it. If the shape is the same, change or remove "migrated"',
  );
}
