/** The orders in Postgres: one prepared statement for each transaction and for each read. */
import pg from 'pg';
import type { Entry, Orders } from './workload.js';
import { Order, ordersPerRead } from './workload.js';

/** The collation compares bytes, as a table of an app does. */
const setup = `
  DROP SCHEMA IF EXISTS rxraft_bench CASCADE;
  CREATE SCHEMA rxraft_bench;
  CREATE TABLE orders (
    id text COLLATE "C" PRIMARY KEY,
    customer text COLLATE "C",
    at float8,
    state text COLLATE "C",
    text text
  );
  CREATE INDEX ON orders (customer, at);
  CREATE INDEX ON orders (state, at)`;

const insert = {
  name: 'insert',
  text: 'INSERT INTO orders SELECT * FROM json_populate_recordset(NULL::orders, $1)',
};

const select = {
  name: 'select',
  text: `SELECT * FROM orders WHERE customer = $1 ORDER BY at DESC LIMIT ${ordersPerRead}`,
};

export async function postgresOrders(connectionString: string): Promise<Orders> {
  const options = '-c search_path=rxraft_bench -c synchronous_commit=on';
  const client = new pg.Client({ connectionString, options });
  await client.connect();
  await client.query(setup);
  return {
    add(entries) {
      const rows = entries.map(([id, order]) => ({ id, ...Order.parse(order) }));
      return client.query(insert, [JSON.stringify(rows)]);
    },
    async newest(customer) {
      const { rows } = await client.query<Entry[1] & { id: string }>(select, [customer]);
      return rows.map(({ id, ...order }) => [id, order]);
    },
    async count() {
      const { rows } = await client.query<{ count: string }>('SELECT count(*) FROM orders');
      return Number(rows[0]?.count);
    },
  };
}
