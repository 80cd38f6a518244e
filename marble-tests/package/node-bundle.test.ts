/** Node gets the library from a bundle, which must not differ from the single modules. */
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { entryPoints } from '../entry-points.js';

const root = new URL('../../', import.meta.url);

const targets = entryPoints.map(({ target }) => target);

/** A line for each export, with its own name and the first export that is the same object. */
function exportsOf(files: readonly (string | undefined)[]): string[] {
  const source = `
    const first = new Map();
    for (const [at, file] of ${JSON.stringify(files)}.entries()) {
      for (const [name, value] of Object.entries(await import(file))) {
        if (!first.has(value)) first.set(value, at + name);
        const ownName = typeof value === 'function' ? value.name : '';
        console.log(at + name, ownName, first.get(value));
      }
    }`;
  const options = { cwd: root, encoding: 'utf8' } as const;
  return execFileSync(process.execPath, ['--input-type=module', '-e', source], options).split('\n');
}

it('has each import path, so that no process mixes it with the single modules', () => {
  const keys = new Set(targets.map((target) => Object.keys(target).join()));
  expect([...keys]).toEqual(['types,node,default']);
});

it('has the same exports, and each class and function only once', () => {
  const ofModules = exportsOf(targets.map((target) => target.default));
  expect(ofModules.length).toBeGreaterThan(targets.length);
  expect(exportsOf(targets.map((target) => target.node))).toEqual(ofModules);
});

it('has no file such as app.client.js, which React Router empties on the server', () => {
  const names = readdirSync(new URL('dist/bundles/library', root));
  expect(names.filter((name) => /\.(client|server)\./.test(name))).toEqual([]);
});
