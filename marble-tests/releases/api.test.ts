/** The public API equals its report, which `npm run api` rewrites. */
import { afterEach, expect, it } from 'vitest';
import { cleanUp } from '../clusters/processes/cluster.js';
import { reportOfBaseline } from './manual.js';
import { framesOf } from './pages.js';
import { flagsOf, routesOf } from './surface.js';
import { typeReport } from './type-report.js';
import { current } from './versions.js';

const hint = 'if the change is intended, run "npm run api"';

afterEach(cleanUp);

it('the types are those of the report', async () => {
  await expect(typeReport(current.declarations), hint).toMatchFileSnapshot('report/types.txt');
});

it('the flags are those of the report', async () => {
  const flags = await flagsOf(current);
  await expect(`${flags.join('\n')}\n`, hint).toMatchFileSnapshot('report/flags.txt');
});

// The baseline's report comes from git, so a rewritten report does not hide a break.
it.each([
  ['routes', routesOf],
  ['frames', framesOf],
])('the %s include those of the baseline, and are those of the report', async (name, factsOf) => {
  const facts = await factsOf(current);
  // The changelog's step: a read of all keys says `all` instead of an empty prefix.
  const baseline = reportOfBaseline(name).map((fact) =>
    fact.replace(/^GET \/kv\/\?prefix=(?=[:&])/, 'GET /kv/?all'),
  );
  expect(baseline.filter((fact) => !facts.includes(fact))).toEqual([]);
  await expect(`${facts.join('\n')}\n`, hint).toMatchFileSnapshot(`report/${name}.txt`);
});
