import { describe, expect, it } from 'vitest';
import { chart } from '../../bench/chart.js';
import type { Row } from '../../bench/row.js';

const row = (name: string, ratio?: number): Row => ({
  part: 'core',
  case: name,
  unit: 'ns',
  value: 1,
  ...(ratio !== undefined && { ratio, baseline: { name: 'noraft', value: ratio } }),
});

const count = (text: string, part: string): number => text.split(part).length - 1;

describe('a chart', () => {
  it('has a bar for each row with a ratio', () => {
    const svg = chart([row('a', 2), row('b'), row('c', 0.5)], 'a machine');
    expect(count(svg, '<rect ')).toBe(2);
    expect(svg).toContain('a / noraft');
    expect(svg).not.toContain('>b<');
  });

  it('has bars to the right of 1 for faster, and to the left for slower', () => {
    const svg = chart([row('a', 4), row('b', 0.25)], 'a machine');
    const one = /class="one" x1="([\d.]+)"/.exec(svg)?.[1];
    const [fast, slow] = [...svg.matchAll(/<rect class="\w+" x="([\d.]+)".* width="([\d.]+)"/g)];
    expect(fast?.[1]).toBe(one);
    expect(Number(slow?.[1]) + Number(slow?.[2])).toBeCloseTo(Number(one), 0);
    expect(Number(fast?.[2])).toBeCloseTo(Number(slow?.[2]), 0);
  });

  it('has another color for slower than for faster', () => {
    const svg = chart([row('a', 2), row('b', 0.5)], 'a machine');
    const classes = [...svg.matchAll(/<rect class="(\w+)"/g)].map((each) => each[1]);
    expect(classes).toEqual(['faster', 'slower']);
  });

  it('supports dark backgrounds, and names the machine', () => {
    const svg = chart([], 'a <machine> & more');
    expect(svg).toContain('prefers-color-scheme: dark');
    expect(svg).toContain('a &lt;machine> &amp; more');
  });
});
