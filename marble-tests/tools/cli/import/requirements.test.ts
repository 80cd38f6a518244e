/** The refusal of a line from before a migration names each way to convert it. */
import { expect, it } from 'vitest';
import type { TableSummary } from '../../../../adapters/data/app/admin/reads.js';
import { requireShape } from '../../../../adapters/tools/cli/import/requirements.js';

const table: Partial<TableSummary> = {
  name: 'prices',
  lastMigration: 'round',
  earlierMigrations: ['toCents'],
};

it.each([{}, { migrated: 'toCents' }])('names the ways for the line %j', (line) => {
  expect(() => requireShape(table as TableSummary, line, undefined)).toThrow(
    /SOURCE is a backup or an archive, not an export.* old program.* deploy the migration/,
  );
});
