/**
 * The public API equals its report, which `npm run api` rewrites. It is also compared with the
 * releases themselves, so a rewritten report does not hide a break.
 */
import { afterEach, expect, it } from 'vitest';
import { cleanUp } from '../cluster/cluster.js';
import { compile } from './compiler.js';
import { framesOf } from './pages.js';
import { flagsOf, routesOf, valuesOf } from './surface.js';
import { TypeChanges } from './type-changes.js';
import { typeReport } from './type-report.js';
import { current, releases, releasesWithApps } from './versions.js';

const hint = 'if the change is intended, run "npm run api"';

const earlyExemptions = {
  handles: ['Replica', 'ReplicaStatus', 'Selection', 'TableReader'],
  // Only a protected member of `AppCluster` leads to this file.
  internals: ['app/live/sessions.ts'],
  places: [
    // No entry point exports the heap monitor that this argument needs.
    'reducerApplication(memory).heap.',
    // This field never has a value. It carries the type of the input to `schedule`.
    '.task().args ',
  ],
};

/** The types that may differ from those of a release. */
const exemptions: Record<string, Partial<typeof earlyExemptions>> = {
  '0.2': earlyExemptions,
  '0.3': earlyExemptions,
  '0.4': { internals: earlyExemptions.internals },
  '0.5': { internals: earlyExemptions.internals },
  '0.6': { internals: earlyExemptions.internals },
};

afterEach(cleanUp);

it('the types are those of the report', async () => {
  await expect(typeReport(current.declarations), hint).toMatchFileSnapshot('report/types.txt');
});

it.each(releases)('no change of a type breaks programs of $number', (release) => {
  const sourceOf = (file = ''): string => file.replace(/(.*)\/dist\/(.*)js$/, '$1/$2ts');
  const files = [...release.entryPoints].flatMap(([path, file]) => [
    file,
    current.entryPoints.get(path),
  ]);
  const { handles, internals, places = [] } = exemptions[release.number] ?? {};
  const changes = new TypeChanges(compile(files.map(sourceOf)), handles, internals);
  const breaks = [...release.entryPoints].flatMap(([path, file]) =>
    changes
      .breaks(sourceOf(file), sourceOf(current.entryPoints.get(path)))
      .map((text) => `${path}: ${text}`),
  );
  expect(breaks.filter((text) => !places.some((place) => text.includes(place)))).toEqual([]);
});

it.each(releases)('all values of $number can be imported', async (release) => {
  const values = await valuesOf(current);
  expect((await valuesOf(release)).filter((name) => !values.includes(name))).toEqual([]);
});

// Release 0.3 has all flags and routes of 0.2.
it.each([
  ['flags', flagsOf],
  ['routes', routesOf],
  ['frames', framesOf],
])('the %s include those of the releases, and are those of the report', async (name, factsOf) => {
  const versions = [current, ...releasesWithApps];
  const [now = [], ...before] = await Promise.all(versions.map((version) => factsOf(version)));
  expect(before.flat().filter((fact) => !now.includes(fact))).toEqual([]);
  await expect(`${now.join('\n')}\n`, hint).toMatchFileSnapshot(`report/${name}.txt`);
});
