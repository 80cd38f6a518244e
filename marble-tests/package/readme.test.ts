/**
 * Compiles the TypeScript of documents as a user would. `browser/tabs.test.ts` runs that of the
 * README, and `quick-start.test.ts` its commands and its JavaScript.
 */
import { expect, it } from 'vitest';
import { Snippets } from '../snippets.js';

it.each(['README.md', 'docs/ROOMS.md', 'docs/SECURITY.md', 'docs/TESTING.md'])(
  'the programs of %s compile',
  (file) => {
    const page = new Snippets(file, 'readme');
    const errors = page.compileErrors();
    page.remove();
    expect(page.programs).not.toEqual([]);
    expect(errors).toEqual([]);
  },
);
