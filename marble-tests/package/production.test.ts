/** Runs examples/files.ts on a real node, with a mock of an object store. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import type { App, Procedure } from '../../adapters/data/app/index.js';
import { startApp } from '../../adapters/data/app/node.js';
import { freeAddresses } from '../free-addresses.js';
import { errorsOf, Snippets } from '../snippets.js';

interface Program {
  files: App<App['user'], App['tables'], Record<'finish' | 'remove', Procedure<'command', true>>>;
  beginUpload: (node: unknown, user: string, bytes: number) => Promise<{ id: string; url: string }>;
  downloadUrl: (node: unknown, user: string, id: string) => Promise<string | null>;
}

const objects = new Map<string, string>();
let deletions = 0;

/** Requires a signature, but does not verify it. The first deletion fails. */
const bucket = createServer((request, response) => {
  const [key = '', query] = (request.url ?? '').split('?');
  void text(request).then((body) => {
    if (request.method === 'DELETE') deletions += 1;
    if (!(query ?? request.headers.authorization)?.includes('Signature=')) response.writeHead(403);
    else if (request.method === 'PUT') objects.set(key, body);
    else if (request.method === 'GET') response.write(objects.get(key) ?? '');
    else if (deletions === 1) response.writeHead(503);
    else objects.delete(key);
    response.end();
  });
}).listen(0, '127.0.0.1');
await once(bucket, 'listening');

vi.stubEnv('BUCKET_URL', `http://127.0.0.1:${(bucket.address() as AddressInfo).port}`);
vi.stubEnv('AWS_REGION', 'local');
vi.stubEnv('AWS_ACCESS_KEY_ID', 'test');
vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'test');

const example = readFileSync(new URL('../../examples/files.ts', import.meta.url), 'utf8');
const page = new Snippets('docs/guides/production.md', 'production');
page.write(
  `import { defineApp } from 'rxraft/app';
   import { z } from 'zod';
   export const shop = defineApp({ user: z.string(), tables: {} }).app({});
   export const userOf = (cookie?: string) => cookie ?? null;`,
  'your-code',
);

afterAll(() => {
  bucket.close();
  vi.unstubAllEnvs();
  page.remove();
});

// on-disk/production.test.ts runs the program of the guide.
it('compiles', () => {
  expect(page.compileErrors()).toEqual([]);
  expect(errorsOf([page.write(example, 'example')])).toEqual([]);
});

it('serves a file to its owner, and erases removed and abandoned ones', async () => {
  const { files, beginUpload, downloadUrl } = await page.start<Program>(example, 'files');
  const [listen = ''] = await freeAddresses(1);
  const folder = mkdtempSync(join(tmpdir(), 'files-'));
  const onError = vi.fn();
  let node = startApp(files, { folder, listen, onError });
  onTestFinished(async () => {
    await node.stop();
    vi.restoreAllMocks();
    rmSync(folder, { recursive: true });
  });
  const now = Date.now;
  const restartOnDay = async (day: number): Promise<void> => {
    await node.stop();
    vi.spyOn(Date, 'now').mockImplementation(() => now() + day * 86_400_000);
    node = startApp(files, { folder, listen, onError });
  };
  const upload = async (body: string): Promise<string> => {
    const { id, url } = await beginUpload(node, 'ann', body.length);
    expect(new URL(url).searchParams.get('X-Amz-SignedHeaders')).toBe('content-length;host');
    await fetch(url, { method: 'PUT', body });
    return id;
  };

  const [kept, removed, abandoned] = await Promise.all([upload('a'), upload('b'), upload('c')]);
  for (const id of [kept, removed]) await node.as('ann').command.finish(id);
  await node.as('ann').command.remove(removed);
  await expect(node.as('bob').command.remove(kept)).rejects.toMatchObject({ code: 'not-found' });
  await expect(beginUpload(node, 'ann', 1e9)).rejects.toMatchObject({ code: 'rxraft/invalid' });
  expect(await downloadUrl(node, 'bob', kept)).toBeNull();

  await restartOnDay(1);
  await expect.poll(() => downloadUrl(node, 'ann', abandoned)).toBeNull();
  expect(objects.size).toBe(3);

  await restartOnDay(9);
  await expect.poll(() => objects.size).toBe(1);
  expect(onError).toHaveBeenCalledOnce();
  expect(await (await fetch((await downloadUrl(node, 'ann', kept)) ?? '')).text()).toBe('a');
});
