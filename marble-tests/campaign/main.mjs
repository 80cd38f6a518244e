/** `npm run campaign`: the checks that are too long or too random for `.ci/run`. */
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Argument, InvalidArgumentError, program } from 'commander';
import { parts } from './parts.mjs';
import { runCampaign } from './run.mjs';

function wholeNumber(text) {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('It must be a whole number from 1 to 999999999.');
}

const names = Object.keys(parts);
const lines = names.map((name) => `  ${name.padEnd(14)}${parts[name].about}`);

program
  .name('npm run campaign --')
  .description('Search for faults. Without --minutes, each job runs once.')
  .addArgument(new Argument('[parts...]').choices(names))
  .option('--minutes <number>', 'start no further job after this time', wholeNumber)
  .option('--seed <number>', 'the seed of the first job (default: a random one)', wholeNumber)
  .option('--list', 'print the jobs, and run none')
  .addHelpText('after', `\nParts (default: all):\n${lines.join('\n')}`)
  .parse();

const { minutes, list, seed = randomInt(1, 1e9) } = program.opts();
const chosen = (program.args.length > 0 ? program.args : names).map((name) => [name, parts[name]]);

if (list) {
  for (const [name, { jobs }] of chosen) {
    console.log([name, ...jobs].join('\n  ').replaceAll('{seed}', seed));
  }
} else {
  console.log(`Building the package for a campaign with --seed ${seed}.`);
  if (spawnSync('npm run -s build', { shell: true, stdio: 'inherit' }).status !== 0)
    process.exit(1);
  const logs = mkdtempSync(join(tmpdir(), 'rxraft-campaign-'));
  // The terminal also sends Ctrl-C to the job. The summary follows when that has ended.
  const interrupt = new AbortController();
  process.on('SIGINT', () => interrupt.abort());
  const { signal } = interrupt;
  const finds = await runCampaign(Object.fromEntries(chosen), { minutes, seed, logs, signal });
  if (finds.length === 0) rmSync(logs, { recursive: true });
  if (finds.length > 0) process.exitCode = 1;
  else if (signal.aborted) process.exitCode = 130;
}
