/**
 * `npm run simulate`: builds the package and runs `rxraft simulate`. With `--mutants` it plants
 * bugs in copies of the sources instead, and checks that each is found.
 */
import { spawnSync } from 'node:child_process';

const args = process.argv.slice(2);
const plantsBugs = args.includes('--mutants');

/** Runs a program. If it fails, exits with its status. */
function run(program, ...rest) {
  const { status } = spawnSync(program, rest, { stdio: 'inherit', shell: program === 'npm' });
  if (status !== 0) process.exit(status ?? 1);
}

if (plantsBugs) {
  const rest = args.filter((each) => each !== '--mutants');
  const vitest = 'node_modules/vitest/vitest.mjs';
  run(process.execPath, vitest, 'run', '--mode', 'mutants', '--reporter=verbose', ...rest);
} else {
  run('npm', 'run', '--silent', 'build');
  run(process.execPath, 'dist/adapters/cli/main.js', 'simulate', ...args);
}
