/**
 * `node side-by-side.mjs lint types test:unit` runs independent scripts of the package
 * concurrently. Prints the output of the last one directly, and of the others when they end. Fails
 * if one of them fails.
 */
import { spawn } from 'node:child_process';

const scripts = process.argv.slice(2);

function run(script) {
  const isWatched = script === scripts.at(-1);
  const stdio = isWatched ? 'inherit' : ['ignore', 'pipe', 'pipe'];
  const child = spawn('npm', ['run', '--silent', script], { shell: true, stdio });
  const output = [];
  for (const stream of [child.stdout, child.stderr])
    stream?.on('data', (part) => output.push(part));
  return new Promise((resolve) => {
    child.on('close', (code) => {
      process.stdout.write(Buffer.concat(output));
      resolve({ script, code });
    });
  });
}

const ends = await Promise.all(scripts.map(run));
for (const { script, code } of ends) {
  console.log(`${script}: ${code === 0 ? 'passed' : `failed, exit code ${code}`}`);
}
process.exitCode = ends.every(({ code }) => code === 0) ? 0 : 1;
