/** The reference: the doc comments of all that the package exports. */
import { readFileSync } from 'node:fs';

const manifest = JSON.parse(readFileSync(new URL('package.json', import.meta.url), 'utf8'));
// Without the deprecated paths and names of earlier releases.
const entryPoints = Object.entries({
  ...manifest.exports,
  '.': { types: './dist/lib/index.d.ts' },
  './replica/custom': { types: './dist/adapters/reducer/custom-replica.d.ts' },
})
  .filter(([path, { types }]) => types !== undefined && !path.startsWith('./adapters/'))
  .map(([, target]) => target);

export default {
  name: 'rxraft',
  entryPoints: entryPoints.map(({ types }) =>
    types.replace('./dist/', '').replace(/\.d\.ts$/, '.ts'),
  ),
  readme: 'README.md',
  out: 'docs/reference',
  // `npm run types` checks the types.
  skipErrorChecking: true,
  excludePrivate: true,
  validation: { notExported: false, invalidLink: true },
};
