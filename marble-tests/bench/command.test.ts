import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { command, partsNamed, roundsOf } from '../../bench/command.js';

describe('the parts', () => {
  it('are all by default, otherwise those that are named', () => {
    expect(partsNamed([]).map((part) => part.name)).toContain('core');
    expect(partsNamed(['operator', 'core']).map((part) => part.name)).toEqual(['core', 'operator']);
  });

  it('with an unknown name are refused', () => {
    expect(() => partsNamed(['cores'])).toThrow(/unknown part cores: the parts are core, /);
  });
});

describe('the number of rounds', () => {
  it('is a whole number of at least 1', () => {
    expect(roundsOf('12')).toBe(12);
    for (const text of ['0', '-1', '1.5', 'many', '1e3', '']) {
      expect(() => roundsOf(text), text).toThrow(/a whole number of at least 1/);
    }
  });
});

it('accepts the parts and flags of each command in docs/reference/benchmarks.md', () => {
  const page = readFileSync(new URL('../../docs/reference/benchmarks.md', import.meta.url), 'utf8');
  const lines = [...page.matchAll(/npm run bench -- (?!--help)([^`\n]+)/g)];
  expect(lines.length).toBeGreaterThan(8);
  for (const [, line = ''] of lines) {
    const { operands, unknown } = command().parseOptions(line.split(' '));
    expect(unknown, line).toEqual([]);
    expect(partsNamed(operands), line).toHaveLength(operands.length);
  }
});
