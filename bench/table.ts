/** Formats the results as a table for a terminal. */
import { formatNumber } from './number.js';
import type { Row, Unit } from './row.js';

const unitNames: Record<Unit, string> = { ns: 'ns', µs: 'µs', ms: 'ms', MB: 'MB', perSecond: '/s' };

const titles = ['case', 'measured', 'baseline', 'ratio'];

/** Returns lines with aligned columns. */
export function table(rows: readonly Row[]): string[] {
  const lines = [titles, ...rows.map(cells)];
  const widths = titles.map((_, column) =>
    Math.max(...lines.map((line) => line[column]?.length ?? 0)),
  );
  const aligned = lines.map((line) =>
    line
      .map((cell, column) => {
        const width = widths[column] ?? 0;
        return column === 1 || column === 3 ? cell.padStart(width) : cell.padEnd(width);
      })
      .join('  ')
      .trimEnd(),
  );
  return aligned.flatMap((line, at) => (at === 0 ? [line] : [line, ...details(rows[at - 1])]));
}

function cells(row: Row): string[] {
  const unit = unitNames[row.unit];
  return [
    row.case,
    `${formatNumber(row.value)} ${unit}`,
    row.baseline === undefined
      ? ''
      : `${row.baseline.name} ${formatNumber(row.baseline.value)} ${unit}`,
    row.ratio === undefined ? '' : formatNumber(row.ratio),
  ];
}

function details(row: Row | undefined): string[] {
  const more = Object.entries(row?.more ?? {});
  if (more.length === 0) return [];
  return [`    ${more.map(([name, value]) => `${name} ${formatNumber(value)}`).join(' · ')}`];
}
