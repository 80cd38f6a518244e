/**
 * `npm run example:seats`: builds server and page, and runs three processes on a temporary folder.
 * Starts a killed process again.
 */
import { fork } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build, stop } from 'esbuild';
import { place } from '../nodes.mjs';

const restartMs = 3000;
const { nodes } = place;
const ids = Object.keys(nodes);
const ports = (process.env.PAGES ?? '3001,3002,3003').split(',').map(Number);
const pages = ports.map((port) => `http://127.0.0.1:${port}`);
const origins = [...pages, ...ports.map((port) => `http://localhost:${port}`)];

// Without the paths of tsconfig.json, `rxraft` is the built package.
const common = { absWorkingDir: import.meta.dirname, bundle: true, format: 'esm', tsconfigRaw: {} };
await build({ ...common, entryPoints: ['server.ts'], outdir: 'dist', packages: 'external' });
await build({
  ...common,
  entryPoints: ['index.html', 'page.tsx', 'style.css'],
  outdir: 'dist/public',
  loader: { '.html': 'copy' },
  jsx: 'automatic',
  minify: true,
  define: { SERVERS: JSON.stringify(pages) },
});
await stop();

const data = mkdtempSync(join(tmpdir(), 'seats-'));
const children = new Map();
let isEnding = false;

function start(id) {
  if (isEnding) return;
  const at = ids.indexOf(id);
  const settings = { id, nodes, folder: join(data, id), port: ports[at], origins };
  const child = fork(`${import.meta.dirname}/dist/server.js`, [JSON.stringify(settings)]);
  const texts = {
    runs: `${id} serves ${pages[at]} (dashboard: http://${nodes[id]})`,
    leads: `${id} is the leader. Kill it, and go on booking:  kill -9 ${child.pid}`,
  };
  children.set(id, child);
  child.on('message', (event) => console.log(texts[event]));
  child.once('exit', (_, signal) => {
    if (isEnding || signal === 'SIGINT') return end();
    if (signal === null) return fail(id);
    console.log(`${id} was killed, and starts again in ${restartMs / 1000} s`);
    setTimeout(start, restartMs, id);
  });
}

function fail(id) {
  console.error(`${id} has failed. For other ports, set PAGES=4001,4002,4003 PORTS=8001,8002,8003`);
  process.exitCode = 1;
  end();
}

/** Runs again at the exit of each child, until none is left. */
function end() {
  isEnding = true;
  const running = [...children.values()].filter((child) => child.kill('SIGKILL'));
  if (running.length > 0) return;
  rmSync(data, { recursive: true, force: true });
  process.exit();
}

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, end);
ids.forEach(start);
console.log(
  'Open two of the pages: each tab is another guest. Ctrl-C stops all, and deletes the data.',
);
