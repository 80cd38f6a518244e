/** Draws the ratios as bars on a logarithmic scale, in an SVG for light and dark backgrounds. */
import { formatNumber } from './number.js';
import type { Row } from './row.js';

const width = 900;
const left = 380;
const right = 60;
const lineHeight = 22;
const top = 56;

const style = `
    text { font: 13px system-ui, sans-serif; fill: #24292f; }
    .quiet { fill: #57606a; font-size: 12px; }
    .faster { fill: #1a7f5a; } .slower { fill: #c4622d; }
    .one { stroke: #8c959f; }
    @media (prefers-color-scheme: dark) {
      text { fill: #e6edf3; } .quiet { fill: #9198a1; }
      .faster { fill: #3fb68b; } .slower { fill: #e08a5b; }
    }`;

/** A bar for each row that has a ratio. */
export function chart(rows: readonly Row[], machine: string): string {
  const bars = rows.filter((row) => row.ratio !== undefined);
  const ratios = bars.map(({ ratio = 1 }) => ratio);
  const least = Math.min(0.5, ...ratios);
  const most = Math.max(2, ...ratios);
  const x = (value: number): number => {
    const share = Math.log(value / least) / Math.log(most / least);
    return round(left + share * (width - left - right));
  };
  const height = top + bars.length * lineHeight + 40;
  const one = x(1);
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" role="img"`,
    `    aria-label="Speed relative to the baseline">`,
    `  <style>${style}\n  </style>`,
    `  <text x="12" y="24">Speed relative to the baseline</text>`,
    `  <text class="quiet" x="12" y="42">${escaped(machine)}</text>`,
    `  <line class="one" x1="${one}" x2="${one}" y1="${top - 6}" y2="${height - 34}"/>`,
    ...bars.flatMap((row, at) => bar(row, top + at * lineHeight, x)),
    `  <text class="quiet" x="${one}" y="${height - 16}" text-anchor="middle">equal</text>`,
    '</svg>',
    '',
  ].join('\n');
}

function bar(row: Row, y: number, x: (value: number) => number): string[] {
  const { ratio = 1 } = row;
  const [from, to] = ratio < 1 ? [x(ratio), x(1)] : [x(1), x(ratio)];
  const name = ratio < 1 ? 'slower' : 'faster';
  const label = `${row.case}${row.baseline === undefined ? '' : ` / ${row.baseline.name}`}`;
  const barWidth = round(Math.max(1, to - from));
  return [
    `  <text x="${left - 12}" y="${y + 13}" text-anchor="end">${escaped(label)}</text>`,
    `  <rect class="${name}" x="${from}" y="${y + 2}" width="${barWidth}" height="14" rx="2"/>`,
    `  <text class="quiet" x="${to + 6}" y="${y + 13}">${formatNumber(ratio)}</text>`,
  ];
}

const round = (value: number): number => Math.round(value * 10) / 10;

function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;');
}
