/**
 * Compiles the TypeScript of documents as a user would, and runs the diagram and the loop of the
 * README. `quick-start.test.ts` runs its commands and its replicas.
 */
import { spawn } from 'node:child_process';
import { afterAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { Snippets } from '../snippets.js';

it.each([
  'README.md',
  'docs/guides/rooms.md',
  'docs/reference/security.md',
  'docs/guides/testing.md',
])('the programs of %s compile', (file) => {
  const page = new Snippets(file, 'readme');
  const errors = page.compileErrors();
  page.remove();
  expect(page.programs).not.toEqual([]);
  expect(errors).toEqual([]);
});

describe('the diagram of the README', async () => {
  const page = new Snippets('README.md', 'readme-diagram');
  const [program = ''] = page.programs;
  // The diagram throws where it differs; vitest requires an assertion.
  beforeEach(() => expect(program).toContain('expectObservable'));
  afterAll(() => page.remove());
  await page.start(program, 'diagram');
});

it('the loop of the README prints what its comment says, with any two winners', async () => {
  const page = new Snippets('README.md', 'readme-loop');
  const [, program = ''] = /```js\n([^`]*loop\([^]*?)```/.exec(page.text) ?? [];
  const child = spawn(process.execPath, [page.write(program, 'loop', 'mjs')]);
  onTestFinished(() => {
    child.kill();
    page.remove();
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (part) => (output += String(part)));
  }
  const [, comment = ''] = /\/\/ (.*)\n$/.exec(program) ?? [];
  const withoutWinners = (text: string): string => text.replace(/\w (?=candidate|leader)/g, '');
  await expect
    .poll(() => withoutWinners(output.trim().split('\n').join(', ')))
    .toBe(withoutWinners(comment));
  expect(new Set(output.match(/\w leader/g)).size).toBe(2);
});
