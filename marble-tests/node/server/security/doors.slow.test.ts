/** Tries each role at each door of `doors.ts`, on real nodes. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { firstValueFrom } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { edit, requestSchema } from '../../../../adapters/data/app/admin/route.js';
import { startApp } from '../../../../adapters/data/app/node.js';
import { makeCertificates } from '../../../../adapters/tools/cli/cluster/certs-command.js';
import type { Page } from '../../../../adapters/data/key-value/typed-transactions.js';
import { requestKinds } from '../../../../adapters/node/replica/protocol.js';
import { accessRoles } from '../../../../adapters/node/rpc/identity.js';
import { liveRequest } from '../../../../adapters/node/server/dashboard/requests.js';
import { loginPath } from '../../../../adapters/node/server/security/login.js';
import { narrowRoles } from '../../../../adapters/node/server/security/rights.js';
import { types as operations } from '../../../../adapters/data/store/transactions/encoding.js';
import { freeAddresses } from '../../../free-addresses.js';
import { inCampaign } from '../../../search.js';
import { call, doors, everyone, readers } from './doors.js';
import { jsonOf, PortClient } from './port-client.js';
import { markers, vaultApp } from './vault.js';

const folder = mkdtempSync(join(tmpdir(), 'rxraft-'));
const tokens = join(folder, 'tokens');
const tokenOf = (rights: string): string => `token-of-client-${everyone.indexOf(rights)}`;

async function open(hasSecrets: boolean) {
  const [listen = ''] = await freeAddresses(1);
  const node = startApp(vaultApp(hasSecrets), {
    listen,
    folder: join(folder, `data-${hasSecrets}`),
    certs: join(folder, 'a'),
    tokens,
    timeoutMs: 20_000,
    onRequest: (_, response) => response.end(),
  });
  const clients = new Map(
    everyone.map((each) => [each, new PortClient(listen, folder, tokenOf(each))]),
  );
  const operator = new PortClient(listen, join(folder, 'operator'));
  await node.command.reset('notes');
  await node.command.reset('vault');
  // The node keeps these texts, so each row also shows that its door does not leak them.
  for (const table of ['notes', 'vault'] as const) {
    const failing$ = node.as({ id: 'ann' }).query.fail(table);
    await expect(firstValueFrom(failing$)).rejects.toThrow(markers[table]);
  }
  /** The revisions of all records and timers, by key. */
  async function data(): Promise<Record<string, number>> {
    const seen = await operator.http('GET /kv/?start=$timers/&stale&encoding=base64');
    const { entries } = jsonOf(seen) as Page<string, string>;
    return Object.fromEntries(entries.map(({ key, revision }) => [atob(key), revision]));
  }
  return { node, clients, operator, data };
}

let apps: Record<'plain' | 'withSecrets', Awaited<ReturnType<typeof open>>>;

beforeAll(async () => {
  await makeCertificates(folder, { peers: 'a=127.0.0.1:1', client: [], days: 365 });
  const known = everyone.filter((each) => each !== 'none');
  writeFileSync(tokens, known.map((each, at) => `${tokenOf(each)} c${at} ${each}\n`).join(''));
  const [plain, withSecrets] = await Promise.all([open(false), open(true)]);
  apps = { plain, withSecrets };
});

afterAll(async () => {
  for (const { node, clients, operator } of Object.values(apps)) {
    for (const client of [operator, ...clients.values()]) client.close();
    await node.stop();
  }
  rmSync(folder, { recursive: true });
});

it('the table has each role', () => {
  const roles = [...narrowRoles, ...accessRoles];
  expect(roles.filter((role) => !everyone.includes(role))).toEqual(['node']);
});

it('the table has each door', async () => {
  // The node lists its paths in a 404, and the methods of a path in a 405.
  const { operator } = apps.withSecrets;
  const pathsIn = ({ text }: { text: string }) =>
    text.split(' are ')[1]?.match(/\/[\w/.-]+/g) ?? [];
  const routes: string[] = [];
  for (const path of [...pathsIn(await operator.http('GET /dashboard/unknown')), loginPath]) {
    const [, methods = ''] =
      /supports only ([A-Z, ]+)/.exec((await operator.http(`TRACE ${path}`)).text) ?? [];
    routes.push(...methods.split(', ').map((method) => `${method} ${path}`));
  }
  const edits = edit.options.flatMap(({ entries: { type } }): readonly string[] =>
    'literal' in type ? [type.literal] : type.options,
  );
  const known = [
    'onRequest',
    ...routes,
    ...pathsIn(await operator.socket('/unknown')).map((path) => `socket ${path}`),
    ...Object.keys(requestKinds).map((type) => `rpc ${type}`),
    ...operations.map((type) => `store ${type}`),
    ...requestSchema.options.map(({ entries }) => `app ${entries.type.literal}`),
    ...edits.map((type) => `edit ${type}`),
    ...liveRequest.options.map(({ entries }) => `dashboard ${entries.type.literal}`),
  ];
  expect(new Set(doors.map(([door]) => door.split(',')[0]))).toEqual(new Set(known));
});

it('a node may send the command that the table refuses to all clients', async () => {
  const { node } = apps.withSecrets;
  const peer = new PortClient(node.address, join(folder, 'a'));
  await peer.rpc(call({ table: 'vault' })).finally(() => peer.close());
  expect(await node.read((db) => db.vault.get('k'))).toEqual({ text: 'changed' });
  await node.command.reset('vault');
});

describe.each([
  ['a record of an app without secrets', 'plain', 'notes', 0],
  ['an ordinary record beside secrets', 'withSecrets', 'notes', 1],
  ['a secret record', 'withSecrets', 'vault', 2],
] as const)('%s', (_, kind, table, column) => {
  // The gate leaves out a row if the next kind of record has the same rule.
  const rows = doors.flatMap((row) =>
    row[2][column] === row[2][column + 1] ? inCampaign(row) : [row],
  );

  it.each(rows)('%s', async (_door, proof, allowed, ask) => {
    const { node, clients, data } = apps[kind];
    const key = `${table}/k`;
    let before = await data();
    const passed: string[] = [];
    for (const [rights, client] of clients) {
      const revision = before[key] ?? 0;
      const { isAccepted, text } = await ask(client, { table, key, revision });
      if (!readers.includes(rights)) expect(text, rights).not.toContain(markers.notes);
      if (kind === 'withSecrets' && rights !== 'admin') {
        expect(text, rights).not.toContain(markers.vault);
      }
      if (proof !== 'changes') {
        if (proof === 'sees' ? text.includes(markers[table]) : isAccepted) passed.push(rights);
      } else if (JSON.stringify(await data()) !== JSON.stringify(before)) {
        passed.push(rights);
        await node.command.reset(table);
        before = await data();
      }
    }
    expect(new Set(passed)).toEqual(new Set(allowed[column]));
    expect(await data()).toEqual(before);
  });
});
