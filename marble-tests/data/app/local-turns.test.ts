/** The order in which the program of a node gets its answers. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { asapScheduler, auditTime, combineLatest } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { freeAddresses } from '../../free-addresses.js';

const { command, query, app } = defineApp({
  user: z.string(),
  tables: { counts: table(z.number()) },
});
const program = app({
  set: command.internal(({ db }) => db.counts.set('n', 1)),
  times: query.internal(z.number(), ({ db }, factor) => factor * (db.counts.get('n') ?? 0)),
});

it('moves its queries together, and before the result of the command', async () => {
  const [listen = ''] = await freeAddresses(1);
  const folder = mkdtempSync(join(tmpdir(), 'turns-'));
  const node = startApp(program, { listen, folder, timeoutMs: 30_000 });
  onTestFinished(() => node.stop().then(() => rmSync(folder, { recursive: true })));
  const seen: string[] = [];
  combineLatest([node.query.times(1), node.query.times(2)])
    .pipe(auditTime(0, asapScheduler))
    .subscribe((values) => seen.push(values.join()));
  await expect.poll(() => seen).toEqual(['0,0']);
  await node.command.set();
  expect(seen).toEqual(['0,0', '1,2']);
});
