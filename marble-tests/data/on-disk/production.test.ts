/** Runs the program and the shell commands of docs/guides/production.md, on three processes. */
import { mkdirSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { freeAddresses } from '../../free-addresses.js';
import { Snippets } from '../../snippets.js';
import { cleanUp, Run, temporaryFolder } from '../../clusters/processes/cluster.js';

const page = new Snippets('docs/guides/production.md', 'production-start');

afterAll(async () => {
  await cleanUp();
  page.remove();
});

it('starts a cluster with certificates, an archive and recordings, and stops it', async () => {
  const folder = temporaryFolder();
  const addresses = await freeAddresses(3);
  const here = (text: string): string =>
    text.replace(/10\.0\.0\.(\d):7101/g, (_, n: string) => addresses[Number(n) - 1] ?? '');
  const run = async (command: string): Promise<string> =>
    (await new Run(here(command).split(' '), { folder }).ended).stdout.toString();
  const [certs = '', status = ''] = page.text.match(/(?<=^npx rxraft ).*/gm) ?? [];
  expect(await run(certs)).toContain('Made certificates');

  page.compile(
    `import { defineApp, table } from 'rxraft/app';
     import { z } from 'zod';
     const { app } = defineApp({ user: z.string(), tables: { orders: table(z.int()) } });
     export const shop = app({});
     export const userOf = () => null;`,
    'your-code',
  );
  const ids = ['n1', 'n2', 'n3'];
  const nodes = ids.map((id) => {
    // A folder stands for each machine.
    mkdirSync(join(folder, id, 'var/log/shop'), { recursive: true });
    const source = here(page.programs.join(''))
      .replace(/'\/(?=var|backup)/g, `'./${id}/`)
      .replace('listen(3000', 'listen(0');
    return new Run([id], { folder, program: page.compile(source, id) });
  });
  await expect.poll(() => run(status), { timeout: 60_000 }).toMatch(/^Healthy: /);
  expect((await run(status)).match(/^The archive of n\d/gm)).toHaveLength(3);

  for (const node of nodes) node.kill('SIGTERM');
  for (const node of nodes) expect((await node.ended).code).toBe(0);
  for (const id of ids) {
    expect(readdirSync(join(folder, id, 'var/lib/shop'))).toContain('records.sqlite');
    expect(statSync(join(folder, id, 'var/log/shop/recording')).size).toBeGreaterThan(0);
  }
});
