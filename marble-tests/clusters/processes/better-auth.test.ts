/** The adapter suites of Better Auth, on three nodes with disks and sockets. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  authFlowTestSuite,
  caseInsensitiveTestSuite,
  joinsTestSuite,
  normalTestSuite,
  testAdapter,
  transactionsTestSuite,
  uuidTestSuite,
} from '@better-auth/test-utils/adapter';
import type { BetterAuthOptions, BetterAuthPlugin } from 'better-auth';
import { getAuthTables } from 'better-auth/db';
import { z } from 'zod';
import { defineLogin } from '../../../adapters/data/app/auth/index.js';
import type { App } from '../../../adapters/data/app/index.js';
import { defineApp } from '../../../adapters/data/app/index.js';
import type { AppNode } from '../../../adapters/data/app/node.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { freeAddresses } from '../../free-addresses.js';
import { inCampaign } from '../../search.js';

const [a = '', b = '', c = ''] = await freeAddresses(3);
const folder = mkdtempSync(join(tmpdir(), 'rxraft-'));
const empty = defineApp({ user: z.string(), tables: {} }).app({});
const schema: NonNullable<BetterAuthPlugin['schema']> = {};
let nodes: AppNode<App>[] = [];
let deployed = '';
let turn = 0;

const stop = () => Promise.all(nodes.map((node) => node.stop()));

/** Restarts the nodes for a new table, field or reference. Earlier ones stay, to save time. */
async function deploy(options: BetterAuthOptions): Promise<void> {
  for (const [model, { fields }] of Object.entries(getAuthTables(options))) {
    schema[model] = { fields: { ...schema[model]?.fields, ...fields } };
  }
  const app: App = defineLogin({ plugins: [{ id: 'all', schema }] }).addTo(empty);
  const references = Object.values(schema).flatMap(({ fields }) =>
    Object.values(fields).map((field) => field.references),
  );
  const tables = JSON.stringify([app.tables, references]);
  if (tables === deployed) return;
  deployed = tables;
  await stop();
  nodes = ['a', 'b', 'c'].map((id) =>
    startApp(app, { id, nodes: { a, b, c }, folder: join(folder, id), timeoutMs: 20_000 }),
  );
  await Promise.all(nodes.map((node) => node.read(() => null)));
}

const { execute } = await testAdapter({
  // The suites ask for an adapter before each call, so the calls go to the nodes in turn.
  adapter: async (options) => {
    if (nodes.length === 0) await deploy(options);
    const at = (turn += 1) % 3;
    const node = () => nodes[at] as AppNode<App>;
    return defineLogin(options).database({
      read: (selector, how) => node().read(selector, how),
      get command() {
        return node().command;
      },
    });
  },
  runMigrations: deploy,
  // Serial ids, which the remaining suite needs, are refused: see app/login-tables.slow.test.ts.
  tests: [
    normalTestSuite(),
    transactionsTestSuite(),
    authFlowTestSuite(),
    caseInsensitiveTestSuite(),
    ...inCampaign(joinsTestSuite(), uuidTestSuite()),
  ],
  onFinish: async () => {
    await stop();
    rmSync(folder, { recursive: true });
  },
});

execute();
