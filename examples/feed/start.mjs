/** `npm run example:feed`: builds the example, makes certificates, and starts the nodes. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { build, stop } from 'esbuild';

const folder = import.meta.dirname;
const common = { absWorkingDir: folder, outdir: 'dist', bundle: true, format: 'esm' };
// Without the paths of tsconfig.json, `rxraft` is the built package.
await build({ ...common, entryPoints: ['main.ts'], packages: 'external', tsconfigRaw: {} });
await build({ ...common, entryPoints: ['page.ts', 'index.html'], loader: { '.html': 'copy' } });
await stop();

const run = (args, stdout) =>
  spawnSync(process.execPath, args, { stdio: ['ignore', stdout, 'inherit'] }).status === 0;
const feed = (...args) => run([`${folder}/dist/main.js`, ...args], 'inherit');

if (!existsSync('data/feed/current')) {
  const peers = 'a=127.0.0.1:7001,b=127.0.0.1:7002,c=127.0.0.1:7003';
  const certs = [`${folder}/../../dist/adapters/cli/main.js`, 'certs', 'data/feed/certs'];
  if (!run([...certs, '--peers', peers], 'ignore') || !feed('init')) process.exit(1);
}

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  process.on(signal, () => process.exit(feed('stop') ? 0 : 1));
}
if (!feed('start', ...readdirSync('data/feed/current')) || !feed('status')) {
  console.error('Some nodes may still run. To stop them: node examples/feed/dist/main.js stop');
  process.exit(1);
}

const url = `http://127.0.0.1:${process.env.PAGES?.split(',')[0] ?? 3001}`;
console.log(`
Open the page of any node, such as ${url}/, and try this in a second terminal:

  alias feed='node examples/feed/dist/main.js'
  curl ${url}/posts -d 'Hello'
  kill -9 $(feed pid a)    # the page resumes on another node
  feed start a
  feed help

docs/guides/operator-in-production.md has the other steps. The data stays in data/feed.
Ctrl-C stops all nodes.`);
setInterval(() => {}, 60_000);
