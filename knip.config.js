/** The entry points: the exports of the package, its programs, and the tests. */
import { readFileSync } from 'node:fs';

const manifest = JSON.parse(readFileSync(new URL('package.json', import.meta.url), 'utf8'));
const targets = Object.values(manifest.exports).map((target) => target.types ?? target);
const sourceOf = (target) => target.replace('./dist/', '').replace(/\.(js|d\.ts)$/, '.ts');

export default {
  // Run as programs, by marble-tests/package, or loaded by docs/reference.mjs.
  ignoreDependencies: ['@arethetypeswrong/cli', 'publint', 'typedoc-plugin-markdown'],
  entry: [
    ...targets.map(sourceOf).filter((f) => f.endsWith('.ts')),
    'adapters/tools/cli/{main,client-program,program}.ts',
    'marble-tests/**/*.test.ts',
    'marble-tests/browser/*.page.ts',
    'marble-tests/browser/dice-page.ts',
    'bench/transfers/postgres.ts',
    'examples/seats/{server.ts,page.tsx}',
    'examples/shop/server.ts',
    'examples/feed/{main,page}.ts',
    'examples/{bus-network,file-store,files}.ts',
    'examples/board/{*.ts,app/*}',
    'marble-tests/mutants/hunt-process.ts',
    'marble-tests/data/on-disk/by-default/setup.ts',
    'marble-tests/releases/build-release.ts',
  ],
  project: ['lib/**/*.ts', 'adapters/**/*.ts', 'marble-tests/**/*.ts'],
  ignoreExportsUsedInFile: true,
};
