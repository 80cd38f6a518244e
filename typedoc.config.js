/** The reference: the doc comments of all that the package exports. */
import { readFileSync } from 'node:fs';

const manifest = JSON.parse(readFileSync(new URL('package.json', import.meta.url), 'utf8'));
const entryPoints = Object.values(manifest.exports).filter(({ types }) => types !== undefined);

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
