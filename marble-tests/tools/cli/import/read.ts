/** Reads a file of plain rows as `import --key id` does, without a node. */
import { Readable } from 'node:stream';
import { Command } from 'commander';
import type { JsonSchema } from '../../../../adapters/data/app/model/json-schema.js';
import { PlainRows } from '../../../../adapters/tools/cli/import/plain-rows.js';
import { describeLine, firstPosition } from '../../../../adapters/tools/cli/import/position.js';
import { addRowFlags } from '../../../../adapters/tools/cli/import/row-flags.js';
import { errorMessage } from '../../../../adapters/errors.js';

export async function readRows(file: string | Buffer, flags: string, schema: JsonSchema) {
  const command = addRowFlags(new Command().exitOverride().configureOutput({ writeErr() {} }));
  command.option('--keep-unknown').parse(`--key id ${flags}`.trim().split(' '), { from: 'user' });
  const position = firstPosition();
  const rows = new PlainRows(schema, command.opts(), position);
  const bytes = Buffer.from(file);
  const size = bytes.length > 1e6 ? 1 << 16 : 7;
  const length = Math.ceil(bytes.length / size);
  const chunks = Array.from({ length }, (_, n) => bytes.subarray(n * size, (n + 1) * size));
  const records: Record<string, unknown> = {};
  try {
    for await (const row of rows.read(Readable.from(chunks))) {
      const { key, record } = row.read();
      records[key] = record;
    }
    return { records, said: '' };
  } catch (error) {
    return {
      records,
      said: `${describeLine(position.line, position.row)}: ${errorMessage(error)}`,
    };
  }
}
