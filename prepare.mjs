/**
 * `prepare` builds the package. `prepack` adds the API reference, which takes longer than the build,
 * so `npm ci` in a clone goes without it.
 */
import { execSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';

// The build of a container has no documents.
const hasDocs = existsSync('docs');
const reference = hasDocs ? ['reference'] : [];
const outputs = hasDocs ? ['dist', 'docs/reference/api', 'llms.txt'] : ['dist'];

/**
 * Bun gives a package from git none of its build tools. They go into a copy, because here they
 * would hide the project's own rxjs and React.
 */
function buildWithBun() {
  const cwd = mkdtempSync(join(tmpdir(), 'rxraft-build-'));
  try {
    for (const name of readdirSync('.')) {
      if (name !== 'node_modules') cpSync(name, join(cwd, name), { recursive: true });
    }
    execSync('bun install --ignore-scripts', { cwd, stdio: 'inherit' });
    for (const script of ['build', ...reference])
      execSync(`bun run ${script}`, { cwd, stdio: 'inherit' });
    for (const output of outputs) cpSync(join(cwd, output), output, { recursive: true });
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

function run(scripts) {
  for (const script of scripts) execSync(`npm run ${script}`, { stdio: 'inherit' });
}

const { npm_command, npm_lifecycle_event, npm_config_local_prefix = '.' } = process.env;

// npm also runs this for `npx` in a clone, where a cluster may be running from `dist`.
if (npm_command === 'exec' && existsSync('dist/adapters/cli/main.js')) process.exit(0);

// Only Bun runs this in the installed package. Its variables may be those of npx.
const isInstalled = basename(resolve('..')) === 'node_modules';
// When another project installs this one from git, npm packs it without `prepack`.
const isDependency = resolve(npm_config_local_prefix) !== resolve('.');

if (npm_lifecycle_event === 'prepack') run(reference);
else if (isInstalled && !existsSync('node_modules/typescript')) buildWithBun();
else run(isInstalled || isDependency ? ['build', ...reference] : ['build']);
