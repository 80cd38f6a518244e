/**
 * Joins the modules that the compiler has written, because Node takes longer to find and link a
 * module than to run it. Bundlers for browsers still get the single modules.
 *
 * The bundles are as deep in `dist` as `adapters/cli`, so the command finds its files by the same
 * relative paths. Nothing is minified, so that stack traces keep their names.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { build, normalizePath } from 'vite';

const dist = `${normalizePath(resolve('dist'))}/`;

/** Passes on the compiler's source maps, so that those of the bundles lead to the sources. */
const sourceMaps = {
  name: 'source-maps',
  load: (file) =>
    file.startsWith(dist)
      ? { code: readFileSync(file, 'utf8'), map: readFileSync(`${file}.map`, 'utf8') }
      : null,
};

async function bundle(outDir, input, { ssr, platform, license = false }) {
  const output = {
    chunkFileNames: '[name]-[hash].js',
    comments: { jsdoc: false },
    sourcemapExcludeSources: true,
    topLevelVar: false,
  };
  await build({
    configFile: false,
    logLevel: 'warn',
    plugins: [sourceMaps],
    ssr,
    build: {
      ssr: true,
      outDir,
      target: 'es2022',
      sourcemap: true,
      license,
      // Otherwise an import path also exports what other files need from it.
      rolldownOptions: { input, output, preserveEntrySignatures: 'strict', platform },
    },
  });
  // For each import, Node parses the nearest package.json, and that of the package is long.
  writeFileSync(`${outDir}/package.json`, '{ "type": "module", "sideEffects": false }\n');
}

// One build has all import paths, and the commands that load a user's code. So each class and each
// variable exists once in a process. It contains no other package.
const { exports } = JSON.parse(readFileSync('package.json', 'utf8'));
const paths = Object.values(exports)
  .filter(({ types }) => types !== undefined)
  .map(({ types, default: file }) => [basename(file, '.js'), types.replace(/d\.ts$/, 'js')]);
await bundle(
  'dist/bundles/library',
  { ...Object.fromEntries(paths), program: 'dist/adapters/cli/program.js' },
  { ssr: { external: true }, platform: 'neutral' },
);

// These commands load no code of a user, so they may have their own copy of each package.
await bundle(
  'dist/bundles/client',
  { program: 'dist/adapters/cli/client-program.js' },
  {
    // Without the condition `node`, RxJS is ES modules, of which only the used ones stay.
    ssr: { noExternal: true, resolve: { conditions: ['es2015', 'module'] } },
    platform: 'node',
    license: { fileName: 'LICENSES.md' },
  },
);
