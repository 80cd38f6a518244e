/** The way of an error text from the app's code to a dashboard. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, Refused, table } from '../../../adapters/data/app/index.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { makeCertificates } from '../../../adapters/tools/cli/cluster/certs-command.js';
import { freeAddresses } from '../../free-addresses.js';
import { PortClient } from '../../node/server/security/port-client.js';
import { newFolder, patiently } from './served.js';

function fail(_: unknown, isFault: boolean): void {
  throw isFault ? new Error('PRIVATE fault') : new Refused('no', 'PRIVATE refusal');
}

function failingApp(hasSecrets: boolean) {
  const { app, command, query, task } = defineApp({
    user: z.string(),
    tables: { keys: table(z.string(), hasSecrets ? { secret: true } : {}) },
  });
  return app({
    write: command(z.boolean(), fail),
    read: query(z.boolean(), fail),
    work: task(z.boolean(), async (_, isFault) => fail(_, isFault), { attempts: 1 }),
    later: command(z.boolean(), ({ schedule }, isFault) => schedule({}, 'work', isFault)),
  });
}

/** The clients reach only the leader `a`. Only the program of `b` has a secret table. */
async function started() {
  const folder = newFolder();
  const [first = '', second = ''] = await freeAddresses(2);
  const peers = `a=${first},b=${second}`;
  await makeCertificates(folder, { peers, client: ['reader=read'], days: 365 });
  const start = (id: string) => {
    const node = startApp(failingApp(id === 'b'), {
      id,
      nodes: { a: first, b: second },
      folder: newFolder(),
      certs: join(folder, id),
      audit: join(folder, `${id}.audit`),
      timeoutMs: 20_000,
      onError: vi.fn(),
      onWarning: vi.fn(),
      ...(id === 'b' && { priority: 'never' }),
    });
    onTestFinished(node.stop);
    return node;
  };
  const clientOf = (name: string): PortClient => {
    const client = new PortClient(first, join(folder, name));
    onTestFinished(() => client.close());
    return client;
  };
  const [a, b] = [start('a'), start('b')];
  await b.read(() => null);
  return { a, b, folder, reader: clientOf('reader'), admin: clientOf('operator') };
}

async function textsOf(client: PortClient, node: string, kind = 'query', name = 'read') {
  return (await client.dashboard({ type: 'errors', node, kind, name })).text;
}

it('has the texts of commands, queries and tasks, but in no metric or status', async () => {
  const { a, reader } = await started();
  const { command, query } = a.as('ann');
  for (const isFault of [true, false]) {
    const read = firstValueFrom(query.read(isFault));
    await Promise.allSettled([read, command.write(isFault), command.later(isFault)]);
  }
  for (const [kind, name] of Object.entries({ command: 'write', query: 'read', task: 'work' })) {
    await expect
      .poll(() => textsOf(reader, 'a', kind, name), patiently)
      .toMatch(/"fault","text":"Error: PRIVATE fault.*"refusal","text":"no: PRIVATE refusal"/);
  }
  const routes = ['metrics', 'status', 'readyz'].map((path) => reader.http(`GET /${path}`));
  expect(JSON.stringify(await Promise.all([...routes, reader.feed()]))).not.toMatch('PRIVATE');
});

it('asks another node for a page, and that node checks and logs the rights', async () => {
  const { b, folder, reader, admin } = await started();
  await expect(firstValueFrom(b.as('ann').query.read(true))).rejects.toThrow();
  expect(await textsOf(admin, 'a')).toMatch('"errors":[]');
  expect(await textsOf(admin, 'b')).toMatch('PRIVATE fault');
  expect(await textsOf(reader, 'b')).toMatch('with the role admin","errors":[]');
  await expect
    .poll(() => readFileSync(join(folder, 'b.audit'), 'utf8'), patiently)
    .toMatch(/operator.*errors of query read.*done.*\n.*reader.*errors of query read.*forbidden/);
  await b.stop();
  for (const node of ['b', 'unknown']) {
    expect(await textsOf(admin, node)).toMatch('the node does not answer');
  }
});
