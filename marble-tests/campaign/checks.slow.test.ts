/** The campaign and the summary of the gate report each failure, and leave no test out. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { cleanUp, temporaryFolder } from '../clusters/processes/cluster.js';

const { runCampaign } = (await import(new URL('run.mjs', import.meta.url).href)) as {
  runCampaign: (parts: object, options: object) => Promise<{ command: string; log: string }[]>;
};

const node = (...args: string[]) => spawnSync(process.execPath, args, { encoding: 'utf8' });
const campaign = (...args: string[]) => node('marble-tests/campaign/main.mjs', ...args);

afterEach(async () => {
  vi.restoreAllMocks();
  await cleanUp();
});

/** Each job takes a minute. */
async function run(parts: object, minutes?: number) {
  const lines: string[] = [];
  const jobs = () => lines.flatMap((line) => /^ +\S+ {2}\w+: (.*)/.exec(line)?.[1] ?? []);
  vi.spyOn(performance, 'now').mockImplementation(() => jobs().length * 60_000);
  const print = (line: string) => lines.push(line);
  const finds = await runCampaign(parts, { minutes, seed: 6, logs: temporaryFolder(), print });
  return { finds, jobs: jobs(), output: lines.join('\n') };
}

describe('the campaign', () => {
  it('goes on after a find, keeps its output, and prints the command with its seed', async () => {
    const { finds, output } = await run({ a: { jobs: ['echo lost {seed} && false', 'true'] } });
    expect(finds.map(({ log }) => readFileSync(log, 'utf8'))).toEqual(['lost 6\n']);
    expect(output).toMatch(/To repeat it:\n {2}echo lost 6 && false\n.*\n\n1 passed, 1 failed$/);
  });

  it('shares its time between the parts, and repeats only jobs with a seed', async () => {
    const { jobs } = await run({ a: { jobs: [': {seed}'] }, b: { jobs: [': once'] } }, 4);
    expect(jobs).toEqual([': 6', ': once', ': 20006', ': 30006']);
  });

  it('says which jobs it has not reached', async () => {
    const { output } = await run({ a: { jobs: [':', ':'] }, b: { jobs: [':'] } }, 1);
    expect(output).toMatch(/a +1 of 2 jobs\n.*b +0 of 1 jobs/);
  });

  it('says why it leaves a part out', async () => {
    const { jobs, output } = await run({ a: { jobs: ['false'], lacks: () => 'root' } });
    expect([jobs, output]).toEqual([[], expect.stringMatching(/a +left out: it needs root/)]);
  });

  it.each([
    ['caos', 'Allowed choices are simulator'],
    ['--minutes 0', 'whole number'],
    ['--seed 1.5', 'whole number'],
  ])('refuses %s', (args, cause) => {
    const { status, stderr } = campaign(...args.split(' '));
    expect([status, stderr]).toEqual([1, expect.stringContaining(cause)]);
  });

  it('takes the commands of docs/internals/tests.md', () => {
    const page = readFileSync('docs/internals/tests.md', 'utf8');
    const lines = page.match(/(?<=npm run campaign -- )[\w -]*\w/g) ?? [];
    expect(lines.length).toBeGreaterThan(1);
    for (const line of lines) expect(campaign(...line.split(' '), '--list').status, line).toBe(0);
  });

  it('has a job for each test of releases, package and browser that the gate leaves out', () => {
    const { stdout } = campaign('--list');
    const files = readdirSync('marble-tests', { recursive: true, encoding: 'utf8' }).filter(
      (file) =>
        /^(releases|package|browser)\/.*\.ts$/.test(file) &&
        /\.campaign\.|inCampaign|sized\(/.test(file + readFileSync(`marble-tests/${file}`, 'utf8')),
    );
    expect(files).not.toEqual([]);
    expect(files.filter((file) => !stdout.includes(file))).toEqual([]);
  });
});

it.each([
  ['a check that passes', 0, null, '1 passed, 0 failed'],
  ['a check that fails', 1, null, '0 passed, 1 failed'],
  ['a suite that passes', 0, [5, 5], '5 passed, 0 failed'],
  ['failed tests', 1, [3, 5], '3 passed, 2 failed'],
  ['a skipped test', 0, [4, 5], '4 passed, 1 failed'],
  ['an error outside of tests', 1, [5, 5], '5 passed, 1 failed'],
  ['a suite without a report', 0, [], '0 passed, 1 failed'],
])('the gate counts %s', (_, exitCode, counts, lastLine) => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, 'checks'), `a\t${exitCode}\t7\n`);
  writeFileSync(join(folder, 'a.log'), 'its output');
  if (counts !== null) {
    const [numPassedTests, numTotalTests] = counts;
    writeFileSync(join(folder, 'a.json'), JSON.stringify({ numPassedTests, numTotalTests }));
  }
  const { status, stdout } = node('.ci/summary.mjs', folder, '9');
  const hasFailed = !lastLine.endsWith(' 0 failed');
  expect(stdout.trim().split('\n').at(-1)).toBe(lastLine);
  expect([status, stdout.includes('its output')]).toEqual([Number(hasFailed), hasFailed]);
});
