/**
 * The public API equals its report, which `npm run api` rewrites. It is also compared with the
 * release itself, so a rewritten report does not hide a break.
 */
import { afterEach, expect, it } from 'vitest';
import { cleanUp } from '../cluster/cluster.js';
import { compile } from './compiler.js';
import { flagsOf, routesOf, valuesOf } from './surface.js';
import { TypeChanges } from './type-changes.js';
import { typeReport } from './type-report.js';
import { current, release } from './versions.js';

const hint = 'if the change is intended, run "npm run api"';

afterEach(cleanUp);

it('the types are those of the report', async () => {
  await expect(typeReport(current.entryPoints), hint).toMatchFileSnapshot('report/types.txt');
});

it('no change of a type breaks programs of the release', () => {
  const sourceOf = (file = ''): string => file.replace(/(.*)\/dist\/(.*)js$/, '$1/$2ts');
  const files = [...release.entryPoints].flatMap(([path, file]) => [
    file,
    current.entryPoints.get(path),
  ]);
  const changes = new TypeChanges(compile(files.map(sourceOf)), ['Replica', 'ReplicaStatus']);
  const breaks = [...release.entryPoints].flatMap(([path, file]) =>
    changes
      .breaks(sourceOf(file), sourceOf(current.entryPoints.get(path)))
      .map((text) => `${path}: ${text}`),
  );
  // No entry point exports the heap monitor that this argument needs.
  const isInternal = (text: string): boolean => text.includes('reducerApplication(memory).heap.');
  expect(breaks.filter((text) => !isInternal(text))).toEqual([]);
});

it('all values of the release can be imported', async () => {
  const values = await valuesOf(current);
  expect((await valuesOf(release)).filter((name) => !values.includes(name))).toEqual([]);
});

it.each([
  ['flags', flagsOf],
  ['routes', routesOf],
])('the %s include those of the release, and are those of the report', async (name, factsOf) => {
  const [before, now] = await Promise.all([factsOf(release), factsOf(current)]);
  expect(before.filter((fact) => !now.includes(fact))).toEqual([]);
  await expect(`${now.join('\n')}\n`, hint).toMatchFileSnapshot(`report/${name}.txt`);
});
