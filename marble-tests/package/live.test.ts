/** Compiles the files of docs/guides/many-users.md, and runs its tests. */
import { afterAll, describe, expect, it } from 'vitest';
import { errorsOf, Snippets } from '../snippets.js';

const guide = new Snippets('docs/guides/many-users.md', 'live');
const files = guide.programs.map((text) =>
  guide.write(text, /^\/\/ (\S+)\.ts/.exec(text)?.[1] ?? ''),
);

afterAll(() => guide.remove());

it('compiles', () => {
  expect(errorsOf(files)).toEqual([]);
});

describe('its own tests', async () => {
  for (const file of files) await import(/* @vite-ignore */ file);
});
