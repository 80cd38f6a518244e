/**
 * Keyv's own tests of an adapter, on three processes. The suite is no dependency of the project,
 * because it depends on sqlite3, whose install script downloads a binary that the suite never uses.
 */
import { execSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Keyv } from 'keyv-5';
import * as vitest from 'vitest';
import { afterAll } from 'vitest';
import { WebSocket } from 'ws';
import { keyValueClient } from '../../../adapters/data/key-value/client.js';
import { KeyvRxraft } from '../../../adapters/data/key-value/keyv.js';
import { cleanUp, Cluster, temporaryFolder } from './cluster.js';

type Suite = (test: typeof vitest, keyv: typeof Keyv, adapter: () => KeyvRxraft) => void;

const cwd = temporaryFolder();
writeFileSync(join(cwd, 'package.json'), '{}');
execSync('npm install --ignore-scripts --no-audit @keyv/test-suite@2', { cwd, stdio: 'pipe' });
const file = join(cwd, 'suite.mjs');
writeFileSync(file, "export { default as basics, keyvIteratorTests } from '@keyv/test-suite';");
const { basics, keyvIteratorTests } = (await import(/* @vite-ignore */ file)) as {
  basics: Suite;
  keyvIteratorTests: Suite;
};

const { nodes } = await Cluster.start();
const client = keyValueClient(nodes, { webSocket: WebSocket });

afterAll(async () => {
  client.close();
  await cleanUp();
});

for (const suite of [basics, keyvIteratorTests]) suite(vitest, Keyv, () => new KeyvRxraft(client));
