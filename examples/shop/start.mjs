/** `npm run example:shop -- NAME` runs one example on a temporary folder. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build, stop } from 'esbuild';
import { place } from '../nodes.mjs';

const [name] = process.argv.slice(2);
const port = Number(process.env.PAGES?.split(',')[0] ?? 3001);
const post = (path, body, ...headers) =>
  `curl -s http://127.0.0.1:${port}/${path} -d '${body}' ` +
  ['Content-Type: application/json', ...headers].map((header) => `-H '${header}'`).join(' ');

const commands = {
  revenue: [
    `npx rxraft set orders/o1 '{"customer":"ann","cents":500,"paidAt":"2030-01-28T12:00:00Z"}'`,
    'npx rxraft run report',
  ],
  feed: [`npx rxraft set orders/o1 '{"customer":"ann","cents":500}'`],
  tenants: [
    `npx rxraft set tenants/acme '{"name":"Acme"}'`,
    `npx rxraft set orders/o1 '{"tenant":"acme","cents":500}'`,
    'npx rxraft delete tenants/acme',
    'npx rxraft tables',
  ],
  checkout: [
    `npx rxraft set items/hat '{"cents":500,"stock":1}'`,
    `order=$(npx rxraft run begin hat --as '"ann"')`,
    post('webhook', `{"id":"p1","order":'$order',"cents":499,"currency":"EUR"}`, 'signature: demo'),
    'npx rxraft get payments/p1',
  ],
  rest: [post('orders', '{"cents":500}', 'Authorization: Bearer demo', 'Idempotency-Key: k1')],
};

if (!Object.hasOwn(commands, name)) {
  console.error(`Give the name of an example: ${Object.keys(commands).join(', ')}`);
  process.exit(1);
}

await build({
  absWorkingDir: import.meta.dirname,
  entryPoints: ['server.ts'],
  outdir: 'dist',
  bundle: true,
  format: 'esm',
  packages: 'external',
  // Without the paths of tsconfig.json, `rxraft` is the built package.
  tsconfigRaw: {},
});
await stop();

const folder = mkdtempSync(join(tmpdir(), 'shop-'));
process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit());

const { serve } = await import('./dist/server.js');
await serve(name, { listen: place.nodes.a, folder, port });
const lines = [`export RXRAFT_NODES=${place.nodes.a}`, ...commands[name]];
console.log(`Try this in a second terminal:\n\n  ${lines.join('\n  ')}\n`);
console.log('Ctrl-C stops the node, and deletes its data.');
