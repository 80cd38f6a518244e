/** Ends `.ci/run`: repeats the failures, and prints the count and the time of each check. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const [folder, allSeconds] = process.argv.slice(2);
const read = (name) => readFileSync(join(folder, name), 'utf8').trimEnd();

/** A suite also fails without a failed test: if a file does not load, or a test does not run. */
function countsOf(name, isOk) {
  if (!existsSync(join(folder, `${name}.json`))) return isOk ? [1, 0] : [0, 1];
  const { numPassedTests = 0, numTotalTests = 0 } = JSON.parse(read(`${name}.json`));
  const leastFailed = isOk && numPassedTests > 0 ? 0 : 1;
  return [numPassedTests, Math.max(numTotalTests - numPassedTests, leastFailed)];
}

const rows = [];
const sum = { passed: 0, failed: 0 };
for (const line of read('checks').split('\n')) {
  const [name, status, seconds] = line.split('\t');
  const [passed, failed] = countsOf(name, status === '0');
  sum.passed += passed;
  sum.failed += failed;
  rows.push([name, passed, failed, seconds]);
  if (failed === 0) continue;
  const log = read(`${name}.log`).split('\n');
  const first = log.findIndex((text) => /⎯ (Failed|Unhandled) /.test(text));
  console.log(`\n== ${name} failed\n${log.slice(first < 0 ? -60 : first).join('\n')}`);
}

const head = ['', 'passed', 'failed', 'seconds'];
console.log();
for (const [name, ...cells] of [head, ...rows, ['all', sum.passed, sum.failed, allSeconds]]) {
  console.log(name.padEnd(14) + cells.map((cell) => String(cell).padStart(9)).join(''));
}
console.log(`\n${sum.passed} passed, ${sum.failed} failed`);
process.exitCode = sum.failed === 0 ? 0 : 1;
