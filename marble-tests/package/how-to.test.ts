/** Compiles examples/shop against the built package. The tests in `how-to/` run them. */
import { expect, it, onTestFinished } from 'vitest';
import { exampleFile, shapePrograms } from '../data/how-to/page.js';
import { errorsOf, Snippets } from '../snippets.js';

it('compiles each how-to, and each deploy of the change of shape', () => {
  const snippets = new Snippets([], 'how-to-types');
  onTestFinished(() => snippets.remove());
  const names = [
    'revenue',
    'feed',
    'tenants',
    'checkout',
    'webhook',
    'rest',
    'your-code',
    'server',
  ];
  const files = [
    ...names.map(exampleFile),
    ...shapePrograms().map((code, step) => snippets.write(code, `shape-${step}`)),
  ];
  expect(errorsOf(files)).toEqual([]);
});
