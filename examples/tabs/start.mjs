/**
 * `npm run example:tabs -- [[HOST:]PORT] [--insecure]`: serves the page and its relay at one port.
 * A host that other machines can reach needs `--insecure`.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { basename, extname } from 'node:path';
import { build, stop } from 'esbuild';
import { relay } from 'rxraft/relay';

function fail(cause) {
  console.error(`${cause}. Choose a port, as in: npm run example:tabs -- 8090`);
  process.exit(1);
}

const words = process.argv.slice(2);
const insecure = words.includes('--insecure');
const given = words.filter((word) => word !== '--insecure').join(' ') || '8080';
const [, host = '127.0.0.1', port] = /^(?:--serve=)?(?:(\S+):)?(\d+)$/.exec(given) ?? [];
if (!(port < 2 ** 16)) fail(`"${given}" is not a port`);

const { outputFiles } = await build({
  absWorkingDir: import.meta.dirname,
  entryPoints: ['index.html', 'style.css', 'tab.ts'],
  loader: { '.html': 'copy' },
  bundle: true,
  outdir: 'dist',
  write: false,
});
await stop();

const types = { '.html': 'text/html', '.css': 'text/css', '.js': 'text/javascript' };
const server = createServer(({ url }, response) => {
  const name = url.split('?')[0].slice(1) || 'index.html';
  const file = outputFiles.find(({ path }) => basename(path) === name);
  if (file === undefined) response.writeHead(404).end();
  else response.writeHead(200, { 'content-type': types[extname(name)] }).end(file.contents);
});
await once(server.listen(port, host.replace(/[[\]]/g, '')), 'listening').catch((error) =>
  fail(error.code === 'EADDRINUSE' ? `Port ${port} is in use` : error.message),
);

// Browsers offer Web Locks, which the store needs, only on loopback or with https.
const hosts = [host, '127.0.0.1', 'localhost'].filter((each) => each !== '0.0.0.0');
const origins = hosts.map((each) => new URL(`http://${each}:${server.address().port}`).origin);
relay({ server, origins, insecure }).subscribe({
  error: ({ message }) => {
    console.error(message);
    process.exit(1);
  },
});
console.log(`Open ${origins[0]}/ to begin a mosaic. Ctrl-C stops the page and its relay.`);
