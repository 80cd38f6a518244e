/**
 * Joins the modules that the compiler has written. The package ships these bundles and the
 * declarations, but not the single modules.
 *
 * The command names its files by paths that are relative to its place in `dist`. Nothing is minified, so that stack traces keep their names.
 */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import ts from 'typescript';
import { build } from 'vite';

async function bundle(outDir, input, { ssr, platform }) {
  const output = {
    chunkFileNames: '[name]-[hash].js',
    comments: { jsdoc: false },
    topLevelVar: false,
  };
  await build({
    configFile: false,
    logLevel: 'warn',
    ssr,
    build: {
      ssr: true,
      outDir,
      target: 'es2024',
      license: { fileName: 'LICENSES.md' },
      // Without `strict`, an import path also exports what other files need from it.
      rolldownOptions: { input, output, platform, preserveEntrySignatures: 'strict' },
    },
  });
  // For each import, Node parses the nearest package.json, and that of the package is long.
  writeFileSync(`${outDir}/package.json`, '{ "type": "module", "sideEffects": false }\n');
}

const { exports } = JSON.parse(readFileSync('package.json', 'utf8'));
const targets = Object.values(exports).filter(({ types }) => types !== undefined);

// One build has all import paths, and the commands that load a user's code. So each class and each
// variable exists once in a process.
const input = { program: 'dist/adapters/tools/cli/program.js' };
for (const { types, default: file } of targets) {
  // If `index.js` were the input itself, a file that imports one name from it would load all.
  const name = basename(file, '.js');
  input[name] = `dist/${name}.entry.js`;
  writeFileSync(input[name], `export * from '../${types.replace(/d\.ts$/, 'js')}';\n`);
}
await bundle('dist/bundles/library', input, {
  // This package has no CommonJS build, and Jest transforms only the files of rxraft.
  ssr: { external: true, noExternal: ['@noble/ciphers'] },
  // For the platform `node`, a chunk that browsers load would import `node:module`.
  platform: 'neutral',
});

// These commands load no code of a user, so they may have their own copy of each package. They
// then start in a third of the time.
await bundle(
  'dist/bundles/client',
  { program: 'dist/adapters/tools/cli/client-program.js' },
  {
    // Without the condition `node`, RxJS is ES modules, of which only the used ones stay.
    ssr: { noExternal: true, resolve: { conditions: ['es2015', 'module'] } },
    platform: 'node',
  },
);

// The manual names this path, for process managers.
cpSync('dist/adapters/tools/cli/main.js', 'dist/adapters/cli/main.js');

/** The path of the file from which an `internal.js` takes a name, for an importer in `folder`. */
function sourceOf(name, door, folder) {
  const text = readFileSync(join(folder, door.replace(/js$/, 'd.ts')), 'utf8');
  const [, source] = new RegExp(`^export.* ${name}[, ].*from '(.+)'`, 'm').exec(text);
  return `${dirname(door)}/${source.replace(/^\.\//, '')}`;
}

/** An `internal.js` would lead a user's compiler to a whole folder, and to the types of `ws`. */
function withoutDoors(file) {
  const from = (name, door) => sourceOf(name, door, dirname(file));
  const lines = (_, head, names, door) =>
    names
      .split(', ')
      .map((each) => `${head}{ ${each} } from '${from(/(?:type )?(\w+)/.exec(each)[1], door)}';`)
      .join('\n');
  return readFileSync(file, 'utf8')
    .replace(/^(.*){ (.+) } from '(.+\/internal\.js)';/gm, lines)
    .replace(
      /import\(["']([\w./-]+\/internal\.js)["']\)\.(\w+)/g,
      (_, door, name) => `import('${from(name, door)}').${name}`,
    );
}

// Only the declarations that an import path reaches stay.
const reached = new Set(targets.map(({ types }) => join(types)));
for (const file of reached) {
  const text = withoutDoors(file);
  writeFileSync(file, text);
  for (const { fileName } of ts.preProcessFile(text).importedFiles) {
    if (fileName.startsWith('.')) reached.add(join(dirname(file), fileName.replace(/js$/, 'd.ts')));
  }
}
for (const name of readdirSync('dist', { recursive: true })) {
  if (name.endsWith('.d.ts') && !reached.has(join('dist', name))) rmSync(join('dist', name));
}
