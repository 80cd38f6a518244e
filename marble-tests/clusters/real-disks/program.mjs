/**
 * A store or an app on disk, with one interface for the test: a POST to `/NAME` calls that method.
 * All reads show the node's own state. The argument has the options as JSON.
 */
import { createServer } from 'node:http';
import process from 'node:process';
import { json } from 'node:stream/consumers';
import { defineApp, table } from 'rxraft/app';
import { startApp } from 'rxraft/app/node';
import { keyValueNode } from 'rxraft/key-value/node';
import { z } from 'zod';

const { kind, control, indexed, ...place } = JSON.parse(process.argv[2]);
const options = {
  ...place,
  onDisk: true,
  // The default limit would follow the disk, and refuse the writes that are to fill it.
  maxStateBytes: 1e9,
  snapshotEvery: { entries: 500 },
  timeoutMs: 10_000,
};
const stale = { consistency: 'stale' };

function store() {
  const node = keyValueNode(options);
  return {
    node,
    write: (rows) =>
      node.transaction({
        operations: rows.map((row) => ({ put: `r/${row.name}`, value: JSON.stringify(row) })),
      }),
    has: async (name) => typeof (await node.get(`r/${name}`, stale)) === 'string',
    rows: async () => {
      const rows = [];
      for (let cursor; cursor !== null;) {
        const page = await node.list({ prefix: 'r/', cursor, limit: 1000, ...stale });
        rows.push(...page.entries.map(({ value }) => JSON.parse(value)));
        ({ cursor } = page);
      }
      return rows;
    },
  };
}

function tables() {
  const [text, number] = [z.string(), z.number()];
  const Row = z.object({ name: text, write: number, x: text, y: text, z: text, text });
  const indexes = Object.fromEntries(indexed.map((field) => [`by_${field}`, [field]]));
  const { command, app } = defineApp({ user: text, tables: { rows: table(Row, { indexes }) } });
  const write = command.internal(z.array(Row), ({ db }, rows) => {
    for (const row of rows) db.rows.set(row.name, row);
  });
  const node = startApp(app({ write }), options);
  return {
    node,
    write: (rows) => node.command.write(rows),
    has: (name) => node.read((db) => Boolean(db.rows.get(name))),
    rows: () => node.read((db) => db.rows.range({}).values()),
    index: (field) => node.read((db) => db.rows[`by_${field}`]().keys()),
  };
}

const { node, ...methods } = kind === 'app' ? tables() : store();
node.status$.subscribe({
  error: (error) => {
    process.stderr.write(`has ended: ${error.stack}\n`);
    process.exit(1);
  },
});

const [host, port] = control.split(':');
createServer((request, response) => {
  json(request)
    .then(methods[request.url.slice(1)])
    .then(
      (result) => response.end(JSON.stringify(result ?? null)),
      (error) => response.writeHead(500).end(String(error)),
    );
}).listen(Number(port), host);
