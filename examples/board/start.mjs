/**
 * `npm run example:board`: builds the app, and runs three processes on a temporary folder. Starts a
 * killed process again. With `-- --dev`, it runs one process with hot reload.
 */
import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build, stop } from 'esbuild';
import { createBuilder } from 'vite';
import { place } from '../nodes.mjs';

const restartMs = 3000;
const isDev = process.argv.includes('--dev');
const nodes = isDev ? { a: place.nodes.a } : place.nodes;
const ids = Object.keys(nodes);
const ports = (process.env.PAGES ?? '3001,3002,3003').split(',', ids.length).map(Number);
const pages = ports.map((port) => `http://127.0.0.1:${port}`);

process.chdir(import.meta.dirname);
process.env.NODE_ENV = isDev ? 'development' : 'production';
// All processes need the same secret. This one lasts as long as the data.
process.env.BETTER_AUTH_SECRET ??= randomBytes(32).toString('hex');
process.env.SERVERS = JSON.stringify(pages.map((page) => `${page}/live`));

await build({
  absWorkingDir: import.meta.dirname,
  entryPoints: ['server.ts'],
  outdir: 'dist',
  bundle: true,
  format: 'esm',
  platform: 'node',
  packages: 'external',
  // Without the paths of tsconfig.json, `rxraft` is the built package.
  tsconfigRaw: {},
});
await stop();
if (!isDev) await (await createBuilder()).buildApp();

const data = mkdtempSync(join(tmpdir(), 'board-'));
const children = new Map();
let isEnding = false;

function start(id) {
  if (isEnding) return;
  const port = ports[ids.indexOf(id)];
  const settings = { id, nodes, folder: join(data, id), port, origins: pages };
  const child = fork('dist/server.js', [JSON.stringify(settings)]);
  children.set(id, child);
  child.once('exit', (code, signal) => {
    if (isEnding || signal === 'SIGINT') return end();
    if (signal !== null) return setTimeout(start, restartMs, id);
    console.error(
      `${id} has ended. For other ports, set PAGES=4001,4002,4003 PORTS=8001,8002,8003`,
    );
    process.exitCode = code;
    end();
  });
}

/** Runs again at the exit of each child, until none is left. */
function end() {
  isEnding = true;
  if ([...children.values()].filter((child) => child.kill('SIGKILL')).length > 0) return;
  rmSync(data, { recursive: true, force: true });
  process.exit();
}

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, end);
ids.forEach(start);
console.log('Open a page below, and sign up. For a second user, open a private window.');
