/** A real node to import into. The default table is `rows`. */
import { Readable } from 'node:stream';
import { onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { parseRecord } from '../../../../adapters/data/app/admin/record-text.js';
import { defineApp } from '../../../../adapters/data/app/index.js';
import { startApp } from '../../../../adapters/data/app/node.js';
import type { TableDefinitions } from '../../../../adapters/data/app/model/table.js';
import { AdminClient } from '../../../../adapters/tools/cli/app/admin-client.js';
import type { ImportOptions } from '../../../../adapters/tools/cli/app/import.js';
import { RecordImport } from '../../../../adapters/tools/cli/app/import.js';
import { newFolder } from '../../../data/app/served.js';
import { freeAddresses } from '../../../free-addresses.js';

export async function openApp(tables: TableDefinitions) {
  const [listen = ''] = await freeAddresses(1);
  const { app, command } = defineApp({ user: z.string(), tables });
  const program = app({ ignore: command.internal(z.unknown(), () => null) });
  const node = startApp(program, { listen, folder: newFolder(), onWarning: vi.fn() });
  onTestFinished(node.stop);
  await node.started;
  const client = new AdminClient({ nodes: [listen], timeout: 30 });
  return {
    client,
    load: async (text: string, options: ImportOptions = {}) => {
      const job = new RecordImport(client, { table: 'rows', ...options });
      await job.run(Readable.from([Buffer.from(text)]));
      return job.summary;
    },
    records: async () => {
      const all: Record<string, unknown> = {};
      for await (const { rows } of client.export('')) {
        for (const { key, record } of rows) all[key] = parseRecord(record);
      }
      return all;
    },
  };
}
