/** Builds the package in a clone, before it is packed, and in an installation from git. */
import { execSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';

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
    execSync('bun install --ignore-scripts && bun run build', { cwd, stdio: 'inherit' });
    cpSync(join(cwd, 'dist'), 'dist', { recursive: true });
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

// npm also runs this for `npx` in a clone, where a cluster may be running from `dist`.
if (process.env.npm_command === 'exec' && existsSync('dist/adapters/cli/main.js')) process.exit(0);

// Only Bun runs this in the installed package. Its variables may be those of npx.
if (basename(resolve('..')) === 'node_modules' && !existsSync('node_modules/typescript'))
  buildWithBun();
else execSync('npm run build', { stdio: 'inherit' });
