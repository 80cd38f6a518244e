/** The bank in Postgres: one prepared call of a stored function for each transfer. */
import pg from 'pg';
import type { Bank } from './bank.js';
import { accounts, blockSize, startBalance } from './bank.js';

/** The function locks in the order of the ids, so that no transfers deadlock. */
const setup = `
  DROP SCHEMA IF EXISTS rxraft_bench CASCADE;
  CREATE SCHEMA rxraft_bench;
  CREATE TABLE accounts (id int PRIMARY KEY, balance int) WITH (fillfactor = 80);
  INSERT INTO accounts SELECT generate_series(0, ${accounts - 1}), ${startBalance};
  ANALYZE accounts;
  CREATE FUNCTION transfer(payer int, payee int, amount int) RETURNS boolean AS $$ BEGIN
    PERFORM FROM accounts WHERE id IN (payer, payee) ORDER BY id FOR UPDATE;
    UPDATE accounts SET balance = balance - amount WHERE id = payer AND balance >= amount;
    IF NOT FOUND THEN RETURN false; END IF;
    UPDATE accounts SET balance = balance + amount WHERE id = payee;
    RETURN true;
  END $$ LANGUAGE plpgsql`;

export async function postgresBank(connectionString: string): Promise<Bank> {
  const options = '-c search_path=rxraft_bench -c synchronous_commit=on';
  // The connections stay open during the rounds of the other contenders.
  const pool = new pg.Pool({ connectionString, options, max: 32, idleTimeoutMillis: 0 });
  await pool.query(setup);
  return {
    async transfer({ from, to, amount }) {
      const call = { name: 'transfer', text: 'SELECT transfer($1, $2, $3) AS done' };
      const { rows } = await pool.query<{ done: boolean }>(call, [from, to, amount]);
      return rows[0]?.done === true;
    },
    async balances(first) {
      const text = 'SELECT balance FROM accounts WHERE id >= $1 ORDER BY id LIMIT $2';
      const { rows } = await pool.query<{ balance: number }>(text, [first, blockSize]);
      return rows.map((row) => row.balance);
    },
  };
}
