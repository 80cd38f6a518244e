/** Checks the list of planted bugs. `mutants/mutants.test.ts` checks that each is found. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { transform } from 'esbuild';
import { describe, expect, it } from 'vitest';
import { mutants } from './mutants/mutants.js';
import { planted, root } from './mutants/workshop.js';

const read = (file: string): string => readFileSync(join(root, file), 'utf8');

describe('the planted bugs', () => {
  it('have unique names', () => {
    expect(new Set(mutants.map(({ name }) => name)).size).toBe(mutants.length);
  });

  it.each(mutants)('$name: occurs once in the source, and has valid syntax', async (mutant) => {
    const text = planted(mutant);
    expect(text).not.toBe(read(mutant.file));
    await transform(text, { loader: 'ts' });
  });

  it('are rejected if their text is missing or occurs twice', () => {
    const mutant = { name: 'this', file: 'lib/quorum.ts', after: '' };
    expect(() => planted({ ...mutant, before: 'no such text' })).toThrow('this: "before" occurs 0');
    expect(() => planted({ ...mutant, before: 'majorityValue' })).toThrow('times in lib/quorum.ts');
  });

  it('cover all defects of the reference', () => {
    const failures = mutants.flatMap(({ failure }) => failure.split(', '));
    const defects = Array.from({ length: 21 }, (_, at) => `S${at + 1}`);
    expect(defects.filter((defect) => !failures.includes(defect))).toEqual([]);
  });

  it('name existing tests, and say why the simulator does not find the bug', () => {
    for (const { name, test, because } of mutants) {
      expect(because === undefined, name).toBe(test === undefined);
      if (test === undefined) continue;
      const text = read(join('marble-tests', test.file));
      expect(text.replaceAll('\\', ''), name).toContain(test.title);
    }
  });
});
