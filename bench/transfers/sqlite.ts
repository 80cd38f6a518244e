/** The bank in SQLite, with a sync for each commit. */
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import type { Bank, Transfer } from './bank.js';
import { accounts, blockSize, startBalance } from './bank.js';
import { perTurn } from './per-turn.js';

export function sqliteBank(folder: string, commitEach: 'command' | 'turn'): Bank {
  const db = new DatabaseSync(join(folder, 'bank.db'));
  db.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
    CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance INTEGER); BEGIN`);
  const open = db.prepare('INSERT INTO accounts VALUES (?, ?)');
  for (let id = 0; id < accounts; id += 1) open.run(id, startBalance);
  db.exec('COMMIT');
  const update = db.prepare(
    'UPDATE accounts SET balance = balance + ? WHERE id = ? AND balance >= ?',
  );
  const select = db.prepare('SELECT balance FROM accounts WHERE id >= ? ORDER BY id LIMIT ?');
  const add = (id: number, amount: number): boolean => update.run(amount, id, -amount).changes > 0;
  const commit = (batch: readonly Transfer[]): boolean[] => {
    db.exec('BEGIN');
    const results = batch.map(({ from, to, amount }) => add(from, -amount) && add(to, amount));
    db.exec('COMMIT');
    return results;
  };
  return {
    transfer:
      commitEach === 'turn' ? perTurn(commit) : (one) => Promise.resolve(commit([one])[0] === true),
    balances: (first) =>
      Promise.resolve(select.all(first, blockSize).map((row) => Number(row['balance']))),
  };
}
