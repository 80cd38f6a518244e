/** Checks the lists of planted bugs. The tests in `mutants/` check that each bug is found. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { transform } from 'esbuild';
import { describe, expect, it } from 'vitest';
import { mutants } from './mutants/mutants.js';
import { removals } from './mutants/removals.js';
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

describe("the removals of the paper's rules", () => {
  it.each(removals)('$name: occurs once in lib/, and has valid syntax', async (removal) => {
    const text = planted(removal);
    expect(removal.file).toMatch(/^lib\//);
    expect(text).not.toBe(read(removal.file));
    await transform(text, { loader: 'ts' });
  });

  it('name every diagram, in its order', () => {
    const diagrams = readdirSync(join(root, 'marble-tests', 'paper'))
      .filter((name) => name.endsWith('.test.ts'))
      .sort()
      .flatMap((name) => {
        const file = `paper/${name}`;
        const tests = read(join('marble-tests', file))
          .split(/^ *(?:it|test)(?=[(.])/m)
          .slice(1);
        // The title is undefined for a test that is no diagram, or is a table.
        return tests.map((text) => ({
          file,
          title: /^\(\s*(['"])(.+)\1,\s*marbles\(/.exec(text)?.[2],
        }));
      });
    expect(removals.map(({ test }) => test)).toEqual(diagrams);
  });
});
