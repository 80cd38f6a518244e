/** The text that `rehearse --app` prints. */
import { maxSlowRecords } from '../../../data/app/admin/internal.js';
import type { MigrationReport, RecordOutcome, Sample } from '../../../data/app/admin/internal.js';
import { describeCounts, describeEffects } from '../../../data/app/internal.js';
import { stripControlChars } from '../../../codec/internal.js';
import { pathOf, recordCount } from '../app/text.js';

const maxShownLength = 300;
/** Of two long records, this much is shown before their first difference. */
const contextLength = 60;

export function formatMigration(report: MigrationReport): string {
  const { table, name, counts, samples } = report;
  const failed = `${counts.failed.toLocaleString('en-US')} ${counts.failed ? 'FAILED' : 'failed'}`;
  const lines = [`${name} of ${table}: ${describeCounts(counts)}, ${failed}`];
  lines.push(...describeEffects(report.effects).map((text) => `  ${text}`));
  if (report.isSecret) lines.push('  no samples: the table is secret');
  for (const outcome of Object.keys(samples) as RecordOutcome[]) {
    for (const sample of samples[outcome]) {
      lines.push(`  ${outcome} ${pathOf({ table, key: sample.key })}`, ...detailsOf(sample));
    }
  }
  return `${lines.join('\n')}\n`;
}

/** The reasons not to deploy this migration. */
export function objectionsTo(report: MigrationReport, mayDelete: readonly string[]): string[] {
  const { table, name, total, counts, isCutShort } = report;
  const share = (count: number): string =>
    `${count.toLocaleString('en-US')} of ${recordCount(total)} of ${table}`;
  const objections: string[] = [];
  if (counts.failed > 0) {
    objections.push(`${name} would FAIL at ${share(counts.failed)}. Correct it, or those records.`);
  }
  if (isCutShort) {
    objections.push(`After ${maxSlowRecords} slow records, the rest of ${table} was not tried.`);
  }
  if (counts.deleted > 0 && !mayDelete.includes(table)) {
    objections.push(
      `${name} would DELETE ${share(counts.deleted)}. ` +
        `If you intend that, add --may-delete ${table}.`,
    );
  }
  const { deletedBefore } = report;
  if (counts.deleted > Math.max(report.mayDelete - deletedBefore, 0)) {
    const earlier = deletedBefore > 0 ? ` after ${recordCount(deletedBefore)} in this data` : '';
    objections.push(
      `${name} would STOP: it deletes ${recordCount(counts.deleted)}${earlier}, and its ` +
        `mayDelete allows ${report.mayDelete.toLocaleString('en-US')}. ` +
        'Correct it, or raise mayDelete.',
    );
  }
  for (const [kind, other, count] of report.effects) {
    if (kind !== 'deleted' || mayDelete.includes(other)) continue;
    objections.push(
      `The triggers of ${name} would DELETE ${recordCount(count)} of ${other}. ` +
        `If you intend that, add ${other} to --may-delete.`,
    );
  }
  return objections;
}

function detailsOf({ before, after, error }: Sample): string[] {
  const start = after === undefined ? 0 : startOfExcerpts(before, after);
  return Object.entries({ before, after, error }).flatMap(([label, text]) =>
    text === undefined ? [] : `    ${label.padEnd(8)}${excerptOf(text, start)}`,
  );
}

function startOfExcerpts(before: string, after: string): number {
  if (Math.max(before.length, after.length) <= maxShownLength) return 0;
  let same = 0;
  while (same < before.length && before[same] === after[same]) same += 1;
  return Math.max(same - contextLength, 0);
}

function excerptOf(text: string, start: number): string {
  const end = start + maxShownLength;
  const shown = stripControlChars(text.slice(start, end));
  return `${start > 0 ? '…' : ''}${shown}${end < text.length ? '…' : ''}`;
}
